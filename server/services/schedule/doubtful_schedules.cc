#include "server/services/schedule/doubtful_schedules.h"

#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {

std::vector<DoubtfulSchedule> FindDoubtfulSchedules(
    absl::FunctionRef<ScheduleListResult(const ScheduleListQuery&)> ask) {
  std::vector<DoubtfulSchedule> found;
  ScheduleListQuery query = {.limit = 1000, .stale = true};
  for (bool more = true; more;) {
    const ScheduleListResult page = ask(query);
    if (!page.status.ok() || page.schedules.empty()) break;
    for (const ScheduleView& view : page.schedules) {
      const absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(view.row.spec);
      const std::optional<std::string> fault = spec.ok() ? AwsLineFault(spec->cron) : std::nullopt;
      if (!fault.has_value()) continue;
      found.push_back({view.key, absl::StrCat("schedule ", view.key.name, " of queue ",
                                              view.key.queue, " may tick at the wrong times: '",
                                              std::string(spec->cron), "' ", *fault)});
      if (found.size() == kDoubtfulSchedulesMax) return found;
    }
    query.after = page.schedules.back().key;
    more = page.more;
  }
  return found;
}

}  // namespace holdfast
