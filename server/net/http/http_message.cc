#include "server/net/http/http_message.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"

namespace holdfast {

std::string_view HttpRequest::Header(std::string_view name) const {
  for (const HttpHeader& header : headers) {
    if (header.name.size() == name.size() &&
        absl::EqualsIgnoreCase(header.name, {name.data(), name.size()})) {
      return header.value;
    }
  }
  return {};
}

HttpResponse HttpError(int status, std::string_view message) {
  absl::StatusCode code = absl::StatusCode::kInvalidArgument;
  if (status == 403) code = absl::StatusCode::kPermissionDenied;
  if (status == 404 || status == 405) code = absl::StatusCode::kUnimplemented;
  if (status == 408) code = absl::StatusCode::kDeadlineExceeded;
  if (status == 412) code = absl::StatusCode::kFailedPrecondition;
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

const std::string& HttpDateNow() {
  // Formatting takes longer than the rest of a response's header.
  thread_local int64_t formatted_seconds = -1;
  thread_local std::string text;
  const absl::Time now = absl::Now();
  if (const int64_t seconds = absl::ToUnixSeconds(now); seconds != formatted_seconds) {
    formatted_seconds = seconds;
    text = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", now, absl::UTCTimeZone());
  }
  return text;
}

std::optional<std::string> ForwardedPrefix(const HttpRequest& request) {
  constexpr size_t kPrefixBytesMax = 200;
  std::string_view prefix = request.Header("X-Forwarded-Prefix");
  while (prefix.starts_with('/')) prefix.remove_prefix(1);
  while (prefix.ends_with('/')) prefix.remove_suffix(1);
  const auto fits = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("/-._~%:@+=").find(c) != std::string_view::npos;
  };
  if (prefix.size() > kPrefixBytesMax || !std::ranges::all_of(prefix, fits)) return std::nullopt;
  return std::string(prefix.empty() ? "" : "/").append(prefix);
}

std::string LoginCookieName(const HttpRequest& request) {
  const std::string& host = request.host;
  const size_t colon = host.find_last_not_of("0123456789");
  const bool has_port = colon != std::string::npos && host[colon] == ':';
  std::string name = "holdfast_token" + (has_port ? "_" + host.substr(colon + 1) : "");
  // The length tells nested paths apart. The whole prefix would take room from the token.
  const size_t prefix_bytes = ForwardedPrefix(request).value_or("").size();
  if (prefix_bytes > 0) name.append("_p").append(std::to_string(prefix_bytes));
  return name;
}

}  // namespace holdfast
