// From a client's request_id to what the log remembers of it.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_REQUEST_IDENTITY_H_
#define HOLDFAST_SERVER_API_REQUEST_IDENTITY_H_

#include <google/protobuf/duration.pb.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "queue/model/command.h"
#include "server/api/failure.h"

namespace holdfast {

// The JSON API copies this header into a request's field request_id.
inline constexpr char kIdempotencyKeyHeader[] = "idempotency-key";

// The identity of one request: a 128-bit digest of method, queue (empty if the method names none)
// and request id. None if `request_id` is empty. The digest is in the log, so how it is made is
// for good: XXH3-128 (seed 0) over method, NUL, queue, NUL, request id.
RequestIdentity MakeRequestIdentity(std::string_view method, std::string_view queue,
                                    std::string_view request_id);

// `lifetime`: nullptr if unset.
Violation CheckRequestIdentity(std::string_view method, std::string_view queue,
                               const std::string& request_id,
                               const google::protobuf::Duration* lifetime, RequestIdentity* out);

// The same for one call of a series. REQUIRES: `sequence` > 0.
Violation CheckSeriesIdentity(std::string_view queue, const std::string& request_id,
                              uint64_t sequence, const google::protobuf::Duration& lifetime,
                              RequestIdentity* out);

// Takes the slot from a `request_id` of the form SLOT/NUMBER. The slot's digest is in the log too:
// as that of the id SLOT, but with seed 1, and with the lowest bit of its high half set.
Violation CheckRequestSlot(std::string_view method, std::string_view queue,
                           std::string_view request_id, RequestSlot* out);

// For any request with the fields request_id and request_id_lifetime.
template <class Request>
Violation ReadRequestIdentity(std::string_view method, std::string_view queue,
                              const Request& request, RequestIdentity* out) {
  Violation violation = CheckRequestIdentity(
      method, queue, request.request_id(),
      request.has_request_id_lifetime() ? &request.request_id_lifetime() : nullptr, out);
  if constexpr (requires { request.request_id_in_slot(); }) {
    if (violation == nullptr && request.request_id_in_slot()) {
      return CheckRequestSlot(method, queue, request.request_id(), &out->slot);
    }
  }
  return violation;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_REQUEST_IDENTITY_H_
