// Decides what the error of a retry says about the attempts before it.
//
// A node checks tokens, limits and its own state before it looks up a request id. Such a rejection
// describes only its own attempt, and an earlier one may have been executed.

#ifndef HOLDFAST_CLIENT_DOUBT_H_
#define HOLDFAST_CLIENT_DOUBT_H_

#include <string>

#include "absl/status/status.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

// Whether the attempt that failed with `error` may have been executed. False for OK, for a node's
// rejection, and if gRPC had no connection.
bool LeavesDoubt(const absl::Status& error);

// Whether a node can reject a request with `error` although it has executed an earlier attempt.
bool PrecedesRequestId(const absl::Status& error);

// Whether a request changes nothing. `request_type` is the full name of its message.
bool OnlyReads(const std::string& request_type);

// UNKNOWN with the reason OUTCOME_UNKNOWN. The message quotes the error of the retry.
grpc::Status UnknownDespite(const absl::Status& error);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_DOUBT_H_
