// The oracle's groups, and which job a reserve takes next. The rules of groups are in
// group_model.h.

#include <algorithm>
#include <cstddef>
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

GroupId Oracle::NoteGroup(QueueId queue, std::string_view name) {
  groups_.try_emplace(queue);
  return group_ids_.emplace(name, GroupId(group_ids_.size() + 1)).first->second;
}

void Oracle::JoinGroup(std::string_view name, Job* job) {
  if (!name.empty()) job->group = NoteGroup(job->queue, name);
}

bool Oracle::HasOverrides(QueueId queue) const {
  return FindGroups(queue) != nullptr && FindGroups(queue)->Overridden().groups > 0;
}

uint64_t Oracle::ReachedGroupCap(std::string_view name, const QueueRecord& queue,
                                 const Job* replaced) const {
  const GroupId group = GroupNamed(name);
  const GroupModel* const groups = FindGroups(queue.id);
  if (group == GroupId() || groups == nullptr) return 0;
  if (replaced != nullptr && replaced->group == group) return 0;
  const uint64_t cap = groups->OverridesOf(group).max_jobs.value_or(queue.options.group_max_jobs);
  uint64_t jobs = 0;
  for (const auto& [id, job] : jobs_) jobs += job.queue == queue.id && job.group == group;
  return jobs >= cap ? cap : 0;
}

Outcome Oracle::Do(const UpdateGroupCommand& command) {
  const GroupOverrides& put = command.overrides;
  if (!IsValidQueueName(command.queue) || command.group.empty() || command.group.size() > 128 ||
      command.fields > 15 || (put.max_rate.has_value() && !put.max_rate->valid())) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  const QueueRecord* queue = Queue(command.queue);
  const GroupModel none;
  const GroupModel& known =
      queue != nullptr && HasOverrides(queue->id) ? *FindGroups(queue->id) : none;
  const GroupOverrides before = known.OverridesOf(GroupNamed(command.group));
  GroupOverrides own = before;
  if (command.fields & kOverrideMaxReserved) own.max_reserved = put.max_reserved;
  if (command.fields & kOverrideMaxRate) own.max_rate = put.max_rate;
  if (command.fields & kOverrideMaxJobs) own.max_jobs = put.max_jobs;
  if (command.fields & kOverridePaused) own.paused = put.paused;
  if (!before.paused) own.paused_since = now_;
  if (!own.paused) own.paused_since = LogTime();
  if (own == before) return Outcome();
  if (command.keeps_order && queue != nullptr && IsOrderedByLimit(queue->options) &&
      own.max_reserved != before.max_reserved && own.max_reserved.value_or(1) != 1) {
    Use("override would break the order");
    return Just(OutcomeCode::kQueueChanged);
  }
  if (before == GroupOverrides()) {
    if (known.Overridden().groups >= command.groups_max) {
      Use("overrides reach their limit");
      return Just(OutcomeCode::kTooManyOverrides);
    }
    queue = QueueOrNew(command.queue);
    if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
    ++next_sequence_;
  }
  const GroupId group = NoteGroup(queue->id, command.group);
  GroupModel& groups = *GroupsOf(queue->id);
  groups.Override(group, own, now_);
  if (before.paused && groups.HasTurn(group) && IsOpen(*queue)) {
    Use("resumed group wakes its queue");
    wakeups_.insert(queue->name);
  }
  return Outcome();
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
  const bool is_early = job->state == JobState::kDelayed && job->due < now_ + hold;
  if (job->state == JobState::kReady || is_early) MakeReadyOrDelayed(job, hold);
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
      if (best == nullptr || GoesBefore(job, *best)) best = &job;
    }
  }
  return best;
}

std::vector<std::string_view> Oracle::TurnsOf(const ReserveCommand& command) {
  const auto has_groups = [this](std::string_view name) {
    if (report_ != nullptr) return MachineHasGroups(name);
    const QueueRecord* const queue = Queue(name);
    if (queue != nullptr && HasOverrides(queue->id)) return true;
    return queue != nullptr && std::ranges::any_of(jobs_, [queue](const auto& entry) {
             return entry.second.queue == queue->id && HasGroup(entry.second);
           });
  };
  if (command.turn == 0 || std::ranges::none_of(command.queues, has_groups)) return {};
  std::vector<std::string_view> turns;
  for (const std::string_view name : command.queues) {
    if (BestReady({name}) != nullptr && std::ranges::count(turns, name) == 0) turns.push_back(name);
  }
  if (turns.empty()) return {};
  std::ranges::sort(turns, {}, [this](std::string_view name) { return Queue(name)->id; });
  const auto first = static_cast<std::ptrdiff_t>(command.turn % turns.size());
  std::rotate(turns.begin(), turns.begin() + first, turns.end());
  return turns;
}

Job* Oracle::BestInTurn(const std::vector<std::string_view>& turns) {
  Job* best = nullptr;
  for (const std::string_view name : turns) {
    Job* const job = BestReady({name});
    if (job != nullptr && (best == nullptr || job->priority < best->priority)) best = job;
  }
  return best;
}

void Oracle::TakeTurn(const Job& job, std::vector<std::string_view>* turns) {
  const auto own = std::ranges::find(*turns, QueueOf(job)->name);
  if (own == turns->end()) return;
  const Job* const due = BestInTurn({turns->begin(), own});
  if (due != nullptr && due->priority <= job.priority) {
    broken_rule_ += "job " + std::to_string(job.id.value()) + " takes the turn of job " +
                    std::to_string(due->id.value()) + "\n";
  }
  if (BestReady({turns->begin(), turns->end()}) != BestInTurn(*turns)) Use("turn beats age");
  std::rotate(own, own + 1, turns->end());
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
