#include "tests/sim/messages/standard_judge.h"

#include <algorithm>
#include <set>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"

namespace holdfast::sim {

void StandardJudge::Judge(const AppliedCommand& command) {
  ++commands_;
  for (const auto& [id, change] : jobs_->changes()) {
    if (change.queue == queue_) FollowPlace(command, id, change);
  }
  const auto* const reserve = std::get_if<ReserveCommand>(&command.decoded.command.body);
  if (reserve == nullptr || reserve->queues[0] != queue_) return;
  const std::vector<Grant>& grants = command.outcome.grants;
  QueuedJobs::Rows rows = jobs_->RowsOf(queue_);
  for (const Grant& grant : grants) rows.at(grant.job.id).state = JobState::kReady;
  for (const Grant& grant : grants) {
    JudgeOrder(grant.job, rows);
    JudgeBalance(grant.job, rows);
    rows.at(grant.job.id).state = JobState::kReserved;
  }
  for (const auto& [id, job] : rows) {
    jobs_->Expect(job.state != JobState::kReady || grants.size() == reserve->max,
                  "no job waits while a reserve has room", id, "is left");
  }
}

void StandardJudge::FollowPlace(const AppliedCommand& command, JobId id,
                                const QueuedJobs::Change& change) {
  if (!change.before.has_value()) places_[id] = {.enqueued = commands_};
  if (!change.before.has_value() || !change.after.has_value()) return;
  const Job& before = *change.before;
  const Job& after = *change.after;
  // A reserve may end a lease and hand the job out again.
  const bool returns = before.state != JobState::kReady &&
                       (after.state == JobState::kReady || after.token != before.token);
  if (!returns) return;
  const bool is_undelivered =
      std::holds_alternative<ReturnUndeliveredCommand>(command.decoded.command.body) &&
      after.attempts < before.attempts;
  const bool goes_back = !is_undelivered && before.attempts >= back_after_attempts_;
  places_.at(id).sent_back = goes_back ? commands_ : 0;
  if (goes_back) ++jobs_->stats().jobs_sent_back;
}

bool StandardJudge::IsAhead(JobId job, JobId other) const {
  const Place& a = places_.at(job);
  const Place& b = places_.at(other);
  if (a.sent_back == 0 && b.sent_back == 0) return job < other;
  return std::max(a.enqueued, a.sent_back) < std::max(b.enqueued, b.sent_back);
}

void StandardJudge::JudgeOrder(const Job& job, const QueuedJobs::Rows& rows) const {
  for (const auto& [id, other] : rows) {
    if (other.state != JobState::kReady || other.group != job.group || !IsAhead(id, job.id))
      continue;
    const char* rule = "a job keeps its place for its first attempts";
    if (places_.at(job.id).sent_back != 0) rule = "a failing job goes to the back";
    if (places_.at(id).sent_back != 0) rule = "a job at the back does not starve";
    jobs_->Expect(false, rule, job.id, absl::StrCat("passes job ", id.value()));
  }
}

void StandardJudge::JudgeBalance(const Job& job, const QueuedJobs::Rows& rows) const {
  if (!HasGroup(job)) return;
  std::map<GroupId, uint64_t> reserved;
  std::set<GroupId> offering;
  uint64_t all_reserved = 0;
  for (const auto& [id, other] : rows) {
    if (other.state == JobState::kReady) offering.insert(other.group);
    if (other.state != JobState::kReserved) continue;
    ++reserved[other.group];
    ++all_reserved;
  }
  const uint64_t own = reserved[job.group];
  for (const GroupId group : offering) {
    if (group == job.group) continue;
    const bool is_quieter = group == GroupId() ? 2 * own > all_reserved : reserved[group] < own;
    jobs_->Expect(own < busy_from_ || !is_quieter, "a quiet group goes before a noisy one", job.id,
                  absl::StrCat("passes group ", group.value()));
    if (group != GroupId() && reserved[group] >= std::max(own + 1, busy_from_))
      ++jobs_->stats().noisy_groups_passed;
  }
}

}  // namespace holdfast::sim
