#include "server/services/push/push_filter.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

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

}  // namespace

void ApplyPushFilters(const PushSettings& settings, std::string_view payload,
                      PushStatuses* statuses) {
  if (std::ranges::none_of(settings.subscribers, HasFilter) || MutantIs(Mutant::kFilterIgnored)) {
    return;
  }
  // An unreadable job must fail visibly, and not vanish as unwanted.
  const auto view = DecodePayload(payload);
  if (!view.ok()) return;
  for (size_t place = 0; place < settings.subscribers.size(); ++place) {
    SubscriberState& state = statuses->subscribers[place].state;
    if (state == SubscriberState::kDone || state == SubscriberState::kAccepted) continue;
    if (!PassesPushFilter(*view, settings.subscribers[place])) {
      state = SubscriberState::kSkipped;
    } else if (state == SubscriberState::kSkipped) {
      state = SubscriberState::kPending;
    }
  }
}

}  // namespace holdfast
