#include "server/net/http_client/retry_after.h"

#include <curl/curl.h>

#include <algorithm>
#include <ctime>
#include <string>

#include "absl/strings/numbers.h"

namespace holdfast {
namespace {

std::optional<absl::Time> ParseReceiversDate(std::string_view text) {
  const time_t seconds = curl_getdate(std::string(text).c_str(), nullptr);
  if (seconds == -1) return std::nullopt;
  return absl::FromTimeT(seconds);
}

}  // namespace

std::optional<LogDuration> ParseRetryAfter(std::string_view value, std::string_view date,
                                           absl::Time now) {
  absl::Duration pause;
  // Some frameworks send a fraction.
  if (double seconds = 0; value.find_first_not_of("0123456789.") == std::string_view::npos &&
                          absl::SimpleAtod(std::string(value), &seconds)) {
    pause = absl::Seconds(seconds);
  } else if (const std::optional<absl::Time> time = ParseReceiversDate(value)) {
    pause = *time - ParseReceiversDate(date).value_or(now);
  } else {
    return std::nullopt;
  }
  return std::clamp(LogDuration::Micros(absl::ToInt64Microseconds(pause)), LogDuration(),
                    kRetryAfterMax);
}

}  // namespace holdfast
