#include "server/services/push/push_filter.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutant.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

bool MeetsAttributeCondition(const Attribute& attribute, const AttributeCondition& condition) {
  const std::string_view value = attribute.value;
  const auto equals = [value](const std::string& text) { return value == text; };
  const auto begins = [value](const std::string& text) { return value.starts_with(text); };
  return attribute.name == condition.attribute && (std::ranges::any_of(condition.values, equals) ||
                                                   std::ranges::any_of(condition.prefixes, begins));
}

bool PassesPushFilter(const PayloadView& payload, const PushSubscriber& subscriber) {
  return std::ranges::all_of(subscriber.match, [&payload](const AttributeCondition& condition) {
    return std::ranges::any_of(payload.attributes, [&condition](const Attribute& attribute) {
      return MeetsAttributeCondition(attribute, condition);
    });
  });
}

bool HasJobAlready(const SubscriberStatus& status) {
  return status.state == SubscriberState::kDone || status.state == SubscriberState::kAccepted;
}

// Headers or secrets may select a tenant behind a URL.
bool SubscribersShareTarget(const PushSubscriber& one, const PushSubscriber& other) {
  return one.queue == other.queue && one.url == other.url && one.headers == other.headers &&
         one.secrets == other.secrets;
}

bool MergesTargets(const PushSettings& settings) {
  return settings.mode == PushMode::kMulticast && settings.iron_project.empty();
}

// The job stays with a subscriber that has it, or else with the first that wants it.
void SkipRepeatedTargets(const PushSettings& settings, PushStatuses* statuses) {
  const std::vector<PushSubscriber>& all = settings.subscribers;
  for (size_t place = 0; place < all.size(); ++place) {
    SubscriberStatus& status = statuses->subscribers[place];
    if (HasJobAlready(status) || status.state == SubscriberState::kSkipped) continue;
    for (size_t other = 0; other < all.size(); ++other) {
      const SubscriberStatus& theirs = statuses->subscribers[other];
      const bool serves =
          HasJobAlready(theirs) || (other < place && theirs.state != SubscriberState::kSkipped);
      if (!serves || !SubscribersShareTarget(all[place], all[other])) continue;
      status.state = SubscriberState::kSkipped;
      break;
    }
  }
}

void SkipUnwanted(const PushSettings& settings, std::string_view payload, PushStatuses* statuses) {
  if (std::ranges::none_of(settings.subscribers, HasFilter) || MutantIs(Mutant::kFilterIgnored)) {
    return;
  }
  // An unreadable job must fail visibly, and not vanish as unwanted.
  const auto view = DecodePayload(payload);
  if (!view.ok()) return;
  for (size_t place = 0; place < settings.subscribers.size(); ++place) {
    SubscriberState& state = statuses->subscribers[place].state;
    if (HasJobAlready(statuses->subscribers[place])) continue;
    if (!PassesPushFilter(*view, settings.subscribers[place])) {
      state = SubscriberState::kSkipped;
    } else if (state == SubscriberState::kSkipped) {
      state = SubscriberState::kPending;
    }
  }
}

}  // namespace

void ApplyPushFilters(const PushSettings& settings, std::string_view payload,
                      PushStatuses* statuses) {
  SkipUnwanted(settings, payload, statuses);
  if (MergesTargets(settings)) SkipRepeatedTargets(settings, statuses);
}

bool MaySkipSubscribers(const PushSettings& settings) {
  const std::vector<PushSubscriber>& all = settings.subscribers;
  return std::ranges::any_of(all, [&](const PushSubscriber& one) {
    const auto is_twin = [&one](const PushSubscriber& other) {
      return &other != &one && SubscribersShareTarget(one, other);
    };
    return HasFilter(one) || (MergesTargets(settings) && std::ranges::any_of(all, is_twin));
  });
}

}  // namespace holdfast
