#include "server/services/jobs/recent_cancels.h"

#include "base/warnings/warning_table.h"

namespace holdfast {

std::optional<CallWarnings> RecentCancels::WarningsOf(const Outcome& enqueued,
                                                      std::string_view queue) const {
  for (const ItemOutcome& item : enqueued.items) {
    if (!item.deduplicated || jobs_[item.job.value() % kSlots] != item.job.value()) continue;
    CallWarnings warnings;
    warnings.Add(kWarnDuplicateOfCancelledJob, queue);
    return warnings;
  }
  return std::nullopt;
}

}  // namespace holdfast
