#include "server/services/schedule/schedule_warnings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command_warning.h"
#include "server/api/call_warnings.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {
namespace {

constexpr WarningKind kGuardJobWithoutGroup = [] {
  WarningKind kind = kWarnJobWithoutGroup;
  kind.is_guard = true;
  return kind;
}();

std::string ScheduleSpanText(LogDuration span) {
  return absl::FormatDuration(absl::Microseconds(span.micros()));
}

// The name's words, with "#" for each number.
std::vector<std::string> QueueNamePattern(const std::string& name) {
  std::vector<std::string> words = absl::StrSplit(name, absl::ByAnyChar("-_./"));
  for (std::string& word : words) {
    if (word.find_first_not_of("0123456789") == std::string::npos) word = "#";
  }
  return words;
}

}  // namespace

SettingWarnings TimingWarnings(const ScheduleSpec& spec) {
  if (SeemsToNeedBothDays(spec.cron)) return {{.kind = &kWarnCronEitherDay}};
  const std::optional<std::string> days = QuartzWeekdaysOf(spec.cron);
  if (!days.has_value()) return {};
  return {{&kWarnCronWeekdayNumbers, absl::StrCat("In Quartz, these weekdays are ", *days, ".")}};
}

bool MayGuardScheduledJob(const JobSpec& job, std::string_view queue) {
  return FirstWaitOf(job).delay != LogDuration() || (job.group.empty() && queue.ends_with(".fifo"));
}

SettingWarnings ScheduledJobWarnings(const JobSpec& job, std::string_view queue,
                                     const QueueOptions& options) {
  SettingWarnings found;
  if (FirstWaitOf(job).OutlastsTtl(options.ttl)) {
    const LogDuration ttl = job.ttl == LogDuration() ? options.ttl : job.ttl;
    found.push_back({&kWarnDelayBeyondTtl,
                     absl::StrCat("The schedule's job has a delay of ", ScheduleSpanText(job.delay),
                                  " and a ttl of ", ScheduleSpanText(ttl), ".")});
  }
  if (job.group.empty() && IsOrdered(options)) {
    const bool is_guard = RequiresGroups(queue, options);
    found.push_back({.kind = is_guard ? &kGuardJobWithoutGroup : &kWarnJobWithoutGroup});
  }
  return found;
}

SettingWarnings ScheduleChangeWarnings(const ScheduleSpec* old, const ScheduleSpec& spec,
                                       std::string_view queue, const QueueOptions& options) {
  SettingWarnings found;
  if (old == nullptr || old->cron != spec.cron) found = TimingWarnings(spec);
  const SettingWarnings known =
      old == nullptr ? SettingWarnings() : ScheduledJobWarnings(old->job, queue, options);
  for (const SettingWarning& each : ScheduledJobWarnings(spec.job, queue, options)) {
    const bool is_known = std::ranges::count(known, each.kind, &SettingWarning::kind) > 0;
    if (!is_known || !each.kind->is_guard) found.push_back(each);
  }
  return found;
}

void AddScheduleWarnings(const SettingWarnings& found, std::string_view queue, CallWarnings* out) {
  for (const SettingWarning& each : found) {
    if (each.kind == &kGuardJobWithoutGroup) {
      out->AddGuard(kWarnJobWithoutGroup, queue, each.detail);
    } else {
      out->Add(*each.kind, queue, each.detail);
    }
  }
}

bool AreSiblingQueues(const std::string& one, const std::string& other) {
  if (QueueNamePattern(one) == QueueNamePattern(other)) return true;
  const std::vector<std::string> left = absl::StrSplit(one, absl::ByAnyChar("./"));
  const std::vector<std::string> right = absl::StrSplit(other, absl::ByAnyChar("./"));
  if (left.size() < 2 || left.size() != right.size()) return false;
  size_t differences = 0;
  for (size_t i = 0; i < left.size(); ++i) differences += left[i] == right[i] ? 0 : 1;
  return differences == 1;
}

bool HaveSameJob(const ScheduleSpec& one, const ScheduleSpec& other) {
  const std::string_view body = one.payload.body;
  const bool has_no_data = body.empty() || body == "null" || body == "{}" || body == "[]";
  if (has_no_data && one.payload.attributes.empty()) return false;
  return one.payload.body == other.payload.body && one.payload.group == other.payload.group &&
         std::ranges::is_permutation(one.payload.attributes, other.payload.attributes);
}

bool AreTwinSchedules(const ScheduleSpec& one, const ScheduleSpec& other) {
  if (!HaveSameJob(one, other) || one.job.delay != other.job.delay) return false;
  if (one.cron.empty() || other.cron.empty()) {
    return one.every == other.every && one.start == other.start;
  }
  const absl::StatusOr<Timetable> timetable = TimetableOf(one);
  return timetable.ok() && timetable == TimetableOf(other);
}

}  // namespace holdfast
