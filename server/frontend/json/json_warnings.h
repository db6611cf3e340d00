// The JSON API's part in warnings: the query's settings, and the warning about a refused job.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_

#include <google/protobuf/message.h>

#include <string>

#include "absl/status/statusor.h"
#include "server/net/http/http_message.h"

namespace holdfast {

// Both are lists of codes, separated by commas.
struct HttpWarningSettings {
  std::string rejected;
  std::string silenced;
};

// Removes `warnings` and `silence_warnings` from the query, and combines them with the header that
// lists codes to reject. InvalidArgument unless `warnings` is warn or error.
absl::StatusOr<HttpWarningSettings> TakeWarningSettings(HttpRequest* request);

// Warns if an enqueue has found its queue full, and removes the silenced warnings.
void FinishHttpWarnings(const HttpWarningSettings& settings, const std::string& queue,
                        google::protobuf::Message* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
