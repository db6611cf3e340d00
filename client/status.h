// What a server answered, as an absl::Status with its machine-readable parts.

#ifndef HOLDFAST_CLIENT_STATUS_H_
#define HOLDFAST_CLIENT_STATUS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "google/rpc/status.pb.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

// The parts of an error that a program acts on. Empty where the server did not say.
struct ErrorDetails {
  std::string reason;          // google.rpc.ErrorInfo.reason, e.g. "QUEUE_FULL_JOBS"
  absl::Duration retry_after;  // google.rpc.RetryInfo; zero: not given
  std::string warning = {};    // the code, if the reason is WARNING_REJECTED
};

// Keeps the code and the message, and attaches the details as a payload, unless the error
// IsForeign.
absl::Status FromGrpc(const grpc::Status& status);
// The same, and a foreign error names the endpoint.
absl::Status FromGrpcAt(const std::string& endpoint, const grpc::Status& status);
absl::Status FromRpcStatus(const google::rpc::Status& status);
// An error of the library's own, in the form that a server's errors have.
grpc::Status ErrorWithReason(grpc::StatusCode code, const char* reason, const std::string& message);

ErrorDetails DetailsOf(const absl::Status& status);

// Whether something other than Holdfast responded, such as a proxy. Whatever it said, the code is
// UNAVAILABLE or UNKNOWN: the error IsPassing, and the request may have been executed.
bool IsForeign(const absl::Status& status);
// Whether a foreign error arrived as a bare UNIMPLEMENTED, which a proxy without a route sends.
bool IsMissingRoute(const absl::Status& status);

// Whether the call certainly did nothing. Only an error with a reason can say so: gRPC itself
// reports UNAVAILABLE, without one, also when a connection breaks after the request was executed.
bool NothingWasDone(const absl::Status& status);

// Whether the same request, sent again, may work: the server cannot execute it now (UNAVAILABLE, or
// RESOURCE_EXHAUSTED with a retry delay), or its answer is lost (UNKNOWN; UNAVAILABLE without a
// reason; CANCELLED: the node ended the call, for instance because it stops), or the node has found
// its disk damaged and stops (DATA_DAMAGED). Unless NothingWasDone, it may have been executed:
// repeat only what has a request_id or does no harm.
bool IsPassing(const absl::Status& status);

// OUTBOX_FULL: a Complete did nothing, and its lease is still valid.
bool IsOutboxFull(const absl::Status& status);

// QUEUE_FULL_JOBS or QUEUE_FULL_BYTES. It IsPassing, but Client::Call leaves the wait for room to
// its caller.
bool IsQueueFull(const absl::Status& status);

// WARNING_REJECTED: a guard or a rejected warning has stopped the call, which did nothing.
bool IsRejectedWarning(const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_STATUS_H_
