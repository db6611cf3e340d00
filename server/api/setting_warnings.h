// The rules that warn of a queue's or a group's settings, for every protocol and for plans.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_SETTING_WARNINGS_H_
#define HOLDFAST_SERVER_API_SETTING_WARNINGS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/warnings/warning_kind.h"
#include "proto/holdfast/v1/queue.pb.h"
#include "queue/model/group_record.h"
#include "queue/model/queue_options.h"

namespace holdfast {

class CallWarnings;

struct SettingWarning {
  const WarningKind* kind = nullptr;
  std::string detail = {};  // as for WarningKind::Message
};
using SettingWarnings = std::vector<SettingWarning>;

// Options that defeat each other. `fields`: those that the change sets (option_table.h).
SettingWarnings OptionWarnings(const QueueOptions& after, uint32_t fields);
// For a change that is not retroactive. `jobs`: how many of the queue's jobs have a ttl.
SettingWarnings TtlWarnings(const QueueOptions& before, const QueueOptions& after, uint64_t jobs);

// Whether the policy retries and leaves out backoff_min. An explicit 0 is deliberate.
bool OmitsBackoff(const v1::RetryPolicy& given);
// `before`: the policy in force.
SettingWarnings RetryWarnings(const v1::RetryPolicy& given, const RetryPolicy& before);

SettingWarnings GroupLimitWarnings(const QueueOptions& options, std::string_view group,
                                   const GroupOverrides& overrides);

void AddSettingWarnings(const SettingWarnings& found, std::string_view queue, CallWarnings* out);
// Only counts and logs them, for a protocol whose responses have no warnings.
void NoteSettingWarnings(const SettingWarnings& found, std::string_view queue);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_SETTING_WARNINGS_H_
