#include "server/api/setting_warnings.h"

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command_warning.h"
#include "server/api/call_warnings.h"
#include "server/engine/warning_log.h"

namespace holdfast {

SettingWarnings GroupLimitWarnings(const QueueOptions& options, std::string_view group,
                                   const GroupOverrides& overrides) {
  const uint64_t limit = overrides.max_reserved.value_or(1);
  if (limit == 1 || !IsOrderedByLimit(options)) return {};
  return {{&kWarnGroupLimitBreaksOrder,
           absl::StrCat("The max_reserved of group '", Printable(group), "' is ",
                        limit == 0 ? "unlimited" : absl::StrCat(limit), ".")}};
}

void AddSettingWarnings(const SettingWarnings& found, std::string_view queue, CallWarnings* out) {
  for (const SettingWarning& each : found) out->Add(*each.kind, queue, each.detail);
}

void NoteSettingWarnings(const SettingWarnings& found, std::string_view queue) {
  for (const SettingWarning& each : found) NoteWarning(*each.kind, queue);
}

}  // namespace holdfast
