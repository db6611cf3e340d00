// How a subscriber appears outside of its queue's push settings and statuses.
//
// A subscriber's default name is its URL with the path, and the path is the only secret of many
// webhooks. Metrics, logs, problems and failure records have readers that may not inspect the
// queue, so they show a label instead of the name.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_

#include <string>
#include <string_view>

#include "base/url.h"

namespace holdfast {

// The name itself, unless it has a URL with credentials, a path or a query. Then it is the scheme,
// the host and a hash of the name, as in "https://hooks.slack.com/...5f0c21aa".
inline std::string SubscriberLabel(std::string_view name) {
  return ShownUrl(name, UrlForm::kLabel);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_LABEL_H_
