#include "server/api/setting_warnings.h"

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command_warning.h"
#include "queue/model/option_table.h"
#include "server/api/call_warnings.h"
#include "server/engine/warning_log.h"

namespace holdfast {

SettingWarnings OptionWarnings(const QueueOptions& after, uint32_t fields) {
  const auto sets_failure_or = [fields](uint32_t other) {
    return (fields & (kFieldOf<&QueueOptions::group_failure> | other)) != 0;
  };
  if (sets_failure_or(kFieldOf<&QueueOptions::dead_letter_queue>) &&
      after.group_failure == GroupFailure::kStop && !after.dead_letter_queue.empty()) {
    return {{&kWarnGroupStopWithDeadLetters,
             absl::StrCat("Its dead letter queue is ", after.dead_letter_queue, ".")}};
  }
  if (sets_failure_or(kFieldOf<&QueueOptions::group_runs>) && after.group_runs &&
      after.group_failure == GroupFailure::kNext) {
    return {{&kWarnRunsWithoutWait, ""}};
  }
  return {};
}

SettingWarnings TtlWarnings(const QueueOptions& before, const QueueOptions& after, uint64_t jobs) {
  // A shorter ttl that misses the waiting jobs loses none of them.
  const bool is_longer =
      before.ttl != LogDuration() && (after.ttl == LogDuration() || after.ttl > before.ttl);
  if (!is_longer || jobs == 0) return {};
  return {{&kWarnTtlNotRetroactive,
           absl::StrCat(jobs, jobs == 1 ? " job keeps its" : " jobs keep their", " old ttl.")}};
}

bool OmitsBackoff(const v1::RetryPolicy& given) {
  return given.max_attempts() > 1 && !given.has_backoff_min();
}

SettingWarnings RetryWarnings(const v1::RetryPolicy& given, const RetryPolicy& before) {
  // A policy that was read from the server has a multiplier, and omits a backoff of 0.
  const bool is_edited_copy =
      given.multiplier_percent() != 0 && before.backoff_min == LogDuration();
  if (!OmitsBackoff(given) || is_edited_copy) return {};
  return {{&kWarnRetryWithoutBackoff, ""}};
}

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
