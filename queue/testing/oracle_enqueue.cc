// How the oracle adds jobs.

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

bool Oracle::IsWellFormed(const JobSpec& spec) {
  const LogDuration none;
  return spec.delay >= none && spec.lease >= none && spec.ttl >= none &&
         spec.dedup_key.size() <= kDedupKeyBytesMax && spec.dedup_window >= none &&
         spec.group.size() <= 128 && spec.dedup_window <= kDedupWindowMax &&
         spec.keep_seconds <= 90 * 86'400 && spec.max_delay >= none &&
         (!spec.past.has_value() || spec.past->delay >= none);
}

ItemOutcome Oracle::EnqueueNext(const Outcome& so_far, const EnqueueCommand& command,
                                QueueRecord* queue, BatchId batch) {
  const JobSpec& spec = command.jobs[so_far.items.size()];
  if (!spec.restore_key.empty()) return EnqueueRestored(spec, queue, batch);
  const OutcomeCode last = so_far.items.empty() ? OutcomeCode::kOk : so_far.items.back().code;
  const bool was_full = last == OutcomeCode::kQueueFullJobs || last == OutcomeCode::kQueueFullBytes;
  if (in_series_ && was_full) return Refused(JobId(), last);
  for (size_t i = 0; in_series_ && i < so_far.items.size(); ++i) {
    const ItemOutcome& earlier = so_far.items[i];
    if (earlier.code == OutcomeCode::kGroupFull && command.jobs[i].group == spec.group)
      return earlier;
  }
  if (in_series_) return EnqueueUnguarded(spec, queue, {batch});
  return EnqueueOne(spec, queue, {.batch = batch, .guards = guards_});
}

OutcomeCode Oracle::JudgeCaps(const JobSpec& spec, const QueueRecord& queue, const Job* replaced,
                              Entry::Caps caps) const {
  if (caps == Entry::Caps::kNone) return OutcomeCode::kOk;
  const QueueOptions& options = queue.options;
  if (replaced == nullptr && options.max_jobs != 0 && CountAll(queue.id) >= options.max_jobs) {
    return OutcomeCode::kQueueFullJobs;
  }
  if (options.max_bytes == 0) return OutcomeCode::kOk;
  // Oversized jobs have a limit of their own, which the first one may exceed.
  const bool is_oversized = caps == Entry::Caps::kJobsOnly;
  uint64_t bytes = 0;
  for (const auto& [id, job] : jobs_) {
    if (job.queue != queue.id || job.is_oversized != is_oversized || &job == replaced) continue;
    bytes += BytesOfJob(job);
  }
  const uint64_t most = is_oversized ? 67'108'864 : options.max_bytes;
  const bool fits = bytes + spec.payload_size_bytes <= most || (is_oversized && bytes == 0);
  return fits ? OutcomeCode::kOk : OutcomeCode::kQueueFullBytes;
}

ItemOutcome Oracle::EnqueueOne(const JobSpec& spec, QueueRecord* queue, const Entry& entry) {
  if (!IsWellFormed(spec) || (is_trial_ && spec.past.has_value())) {
    return Refused(JobId(), OutcomeCode::kInvalidArgument);
  }
  CollectPurgedOwner(spec, queue->id, IsStrict(entry.batch));
  const Job* replaced = nullptr;
  if (const auto repeat = Repeat(spec, *queue, entry, &replaced)) return *repeat;
  const Job* const ended = replaced == nullptr ? EndedHolderOf(spec, *queue) : nullptr;
  if (ended != nullptr && ended->kin.depth != 0)
    return {.deduplicated = true, .job = ended->id, .due = {}};
  if (const auto guarded = GuardNewJob(spec, *queue, entry.guards)) return *guarded;
  ItemOutcome room = Refused(JobId(), JudgeCaps(spec, *queue, replaced, entry.caps));
  const uint64_t cap = ReachedGroupCap(spec.group, *queue, replaced);
  if (room.code == OutcomeCode::kOk && cap != 0) {
    Use(entry.is_from_producer ? "full group rejects a job" : "job arrives in a full group");
    if (entry.is_from_producer) room = GroupFullAt(cap);
  }
  if (room.code != OutcomeCode::kOk && !is_trial_) return room;
  Job job;
  job.id = JobId(next_sequence_ * shards_ + shard_.value());
  if (spec.past.has_value() && spec.past->id > JobId()) {
    if (spec.past->id < job.id || spec.past->id >= JobId(kJobIdEnd) ||
        (spec.past->id.value() - job.id.value()) % shards_ != 0) {
      return Refused(JobId(), OutcomeCode::kInvalidArgument);
    }
    job.id = spec.past->id;
  }
  next_sequence_ = job.id.value() / shards_ + 1;
  const bool replaces = replaced != nullptr;
  const Job earlier = replaces ? *replaced : Job();
  if (replaces) Finish(earlier.id, Ending::kReplaced, {.successor = job.id});
  if (IsStrict(entry.batch) && earlier.part_of.batch() == entry.batch &&
      IsAwaitedByBatch(earlier)) {
    Use("replaced member leaves the total");
    --FindBatch(entry.batch)->counts.total;
    --FindBatch(entry.batch)->counts.cancelled;
  }
  ItemOutcome item = Done(AddJob(job.id, spec, replaces ? &earlier : nullptr, queue));
  item.replaced = replaces;
  if (!entry.kin.empty()) {
    Find(job.id)->kin = entry.kin;
    Find(job.id)->flow.awaits_descendants = entry.awaits_descendants ? 1 : 0;
    Find(job.id)->part_of = BatchOrParent::OfParent(ParentInKey(spec.dedup_key));
  }
  if (const Arrival* const arrival = entry.arrival) {
    Find(job.id)->is_letter = arrival->is_letter;
    if (arrival->is_retry) Find(job.id)->reserves = 1;
    if (arrival->is_retry && item.state == JobState::kDelayed) Use("retry arrives");
    failures_[job.id] = arrival->failures;
  }
  item = JoinBatch(entry.batch, item);
  return room.code == OutcomeCode::kOk ? item : room;
}

const Job& Oracle::AddJob(JobId id, const JobSpec& spec, const Job* replaced, QueueRecord* queue) {
  const LogDuration none;
  const QueueOptions& options = queue->options;
  Job& job = jobs_[id];
  job.id = id;
  job.queue = queue->id;
  job.priority = spec.priority;
  JoinGroup(spec.group, &job);
  job.created = now_;
  const LogDuration ttl = spec.ttl > none ? spec.ttl : options.ttl;
  job.expires = ttl > none ? now_ + ttl : LogTime::Never();
  job.has_own_ttl = spec.ttl > none && level_ >= FeatureLevel(7);
  job.lease = spec.lease > none ? spec.lease : options.default_lease;
  job.delay = spec.delay;
  job.payload_size_bytes = spec.payload_size_bytes;
  job.payload_digest = spec.payload_digest;
  if (spec.past.has_value()) {
    const JobPast& past = *spec.past;
    if (past.created < now_) job.created = past.created;
    job.delay = past.delay;
    std::tie(job.reserves, job.timeouts, job.releases, job.buries, job.kicks) =
        std::tie(past.reserves, past.timeouts, past.releases, past.buries, past.kicks);
  }
  job.keep_seconds = std::max<uint32_t>(spec.keep_seconds, replaced ? replaced->keep_seconds : 0);
  if (spec.buried) {
    BuryJob(&job, BuriedReason::kByWorker);
    news_.pop_back();
    --job.buries;
    queue->total_buried -= level_ >= FeatureLevel(5);
  } else if (spec.max_delay > none && !spec.dedup_key.empty() &&
             spec.on_repeat == OnRepeat::kReplace) {
    if (replaced != nullptr) job.created = replaced->created;
    const LogDuration waited = now_ - job.created;
    const LogDuration left = std::max(none, std::min(spec.delay, spec.max_delay - waited));
    job.delay = waited + left;
    MakeReadyOrDelayed(&job, left);
  } else {
    MakeReadyOrDelayed(&job, spec.delay);
  }
  ++queue->total_enqueued;
  queue->idle_since = LogTime();  // even if this command removes the job again
  if (!spec.dedup_key.empty()) TakeKey(spec, *queue, &job);
  return job;
}

Outcome Oracle::Do(const EnqueueCommand& command) {
  if (!MeetsRevision(Queue(command.queue), command.revision)) {
    return Just(OutcomeCode::kQueueChanged);
  }
  if (in_series_ && command.jobs.empty() && !command.batch.has_value() &&
      command.existence != Existence::kRequire && command.edits == JobId()) {
    return {};
  }
  if (!IsValidQueueName(command.queue) || command.jobs.size() > kItemsPerCommandMax) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  if (command.existence == Existence::kRequire && Queue(command.queue) == nullptr) {
    return Just(OutcomeCode::kQueueNotFound);
  }
  if (command.edits != JobId()) return Edit(command);
  if (command.batch.has_value()) return EnqueueInBatch(command, *command.batch);
  if (const auto refusal = RefuseWhole(command, /*is_strict=*/false)) return *refusal;
  QueueRecord* queue = QueueOrNew(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
  Outcome outcome;
  for (const JobSpec& spec : command.jobs) {
    outcome.items.push_back(command.pending.none() ? EnqueueNext(outcome, command, queue, BatchId())
                                                   : AddPending(spec, command.pending, queue));
  }
  outcome.number = OutcomeNumber::OfPendingToken(command.pending.token);
  return Summed(std::move(outcome));
}

}  // namespace holdfast
