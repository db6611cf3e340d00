#include "server/net/http/http_message.h"

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/printable.h"

namespace holdfast {

HttpResponse HttpError(int status, std::string_view message) {
  absl::StatusCode code = absl::StatusCode::kInvalidArgument;
  if (status == 403) code = absl::StatusCode::kPermissionDenied;
  if (status == 404 || status == 405) code = absl::StatusCode::kUnimplemented;
  if (status == 408) code = absl::StatusCode::kDeadlineExceeded;
  if (status == 500) code = absl::StatusCode::kInternal;
  if (status == 503) code = absl::StatusCode::kUnavailable;
  const nlohmann::json error = {{"code", static_cast<int>(code)},
                                {"message", Printable(message)},
                                {"details", nlohmann::json::array()}};
  return {.status = status, .content_type = "application/json", .body = error.dump() + "\n"};
}

HttpResponse WrongHttpMethod(const std::string& allowed) {
  HttpResponse response = HttpError(405, "This path takes only " + allowed + ".");
  response.headers.push_back("Allow: " + allowed);
  return response;
}

std::string LoginCookieName(const std::string& host) {
  const size_t colon = host.find_last_not_of("0123456789");
  const bool has_port = colon != std::string::npos && host[colon] == ':';
  return "holdfast_token" + (has_port ? "_" + host.substr(colon + 1) : "");
}

}  // namespace holdfast
