// The guards and warnings about subscribers. A detail has no part of a URL but its host and port,
// so it shows a subscriber's label instead of its name.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_

#include <set>
#include <string>
#include <string_view>

#include "queue/model/records.h"
#include "server/api/setting_warnings.h"
#include "server/config/push_allow.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

// A filter in the syntax of other tools: type=refund.*, amount>=100, type="paid".
SettingWarnings FilterWarnings(const PushSubscriber& subscriber);
// Names the subscribers, headers and filter values that a change removes. A subscriber stays if it
// only gets a name in place of its default one, or another URL under its name.
SettingWarnings RemovalWarnings(const PushSettings& before, const PushSettings& after);
// Judges only IP addresses and "localhost". It resolves no name.
SettingWarnings AddressWarnings(const PushSubscriber& subscriber, const PushAllowList& allowed);
// For a queue that subscribes to `topic`.
SettingWarnings CopyWarnings(std::string_view topic, const QueueRecord& subscriber);

// URLs that differ only in their query have the same default name, but may be different services.
// Returns `after` without each name that it shares with such a URL, unless the call has `given` it.
PushSettings WithoutBorrowedNames(const PushSettings& before, PushSettings after,
                                  const std::set<std::string>& given);

// All guards of a change but that of former_work_queue.h. Only the parts that differ are judged.
SettingWarnings SubscriberChangeWarnings(std::string_view topic, const PushSettings& before,
                                         const PushSettings& after);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_
