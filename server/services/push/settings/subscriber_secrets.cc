#include "server/services/push/settings/subscriber_secrets.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/url.h"
#include "server/services/push/settings/push_secret.h"

namespace holdfast {
namespace {

constexpr LogDuration kSharedSecretOverlap = LogDuration::Seconds(86'400);

// The host, port and path.
std::string PlaceOfSubscriber(const PushSubscriber& subscriber) {
  const UrlParts url = SplitUrl(subscriber.url);
  return std::string(url.host).append(url.path);
}

bool HasSameNameAndUrl(const PushSubscriber& a, const PushSubscriber& b) {
  return a.name == b.name && a.url == b.url;
}
bool HasSameUrl(const PushSubscriber& a, const PushSubscriber& b) { return a.url == b.url; }
// A default name is made from a part of the URL, so it can pass to another receiver.
bool HasSameTellingName(const PushSubscriber& a, const PushSubscriber& b) {
  return a.name == b.name &&
         (a.name.find("://") == std::string::npos || PlaceOfSubscriber(a) == PlaceOfSubscriber(b));
}

// For each subscriber of `after`, the one that it was in `before`, or null.
std::vector<const PushSubscriber*> EarlierSubscribers(const PushSettings& before,
                                                      const PushSettings& after) {
  std::vector<const PushSubscriber*> unmatched;
  for (const PushSubscriber& subscriber : before.subscribers) {
    if (!subscriber.url.empty()) unmatched.push_back(&subscriber);
  }
  std::vector<const PushSubscriber*> earlier(after.subscribers.size());
  for (const auto matches : {HasSameNameAndUrl, HasSameUrl, HasSameTellingName}) {
    for (size_t place = 0; place < earlier.size(); ++place) {
      if (earlier[place] != nullptr) continue;
      const auto found = std::ranges::find_if(unmatched, [&](const PushSubscriber* old) {
        return matches(*old, after.subscribers[place]);
      });
      if (found == unmatched.end()) continue;
      earlier[place] = *found;
      unmatched.erase(found);
    }
  }
  return earlier;
}

}  // namespace

std::vector<PushSecret>* SecretsOfSubscriber(std::string_view name, PushSettings* settings) {
  const auto found = std::ranges::find(settings->subscribers, name, &PushSubscriber::name);
  return found == settings->subscribers.end() || found->url.empty() ? nullptr : &found->secrets;
}

void AssignSubscriberSecrets(const PushSettings& before, LogTime now, PushSettings* after) {
  if (!after->secret_per_subscriber) {
    for (PushSubscriber& subscriber : after->subscribers) subscriber.secrets.clear();
    return;
  }
  const std::vector<const PushSubscriber*> earlier = EarlierSubscribers(before, *after);
  for (size_t place = 0; place < earlier.size(); ++place) {
    PushSubscriber& subscriber = after->subscribers[place];
    if (subscriber.url.empty() || !subscriber.secrets.empty()) continue;
    if (earlier[place] != nullptr) {
      subscriber.secrets = earlier[place]->secrets;
      if (!subscriber.secrets.empty()) continue;
      // The edit may have replaced the queue's secrets, which ends the old ones at once.
      subscriber.secrets = after->secrets;
    }
    RotatePushSecrets({.key = RandomPushKey(), .keep_old = kSharedSecretOverlap}, now,
                      &subscriber.secrets);
  }
}

}  // namespace holdfast
