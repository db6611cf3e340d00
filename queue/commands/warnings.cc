#include "queue/commands/warnings.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <variant>

#include "queue/commands/admission.h"
#include "queue/commands/commands.h"
#include "queue/commands/key_owners.h"
#include "queue/model/group_rules.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

using FoundWarnings = std::vector<CommandWarning>;

void WarnOnce(WarningCause cause, std::string_view queue, FoundWarnings* found) {
  if (std::ranges::count(*found, cause, &CommandWarning::cause) > 0) return;
  found->push_back({cause, std::string(queue)});
}

// A guard rejects the job, or its caller has accepted it. Neither needs a warning.
bool IsLeftToGuard(WarningCause cause, Rejections rejects) {
  return rejects.is_guarded && !rejects.Has(cause);
}

// A delayed retry does not count, because it holds its group. Nor does a pending job, and any of
// the queue's may be in this group.
bool HasJobInFirstDelay(const QueueState& queue, std::string_view name) {
  if (queue.groups == nullptr || queue.jobs_in(JobState::kDelayed) == 0) return false;
  const GroupNode* const group = queue.groups->Find(name);
  if (group == nullptr) return false;
  const GroupState state = CurrentStateOf(group->record, *queue.record.groups);
  return state.jobs_in(JobState::kDelayed) > state.retries + queue.record.flow->pending;
}

void WarnOfLostOrder(const EnqueueCommand& command, const QueueState& queue,
                     const MachineParts& machine, FoundWarnings* found) {
  const bool warns_of_group = !RequiresGroups(command.queue, queue.record.options) ||
                              !IsLeftToGuard(WarningCause::kJobWithoutGroup, machine.rejects);
  std::set<std::string_view> delayed_here;
  for (const JobSpec& spec : command.jobs) {
    if (spec.group.empty()) {
      if (warns_of_group) WarnOnce(WarningCause::kJobWithoutGroup, command.queue, found);
    } else if (spec.delay != LogDuration()) {
      delayed_here.insert(spec.group);
    } else if ((delayed_here.contains(spec.group) || HasJobInFirstDelay(queue, spec.group)) &&
               ForecastKey(queue, spec, machine).owner == JobId()) {
      WarnOnce(WarningCause::kDelayedJobOvertaken, command.queue, found);
    }
  }
}

bool BatchSkipsDuplicate(const EnqueueCommand& command, const BatchChange& change,
                         const QueueState& queue, const MachineParts& machine) {
  const Tables& tables = machine.tables;
  const BatchNode* const batch = tables.batches.Find(BatchTable::Name(command.queue, change.name));
  if (change.strict || (batch != nullptr && batch->row.is_strict)) return false;
  return std::ranges::any_of(command.jobs, [&](const JobSpec& spec) {
    const KeyForecast key = ForecastKey(queue, spec, machine);
    if (key.owner == JobId() || key.replaces) return false;
    const JobNode* const owner = tables.jobs.Find(key.owner);
    return owner != nullptr && !IsHidden(owner->job) &&
           tables.queues.FindOwner(owner->job) != nullptr &&
           (batch == nullptr || BatchOf(owner->job) != batch->id);
  });
}

// A user who has chosen a scope or a window knows when the key ends.
bool DoublesWaitingJob(const JobSpec& spec, const QueueState& queue, const MachineParts& machine) {
  if (spec.dedup_scope != DedupScope::kNaming || spec.on_repeat != OnRepeat::kKeep ||
      spec.dedup_window != LogDuration() ||
      queue.record.options.dedup_window != kDefaultDedupWindow) {
    return false;
  }
  const Job* const earlier = ForecastKey(queue, spec, machine).yields;
  return earlier != nullptr && IsNamedByKey(*earlier) &&
         (earlier->state == JobState::kReady || earlier->state == JobState::kDelayed);
}

bool DisplacesBuriedJob(const JobSpec& spec, const QueueState& queue, const MachineParts& machine) {
  if (queue.jobs_in(JobState::kBuried) == 0 || machine.globals.level() < kLevelOfKeptKeys) {
    return false;
  }
  const Job* const earlier = ForecastKey(queue, spec, machine).yields;
  return earlier != nullptr && IsBuriedWithKey(*earlier) &&
         (IsInWorkflow(*earlier) || machine.globals.level() < kLevelOfLiveKeys);
}

void WarnOfEnqueue(const EnqueueCommand& command, Rejections rejects, const MachineParts& machine,
                   FoundWarnings* found) {
  const QueueState* const queue = machine.tables.queues.Find(command.queue);
  const bool finds_retired = machine.globals.level() < kLevelOfGuards;
  const LogDuration ttl = queue == nullptr ? LogDuration() : queue->record.options.ttl;
  for (const JobSpec& spec : command.jobs) {
    if (spec.delay != LogDuration() && FirstWaitOf(spec).OutlastsTtl(ttl) &&
        !IsLeftToGuard(WarningCause::kDelayBeyondTtl, rejects)) {
      WarnOnce(WarningCause::kDelayBeyondTtl, command.queue, found);
    }
    if (spec.dedup_key.empty()) continue;
    if (OvertakesCleanup(command.queue, spec, machine)) {
      WarnOnce(WarningCause::kCleanupPending, command.queue, found);
    }
    // A pending job takes its key only at its release.
    if (queue == nullptr || !command.pending.none()) continue;
    if (finds_retired && DoublesWaitingJob(spec, *queue, machine)) {
      WarnOnce(WarningCause::kDedupWindowEnded, command.queue, found);
    }
    if (DisplacesBuriedJob(spec, *queue, machine)) {
      WarnOnce(WarningCause::kBuriedKeyTaken, command.queue, found);
    }
  }
  if (queue == nullptr) return;
  if (IsOrdered(queue->record.options)) WarnOfLostOrder(command, *queue, machine, found);
  if (!finds_retired) return;
  if (command.batch.has_value() && BatchSkipsDuplicate(command, *command.batch, *queue, machine)) {
    WarnOnce(WarningCause::kBatchSkipsDuplicate, command.queue, found);
  }
  if (rejects.Has(WarningCause::kJobRefused) && LacksRoomForAll(command, *queue, machine)) {
    WarnOnce(WarningCause::kJobRefused, command.queue, found);
  }
}

void WarnOfKickedJob(const JobNode* node, const MachineParts& machine, FoundWarnings* found) {
  if (node == nullptr || node->job.state != JobState::kBuried) return;
  const BatchNode* const batch = machine.tables.FindBatchOf(node->job);
  if (batch == nullptr || machine.tables.queues.FindOwner(node->job) == nullptr) return;
  const BatchRow& row = batch->row;
  // An open batch may still get an on_success, and one that has ended has forgotten it.
  const bool lacks_callback = row.state == BatchState::kClosed && row.on_success.empty();
  const bool waits_again = row.is_strict && row.state < BatchState::kEnded;
  if (row.cancel_requested || lacks_callback || waits_again) return;
  WarnOnce(WarningCause::kBatchStaysFailed, row.queue, found);
}

void WarnOfKick(const KickCommand& command, const MachineParts& machine, FoundWarnings* found) {
  const QueueState* const queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr || KickedState(command, *queue) != JobState::kBuried) return;
  const PagedSet* const buried = queue->FindSet(SetKind::kBuried);
  if (buried == nullptr) return;
  uint32_t left = std::min(command.bound, kKickMax);
  for (const SetKey& place : buried->tree()) {
    if (left-- == 0) break;
    WarnOfKickedJob(machine.tables.jobs.Find(JobId(place.id)), machine, found);
  }
}

void WarnOfCancel(const DeleteJobCommand& command, const MachineParts& machine,
                  FoundWarnings* found) {
  if (command.reserved != ReservedJobs::kCancel || machine.globals.level() >= kLevelOfGuards) {
    return;
  }
  for (const JobId id : command.jobs) {
    const JobNode* const node = machine.FindNamedJob(id);
    if (node == nullptr || !HasGroup(node->job)) continue;
    if (node->job.state != JobState::kReserved || node->job.due <= machine.now()) continue;
    const QueueState* const queue = machine.tables.queues.FindOwner(node->job);
    if (queue != nullptr && IsOrdered(queue->record.options) &&
        !CancelAwaitsLease(node->job, queue->record.options, machine.globals.level())) {
      WarnOnce(WarningCause::kCancelBreaksOrder, queue->record.name, found);
    }
  }
}

}  // namespace

std::vector<CommandWarning> ForeseeWarnings(const Command& command, const MachineParts& machine) {
  FoundWarnings found;
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  if (enqueue != nullptr && enqueue->edits != JobId()) {
    WarnOfKickedJob(machine.FindNamedJob(enqueue->edits), machine, &found);
  } else if (enqueue != nullptr) {
    WarnOfEnqueue(*enqueue, command.rejects, machine, &found);
  } else if (const auto* kick = std::get_if<KickCommand>(&command.body)) {
    WarnOfKick(*kick, machine, &found);
  } else if (const auto* by_id = std::get_if<KickJobsCommand>(&command.body)) {
    for (const JobId id : by_id->jobs) WarnOfKickedJob(machine.FindNamedJob(id), machine, &found);
  } else if (const auto* cancel = std::get_if<DeleteJobCommand>(&command.body)) {
    WarnOfCancel(*cancel, machine, &found);
  }
  return found;
}

void WarnAfterComplete(const CompleteCommand& command, Outcome* outcome) {
  if (command.mode == CompleteMode::kSuspend) return;
  for (size_t i = 1; i < outcome->items.size() && i <= command.follow_ups.size(); ++i) {
    const ItemOutcome& item = outcome->items[i];
    if (item.deduplicated && item.job == command.held.job) {
      WarnOnce(WarningCause::kFollowUpDropped, command.follow_ups[i - 1].queue, &outcome->warnings);
    }
  }
}

}  // namespace holdfast
