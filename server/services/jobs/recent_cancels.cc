#include "server/services/jobs/recent_cancels.h"

#include <functional>

#include "base/warnings/warning_table.h"
#include "server/services/calls/inspector.h"

namespace holdfast {

void RecentCancels::NoteRemoval(std::string_view queue) {
  const size_t hash = std::hash<std::string_view>()(queue);
  Removal& removal = removals_[hash % kRemovalSlots];
  removal.queue_hash = hash;
  removal.first_later_job = UINT64_MAX;
  has_removals_ = true;
}

uint64_t RecentCancels::EndOfRemovedJobs(const Outcome& enqueued, std::string_view queue) const {
  if (enqueued.replayed) return 0;
  const size_t hash = std::hash<std::string_view>()(queue);
  const Removal& removal = removals_[hash % kRemovalSlots];
  if (removal.queue_hash != hash) return 0;
  uint64_t end = removal.first_later_job;
  for (const ItemOutcome& item : enqueued.items) {
    if (item.code != OutcomeCode::kOk || item.deduplicated || item.replaced) continue;
    if (item.job.value() < end) {
      end = item.job.value();
      removal.first_later_job = end;
    }
    break;
  }
  return end;
}

std::optional<CallWarnings> RecentCancels::WarningsOf(const Outcome& enqueued,
                                                      std::string_view queue) const {
  const uint64_t removed_end = has_removals_ ? EndOfRemovedJobs(enqueued, queue) : 0;
  for (const ItemOutcome& item : enqueued.items) {
    if (!item.deduplicated) continue;
    const uint64_t id = item.job.value();
    const bool was_cancelled = jobs_[id % kSlots] == id;
    const bool may_be_removed = (!item.state_known && id < removed_end) ||
                                (inspector_ != nullptr && inspector_->WasDeletedByTask(item.job));
    if (!was_cancelled && !may_be_removed) continue;
    CallWarnings warnings;
    warnings.Add(was_cancelled ? kWarnDuplicateOfCancelledJob : kWarnDuplicateOfRemovedJob, queue);
    return warnings;
  }
  return std::nullopt;
}

}  // namespace holdfast
