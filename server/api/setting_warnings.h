// The guard against a group's limit that breaks its order, for calls and for plans.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_SETTING_WARNINGS_H_
#define HOLDFAST_SERVER_API_SETTING_WARNINGS_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/warnings/warning_kind.h"
#include "queue/model/group_record.h"
#include "queue/model/queue_options.h"

namespace holdfast {

class CallWarnings;

struct SettingWarning {
  const WarningKind* kind = nullptr;
  std::string detail = {};  // as for WarningKind::Message
};
using SettingWarnings = std::vector<SettingWarning>;

SettingWarnings GroupLimitWarnings(const QueueOptions& options, std::string_view group,
                                   const GroupOverrides& overrides);

void AddSettingWarnings(const SettingWarnings& found, std::string_view queue, CallWarnings* out);
// Only counts and logs them, for a protocol whose responses have no warnings.
void NoteSettingWarnings(const SettingWarnings& found, std::string_view queue);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_SETTING_WARNINGS_H_
