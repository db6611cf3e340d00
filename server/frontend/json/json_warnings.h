// The JSON API's part in warnings: the query's settings, and the warnings that only HTTP has.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_

#include <google/protobuf/message.h>

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/net/http/http_message.h"

namespace holdfast {

struct HttpWarningSettings {
  // Both are lists of codes, separated by commas.
  std::string rejected;
  std::string silenced;
  bool has_idempotency_key = false;
  bool ignores_idempotency_key = false;  // set by ReviewIdempotencyKey
};

// Removes `warnings` and `silence_warnings` from the query, and combines them with the header that
// lists codes to reject. InvalidArgument unless `warnings` is warn or error.
absl::StatusOr<HttpWarningSettings> TakeWarningSettings(HttpRequest* request);

// Notes if the header Idempotency-Key stands in for an empty request_id. Returns WARNING_REJECTED
// if the client rejects that, and then the call must not execute.
std::optional<Failure> ReviewIdempotencyKey(const rpc::Call* call,
                                            const google::protobuf::Message& request,
                                            const std::string& queue,
                                            HttpWarningSettings* settings);

// Warns of an ignored header and of a full queue, and removes the silenced warnings.
void FinishHttpWarnings(const HttpWarningSettings& settings, const std::string& queue,
                        google::protobuf::Message* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
