// The rules that warn of a subscriber. A detail has no part of a URL but its host and port, and no
// subscriber's name, which may be a URL.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_

#include <string_view>

#include "queue/model/records.h"
#include "server/api/setting_warnings.h"
#include "server/config/push_allow.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

// A filter in the syntax of other tools: type=refund.*, type!=paid, type=paid,region=eu.
SettingWarnings FilterWarnings(const PushSubscriber& subscriber);
// Judges only IP addresses and "localhost". It resolves no name.
SettingWarnings AddressWarnings(const PushSubscriber& subscriber, const PushAllowList& allowed);
// For a queue that subscribes to `topic`.
SettingWarnings CopyWarnings(std::string_view topic, const QueueRecord& subscriber);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_SUBSCRIBER_WARNINGS_H_
