#include "tests/sim/messages/queued_jobs.h"

#include "absl/strings/str_cat.h"

namespace holdfast::sim {

void QueuedJobs::Apply(const AppliedCommand& command) {
  shard_ = command.shard;
  index_ = command.index;
  changes_.clear();
  for (const AppliedCommand::JobChange& row : command.jobs) {
    const bool is_queued = row.after.has_value() && !IsHidden(*row.after);
    Change change = ChangeOf(row.id).value_or(Change{.queue = row.queue});
    if (!is_queued && !change.before.has_value()) continue;
    change.after = is_queued ? row.after : std::nullopt;
    change.has_departed = row.after.has_value() && IsOutboxEntry(*row.after);
    if (is_queued) {
      queues_[change.queue][row.id] = *row.after;
    } else {
      queues_[change.queue].erase(row.id);
    }
    changes_[row.id] = change;
  }
}

const QueuedJobs::Rows& QueuedJobs::RowsOf(std::string_view queue) const {
  static const Rows& none = *new Rows();
  const auto found = queues_.find(queue);
  return found == queues_.end() ? none : found->second;
}

std::optional<QueuedJobs::Change> QueuedJobs::ChangeOf(JobId job) const {
  if (const auto changed = changes_.find(job); changed != changes_.end()) return changed->second;
  for (const auto& [queue, rows] : queues_) {
    const auto found = rows.find(job);
    if (found == rows.end()) continue;
    return Change{.queue = queue, .before = found->second, .after = found->second};
  }
  return std::nullopt;
}

bool QueuedJobs::Expect(bool holds, const char* rule, JobId job, std::string_view what) const {
  if (holds) return true;
  checker_->Fail(rule, absl::StrCat("job ", job.value(), " ", std::string(what), ", in entry ",
                                    index_.value(), " of shard ", shard_.value()));
  return false;
}

}  // namespace holdfast::sim
