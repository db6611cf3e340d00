// The header Retry-After (RFC 9110, 10.2.3).
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_RETRY_AFTER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_RETRY_AFTER_H_

#include <optional>
#include <string_view>

#include "absl/time/time.h"
#include "base/types.h"

namespace holdfast {

inline constexpr LogDuration kRetryAfterMax = LogDuration::Seconds(365 * 24 * 60 * 60);

// Returns a pause in [0, kRetryAfterMax], or nullopt if `value` is neither seconds nor a date. A
// date counts from the answer's header Date, so that a receiver's wrong clock does no harm, or
// else from `now`.
std::optional<LogDuration> ParseRetryAfter(std::string_view value, std::string_view date,
                                           absl::Time now);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_RETRY_AFTER_H_
