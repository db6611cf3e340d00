// The JSON API's settings for warnings and guards, from the query and the headers.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_

#include <google/protobuf/message.h>

#include <string>

#include "absl/status/statusor.h"
#include "server/net/http/http_message.h"

namespace holdfast {

// Lists of codes, separated by commas.
struct HttpWarningSettings {
  std::string rejected;
  std::string silenced;
  std::string accepted;  // includes the silenced codes
};

// Removes `warnings`, `silence_warnings` and `accept` from the query, and combines them with the
// headers that list codes. InvalidArgument unless `warnings` is warn or error.
absl::StatusOr<HttpWarningSettings> TakeWarningSettings(HttpRequest* request);

void RemoveSilencedWarnings(const std::string& silenced, google::protobuf::Message* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_WARNINGS_H_
