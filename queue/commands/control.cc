// Commands about queues, groups, holders, sessions, settings, the cluster's record and the catalog.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/option_table.h"

namespace holdfast {
namespace {

// The mutant. A new leader's first entry has a mark.
void FillAllBuckets(Queues* queues) {
  for (const std::string& name : queues->table().Names("", SIZE_MAX)) {
    QueueState* const queue = queues->Find(name);
    queues->MarkChanged(queue);
    queue->record.bucket.time = LogTime();
  }
}

// Returns how many of them had not been cancelled before.
uint64_t CancelReservedJobs(QueueState* queue, MachineParts* machine) {
  CHECK(queue->reserved.Has(queue->reserved.total()));
  std::vector<JobNode*> running;
  for (const SetKey& place : queue->reserved.tree()) {
    JobNode* const node = machine->tables.jobs.FindAt(place);
    if (!node->job.is_cancelled) running.push_back(node);
  }
  for (JobNode* const node : running) machine->lifecycle.Cancel(queue, node, 0);
  return running.size();
}

bool WouldPurgeWaitingJobs(const PurgeQueueCommand& command, const QueueRecord& queue) {
  return (command.states & 1 << static_cast<int>(JobState::kDelayed)) != 0 &&
         queue.flow->pending + queue.flow->suspended + queue.flow->set_aside > 0;
}

GroupOverrides MergeOverrides(GroupOverrides own, const UpdateGroupCommand& command, LogTime now) {
  const GroupOverrides& wanted = command.overrides;
  if ((command.fields & kOverrideMaxReserved) != 0) own.max_reserved = wanted.max_reserved;
  if ((command.fields & kOverrideMaxRate) != 0) own.max_rate = wanted.max_rate;
  if ((command.fields & kOverrideMaxJobs) != 0) own.max_jobs = wanted.max_jobs;
  if ((command.fields & kOverridePaused) != 0 && own.paused != wanted.paused) {
    own.paused = wanted.paused;
    own.paused_since = own.paused ? now : LogTime();
  }
  return own;
}

}  // namespace

Outcome Execute(const PauseQueueCommand& command, MachineParts* machine) {
  if (command.duration < LogDuration() || command.reason.size() > kPauseReasonBytesMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Queues& queues = machine->tables.queues;
  OutcomeCode code = OutcomeCode::kQueueNotFound;
  QueueState* queue = command.existence == Existence::kCreate
                          ? FindOrCreateQueue(command.queue, machine, &code)
                          : queues.Find(command.queue);
  if (queue == nullptr) return Refused(code);
  queues.MarkChanged(queue);
  // Without a pause, it counts as a resume, which is how subscribers learn that their holds end.
  const bool keeps_pause =
      command.ends_only_holds && command.duration == LogDuration() && queue->paused(machine->now());
  if (!keeps_pause) {
    ++queue->record.total_pauses;
    queue->record.pause = command.duration;
  }
  if (command.duration == LogDuration()) {
    if (!keeps_pause) EndPause(&queue->record);
    queue->record.held_until = LogTime();
    if (queue->groups != nullptr) machine->groups.EndHolds(queue);
    queues.Wake(queue);
  } else {
    if (machine->globals.level() >= kLevelOfPauseReasons) {
      LogTime& since = queue->record.paused_since;
      if (!queue->paused(machine->now()) || since == LogTime()) since = machine->now();
      queue->record.pause_reason = command.reason;
    }
    queue->record.paused_until = machine->now() + command.duration;
    queues.LowerDeadline(queue, queue->record.paused_until);
  }
  machine->lifecycle.NoteIdle(queue);
  return Outcome();
}

Outcome Execute(const UpdateGroupCommand& command, MachineParts* machine) {
  if (!IsValidQueueName(command.queue) || command.group.empty() ||
      command.group.size() > kGroupNameBytesMax || (command.fields & ~kAllOverrideFields) != 0 ||
      !command.overrides.max_rate.value_or(RateLimit()).valid()) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  QueueState* queue = machine->tables.queues.Find(command.queue);
  const bool has_groups = queue != nullptr && queue->groups != nullptr;
  const GroupNode* const node = has_groups ? queue->groups->Find(command.group) : nullptr;
  const GroupOverrides before = node == nullptr ? GroupOverrides() : *node->record.state.overrides;
  const GroupOverrides after = MergeOverrides(before, command, machine->now());
  if (after == before) return Outcome();
  if (command.keeps_order && after.max_reserved != before.max_reserved &&
      after.max_reserved.value_or(1) != 1 && queue != nullptr &&
      IsOrderedByLimit(queue->record.options)) {
    return Refused(OutcomeCode::kQueueChanged);
  }
  JobId unused_id;
  if (before.fields() == 0) {
    if ((has_groups ? queue->record.groups->overridden.groups : 0) >= command.groups_max) {
      return Refused(OutcomeCode::kTooManyOverrides);
    }
    OutcomeCode code = OutcomeCode::kOk;
    queue = FindOrCreateQueue(command.queue, machine, &code);
    if (queue == nullptr) return Refused(code);
    unused_id = machine->globals.DrawJobId();
  }
  machine->tables.queues.MarkChanged(queue);
  const GroupId group = machine->groups.FindOrCreate(queue, command.group, unused_id);
  machine->groups.Override(queue, group, after);
  machine->lifecycle.NoteIdle(queue);
  return Outcome();
}

bool CancelsReservedJobs(const PurgeQueueCommand& command, const QueueState& queue) {
  return command.awaits_leases &&
         (command.states & 1 << static_cast<int>(JobState::kReserved)) != 0 &&
         CancelsMayAwaitLeases(queue.record.options);
}

Outcome Execute(const PurgeQueueCommand& command, MachineParts* machine) {
  const bool knows_records = machine->globals.level() >= kLevelOfHistory;
  if (command.states >= (knows_records ? 2 * kPurgeFinished : kPurgeFinished)) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  QueueState* queue = machine->tables.queues.Find(command.queue);
  if (queue == nullptr) return Refused(OutcomeCode::kQueueNotFound);
  if (command.rejects_waiting && WouldPurgeWaitingJobs(command, queue->record)) {
    return Refused(OutcomeCode::kWarningRejected);
  }
  const bool cancels = CancelsReservedJobs(command, *queue);
  if (cancels && queue->reserved.total() > kPurgedLeasesMax) return Refused(OutcomeCode::kReserved);
  Outcome outcome;
  if (cancels) outcome.number.AddJobs(CancelReservedJobs(queue, machine));
  for (int index = 0; index < kJobStates; ++index) {
    if ((command.states & (1u << index)) == 0) continue;
    const JobState state = static_cast<JobState>(index);
    if (cancels && state == JobState::kReserved) continue;
    outcome.number.AddJobs(queue->jobs_in(state));
    machine->lifecycle.EndAll(queue, state);
  }
  if ((command.states & kPurgeFinished) != 0 && queue->history != nullptr) {
    outcome.number.AddJobs(queue->history->live_jobs());
    machine->lifecycle.EndAll(queue->history, kHiddenState);
    machine->lifecycle.NoteIdle(queue->history);
  }
  if (command.forgets_keys && !MutantIs(Mutant::kPurgeKeepsKeys)) {
    machine->tables.queues.MarkChanged(queue);
    queue->record.keys_from = machine->globals.next_job_id();
  }
  // Leases that ended make room under the reserved cap.
  if (queue->live_jobs() > 0) machine->tables.queues.Wake(queue);
  machine->lifecycle.NoteIdle(queue);
  return outcome;
}

Outcome Execute(const PutQueueOptionsCommand& command, MachineParts* machine) {
  if ((command.fields & ~kAllQueueOptionFields) != 0) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Queues& queues = machine->tables.queues;
  const QueueState* existing = queues.Find(command.queue);
  const QueueOptions base = existing == nullptr ? QueueOptions() : existing->record.options;
  const QueueOptions merged = MergeOptions(base, command.options, command.fields);
  if (!AreValidOptions(merged)) return Refused(OutcomeCode::kInvalidArgument);
  const size_t of_others = queues.pooled_label_bytes() - PooledBytesOf(base.labels);
  if (of_others + PooledBytesOf(merged.labels) > kLabelPoolBytes) {
    return Refused(OutcomeCode::kTooManyQueues);
  }
  OutcomeCode code = OutcomeCode::kOk;
  QueueState* queue = FindOrCreateQueue(command.queue, machine, &code);
  if (queue == nullptr) return Refused(code);
  queues.MarkChanged(queue);
  SetRate(merged.max_rate, machine->now(), &queue->record);
  queues.LowerDeadline(queue, NextLimitChange(queue->record));
  queues.SetOptions(queue, merged);
  queue->record.has_options = true;
  if (existing != nullptr && merged != base && machine->globals.level() >= kLevelOfRevisions) {
    LogTime& changed = queue->record.changed;
    changed = std::max(machine->now(), changed + LogDuration::Micros(1));
  }
  if (queue->groups != nullptr && MergeOptions(base, merged, kGroupOptionFields) != base) {
    machine->groups.OptionsChanged(queue);
  }
  machine->lifecycle.PlanTrim(queue);
  queues.Wake(queue);  // a limit may have risen
  machine->lifecycle.NoteIdle(queue);
  return Outcome();
}

Outcome Execute(const DeleteQueueCommand& command, MachineParts* machine) {
  QueueState* queue = machine->tables.queues.Find(command.queue);
  if (queue == nullptr) return Refused(OutcomeCode::kQueueNotFound);
  Outcome outcome;
  outcome.number = OutcomeNumber::OfJobs(queue->live_jobs());
  for (int state = 0; state < kJobStates; ++state) {
    machine->lifecycle.EndAll(queue, static_cast<JobState>(state));
  }
  if (queue->record.dedup_count > 0) {
    machine->tables.purged.AddDedups(queue->ref(SetKind::kDedup), std::move(*queue->dedup));
    queue->record.dedup_count = 0;
  }
  if (queue->groups != nullptr) machine->groups.EndAll(queue);
  if (queue->record.schedule_bytes > 0) machine->schedules.RemoveAllOf(command.queue);
  machine->tables.batches.RemoveAllOf(command.queue);
  if (queue->history != nullptr) {
    machine->lifecycle.EndAll(queue->history, kHiddenState);
    machine->tables.queues.Remove(queue->history);
  }
  machine->retimings.Set(std::nullopt, &queue->record);
  machine->tables.queues.Remove(queue);
  return outcome;
}

Outcome Execute(const CloseHolderCommand& command, MachineParts* machine) {
  if (command.holder.none()) return Refused(OutcomeCode::kInvalidArgument);
  machine->tables.holders.Close(command.holder, command.end);
  return Outcome();
}

Outcome Execute(const NodeLostCommand& command, MachineParts* machine) {
  if (command.node == NodeId() || command.incarnation >= kNeverLost) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  machine->tables.holders.LoseNode(command.node, command.incarnation);
  return Outcome();
}

Outcome Execute(const OpenSessionCommand& command, MachineParts* machine) {
  if (command.idle_limit < LogDuration::Seconds(1) ||
      command.idle_limit > LogDuration::Seconds(3600)) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  SessionTable& sessions = machine->answered.sessions();
  sessions.Collect(machine->now(), 2);
  if (sessions.size() >= machine->globals.settings().sessions_max) {
    return Refused(OutcomeCode::kSessionTableFull);
  }
  Outcome outcome;
  outcome.session = machine->globals.DrawSessionId();
  sessions.Open(outcome.session, command.idle_limit, machine->now());
  return outcome;
}

Outcome Execute(const CloseSessionCommand& command, MachineParts* machine) {
  const bool closed = machine->answered.sessions().Close(command.session, machine->now());
  return closed ? Outcome() : Refused(OutcomeCode::kSessionExpired);
}

Outcome Execute(const PutSettingsCommand& command, MachineParts* machine) {
  if (command.settings.idle_queue_linger < LogDuration()) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  machine->globals.PutSettings(command.settings);
  return Outcome();
}

Outcome Execute(const PutClusterRecordCommand& command, MachineParts* machine) {
  if (command.record.size() > kClusterRecordBytesMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  const bool put = machine->cluster_record.Put(command.version, command.record);
  if (!put) outcome.code = OutcomeCode::kRecordChanged;
  outcome.number = OutcomeNumber::OfVersion(machine->cluster_record.row().version);
  return outcome;
}

Outcome Execute(const RaiseLevelCommand& command, MachineParts* machine) {
  if (!IsValidPolicy(command.default_retry)) return Refused(OutcomeCode::kInvalidArgument);
  machine->globals.RaiseLevel(command.level, command.default_retry);
  Outcome outcome;
  outcome.number = OutcomeNumber::OfLevel(machine->globals.level());
  return outcome;
}

Outcome Execute(const MarkStateCommand&, MachineParts* machine) {
  if (MutantIs(Mutant::kBucketFilledByFailover)) FillAllBuckets(&machine->tables.queues);
  return Outcome();
}

Outcome Execute(const PutDefaultRetryCommand& command, MachineParts* machine) {
  if (!IsValidPolicy(command.retry)) return Refused(OutcomeCode::kInvalidArgument);
  machine->globals.PutDefaultRetry(command.retry);
  return Outcome();
}

Outcome Execute(const PutCatalogCommand& command, MachineParts* machine) {
  Outcome outcome;
  outcome.code = machine->catalog.Check(command.writes);
  if (outcome.code != OutcomeCode::kOk) return outcome;
  outcome.number = OutcomeNumber::OfVersion(machine->globals.DrawVersion());
  machine->catalog.Write(command.writes, outcome.number.version());
  return outcome;
}

}  // namespace holdfast
