// How a subscriber appears to readers that may not manage its queue.
//
// A subscriber's default name is its URL with the path, and the path is the only secret of many
// webhooks. So metrics, logs, problems and failure records always show a label instead of the name,
// and settings and statuses do so without the permission manage.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "base/url.h"

namespace holdfast {

// The name itself, unless it has a URL with credentials, a path or a query. Then it is the scheme,
// the host and a hash of the name, as in "https://hooks.slack.com/...5f0c21aa".
inline std::string SubscriberLabel(std::string_view name) {
  return ShownUrl(name, UrlForm::kLabel);
}

// Whether the text has the form of a label with a hash.
inline bool IsSubscriberLabel(std::string_view text) {
  constexpr std::string_view kStart = "/...";
  constexpr size_t kHashDigits = 8;
  const std::string_view path = SplitUrl(text).path;
  return path.size() == kStart.size() + kHashDigits && path.starts_with(kStart) &&
         path.find_first_not_of("0123456789abcdef", kStart.size()) == std::string_view::npos;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_
