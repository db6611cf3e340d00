// The URL of a subscriber.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_URL_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_URL_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace holdfast {

inline constexpr size_t kPushUrlBytesMax = 2048;

struct PushUrl {
  bool is_https = false;
  std::string host = {};  // in lower case; an IPv6 address has no brackets
  uint16_t port = 0;
  std::string authority = {};    // for the header Host: without the port if that is the default
  std::string target = {};       // the path and the query, in printable ASCII without spaces
  std::string credentials = {};  // USER:PASSWORD, decoded. Empty: there are none

  bool operator==(const PushUrl&) const = default;
};

// Accepts http and https URLs. It drops blanks around the URL and a fragment, and percent-encodes
// spaces and non-ASCII bytes in the target. It refuses invisible characters, such as a no-break
// space. An IP address must have its usual form, so that 2130706433 or 0x7f.1 never reach a
// resolver.
// Errors: INVALID_ARGUMENT. The message continues "the URL ", and has no part of `text`.
absl::StatusOr<PushUrl> ParsePushUrl(std::string_view text);

// The URL in its normal form, without credentials and query. Empty if `text` is malformed. Its path
// may be secret, so use ShownUrl for readers that may not inspect the queue.
std::string DefaultNameOfUrl(std::string_view text);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_URL_H_
