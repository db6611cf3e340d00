// The oracle's groups, and which job a reserve takes next. The rules of groups are in
// group_model.h.

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/testing/oracle.h"

namespace holdfast {

GroupId Oracle::GroupNamed(std::string_view name) const {
  const auto found = group_ids_.find(name);
  return found == group_ids_.end() ? GroupId() : found->second;
}

const GroupModel* Oracle::FindGroups(QueueId queue) const {
  const auto found = groups_.find(queue);
  return found == groups_.end() ? nullptr : &found->second;
}

GroupModel* Oracle::GroupsOf(QueueId queue) { return const_cast<GroupModel*>(FindGroups(queue)); }

void Oracle::JoinGroup(std::string_view name, Job* job) {
  if (name.empty()) return;
  job->group = group_ids_.emplace(name, GroupId(group_ids_.size() + 1)).first->second;
  groups_.try_emplace(job->queue);
}

void Oracle::UpdateGroups(const QueueRecord& queue, GroupModel::Visited visited) {
  GroupModel* groups = GroupsOf(queue.id);
  if (groups == nullptr) return;
  std::vector<Job> jobs;
  for (const auto& [id, job] : jobs_) {
    if (job.queue == queue.id) jobs.push_back(job);
  }
  groups->Update(jobs, queue.options, now_, visited);
}

bool Oracle::MachineHasGroups(std::string_view queue) const {
  return report_ != nullptr && report_->queues_with_groups.contains(queue);
}

OutcomeCode Oracle::ChargeGroup(const Job& job) {
  if (!HasGroup(job)) return OutcomeCode::kOk;
  UpdateGroups(*QueueOf(job), GroupModel::Visited::kChanged);
  GroupModel& groups = *GroupsOf(job.queue);
  if (groups.IsAtLimit(job.group)) return OutcomeCode::kReservedCap;
  const bool granted = report_ != nullptr && report_->outcome.code == OutcomeCode::kOk;
  if (!groups.RateAllows(job.group, now_).value_or(granted)) return OutcomeCode::kRateLimited;
  groups.Charge(job.group, now_);
  return OutcomeCode::kOk;
}

void Oracle::HoldGroup(LogDuration hold, Job* job) {
  if (hold == LogDuration()) return;
  if (HasGroup(*job)) return GroupsOf(job->queue)->Hold(job->group, now_ + hold);
  if (job->state != JobState::kBuried && job->due < now_ + hold) MakeReadyOrDelayed(job, hold);
}

Job* Oracle::BestReady(const std::set<std::string_view>& names) {
  Job* best = nullptr;
  for (const std::string_view name : names) {
    const QueueRecord* queue = Queue(name);
    if (queue == nullptr || !IsOpen(*queue)) continue;
    const GroupModel* groups = FindGroups(queue->id);
    const JobId in_turn = groups == nullptr ? JobId() : groups->Next().value_or(Job()).id;
    for (auto& [id, job] : jobs_) {
      if (job.queue != queue->id || job.state != JobState::kReady) continue;
      if (groups != nullptr && id != in_turn) continue;
      const bool sooner =
          best == nullptr || std::pair(job.priority, job.id) < std::pair(best->priority, best->id);
      if (sooner) {
        best = &job;
      }
    }
  }
  return best;
}

Job* Oracle::ReportedChoice(const std::set<std::string_view>& names, const Outcome& so_far) {
  Job* const own = BestReady(names);
  const std::vector<Grant>& reported = report_->outcome.grants;
  if (so_far.grants.size() >= reported.size()) {
    // The machine has stopped. That is right only if its next job may have been too large.
    for (auto& [id, job] : jobs_) {
      const bool waits = job.state == JobState::kReady && names.contains(QueueOf(job)->name);
      if (waits && ExceedsReserveBytes(so_far, job)) return nullptr;
    }
    return own;
  }
  Job* const job = Find(reported[so_far.grants.size()].job.id);
  if (job == nullptr || job->state != JobState::kReady) return own;
  const QueueRecord& queue = *QueueOf(*job);
  if (!names.contains(queue.name) || !IsOpen(queue)) return own;
  if (GroupsOf(queue.id) == nullptr && BestReady({queue.name}) != job) return own;
  return own != nullptr && own->queue != job->queue && own->priority < job->priority ? own : job;
}

}  // namespace holdfast
