#include "server/net/http_client/retry_after.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/numbers.h"

namespace holdfast {
namespace {

constexpr size_t kHttpDateBytesMax = 64;

// RFC 9110, 5.6.7 has three forms. All begin with the day of the week.
std::optional<absl::Time> ParseReceiversDate(std::string_view text) {
  const size_t space = text.find(' ');
  if (space == std::string_view::npos || text.size() > kHttpDateBytesMax) return std::nullopt;
  const std::string rest(text.substr(space + 1));
  for (const char* const format : {"%d %b %E4Y %H:%M:%S GMT", "%d %b %E4Y %H:%M:%S %z",
                                   "%d-%b-%y %H:%M:%S GMT", "%b %e %H:%M:%S %E4Y"}) {
    absl::Time time;
    if (absl::ParseTime(format, rest, &time, nullptr) && time != absl::InfiniteFuture() &&
        time != absl::InfinitePast()) {
      return time;
    }
  }
  return std::nullopt;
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
