// The oracle's guards and whole enqueues (queue/commands/admission.h).

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

bool WouldExpireFirst(const JobSpec& spec, const QueueRecord& queue) {
  const LogDuration none;
  const bool is_debounced =
      spec.max_delay > none && !spec.dedup_key.empty() && spec.on_repeat == OnRepeat::kReplace;
  const LogDuration delay = is_debounced ? std::min(spec.delay, spec.max_delay) : spec.delay;
  const LogDuration ttl = spec.ttl == none ? queue.options.ttl : spec.ttl;
  return !spec.buried && ttl != none && delay != none && delay >= ttl;
}

bool IsLackOfRoom(OutcomeCode code) {
  return code == OutcomeCode::kQueueFullJobs || code == OutcomeCode::kQueueFullBytes ||
         code == OutcomeCode::kGroupFull;
}

}  // namespace

std::optional<ItemOutcome> Oracle::GuardNewJob(const JobSpec& spec, const QueueRecord& queue,
                                               Rejections guards) {
  if (guards.Guards(WarningCause::kDelayBeyondTtl) && WouldExpireFirst(spec, queue)) {
    Use("guard stops a delay beyond the ttl");
    return GuardedItem(WarningCause::kDelayBeyondTtl);
  }
  if (guards.Guards(WarningCause::kFifoJobWithoutGroup) && spec.group.empty() &&
      queue.name.ends_with(".fifo") && IsOrdered(queue.options)) {
    Use("guard stops a job without a group");
    return GuardedItem(WarningCause::kFifoJobWithoutGroup);
  }
  return std::nullopt;
}

bool Oracle::NeverFit(JobId first, const QueueRecord& queue) const {
  const auto exceeds = [](uint64_t amount, uint64_t limit) { return limit != 0 && amount > limit; };
  uint64_t jobs = 0;
  uint64_t bytes = 0;
  std::map<GroupId, uint64_t> by_group;
  for (const auto& [id, job] : jobs_) {
    if (id < first || job.queue != queue.id) continue;
    ++jobs;
    bytes += job.payload_size_bytes;
    if (!HasGroup(job)) continue;
    const GroupOverrides own = FindGroups(queue.id)->OverridesOf(job.group);
    if (exceeds(++by_group[job.group], own.max_jobs.value_or(queue.options.group_max_jobs))) {
      return true;
    }
  }
  return exceeds(jobs, queue.options.max_jobs) || exceeds(bytes, queue.options.max_bytes);
}

// Tries the command on a copy of the whole oracle.
std::optional<Outcome> Oracle::RefuseWhole(const EnqueueCommand& command, bool is_strict) {
  if (!guards_.is_whole || is_trial_) return std::nullopt;
  const QueueRecord* const queue = Queue(command.queue);
  for (const JobSpec& spec : command.jobs) {
    if (queue == nullptr || !command.pending.none() || !IsWellFormed(spec)) continue;
    const JobSpec judged = spec.restore_key.empty() ? spec : ByRestoreKey(spec);
    CollectPurgedOwner(judged, queue->id, is_strict);
    FindKeyHolder(judged, *queue, is_strict);
  }
  Oracle trial = *this;
  trial.is_trial_ = true;
  trial.settings_.queues_max = UINT64_MAX;
  const Outcome tried = trial.Do(command);
  for (const ItemOutcome& item : tried.items) {
    if (item.code == OutcomeCode::kOk || IsLackOfRoom(item.code)) continue;
    Outcome refusal = Just(item.code);
    if (item.code == OutcomeCode::kWarningRejected) {
      Use("guard stops a whole enqueue");
      refusal.number = OutcomeNumber::OfCause(GuardOfItem(item));
    }
    return refusal;
  }
  const auto full = std::ranges::find_if(tried.items, IsLackOfRoom, &ItemOutcome::code);
  if (full == tried.items.end()) return std::nullopt;
  const JobId first(next_sequence_ * shards_ + shard_.value());
  if (trial.NeverFit(first, *trial.Queue(command.queue))) {
    Use("whole enqueue never fits");
    return Just(OutcomeCode::kNeverFits);
  }
  Use("whole enqueue has no room");
  Outcome refusal = Just(full->code);
  if (full->code == OutcomeCode::kGroupFull) {
    const auto place = static_cast<size_t>(full - tried.items.begin());
    refusal.number = OutcomeNumber::OfFullGroup(place, LimitOfFullGroup(*full));
  }
  return refusal;
}

// It has no key, because it must not replace or stop a job that can run.
ItemOutcome Oracle::EnqueueBuried(JobSpec spec, const FailureText& why, QueueRecord* queue,
                                  const Entry& entry) {
  spec.buried = true;
  spec.dedup_key = {};
  const ItemOutcome item = EnqueueOne(spec, queue, entry);
  if (item.code != OutcomeCode::kOk) return item;
  ++queue->total_buried;
  Record(*Find(item.job), FailureCause::kBuried, why);
  return item;
}

std::optional<FailureText> Oracle::RepeatsCancelled(const JobSpec& spec, const QueueRecord& queue,
                                                    bool is_strict) {
  CollectPurgedOwner(spec, queue.id, is_strict);
  if (!FindKeyHolder(spec, queue, is_strict).was_cancelled) return std::nullopt;
  if (spec.dedup_scope == DedupScope::kWindow) return std::nullopt;
  Use("duplicate of a cancelled job is buried");
  return FailureText{"DuplicateOfCancelledJob",
                     "a job with this dedup key was removed after its start; kick this job if that "
                     "work was not done"};
}

ItemOutcome Oracle::EnqueueUnguarded(const JobSpec& spec, QueueRecord* queue, const Entry& entry) {
  const bool is_retry = entry.arrival != nullptr && entry.arrival->is_retry;
  if (level_ < FeatureLevel(10) || entry.kin.depth != 0 || !IsWellFormed(spec)) {
    return EnqueueOne(spec, queue, entry);
  }
  const bool is_expired_row = in_series_ && spec.ttl.micros() == 1000;
  if (is_retry || is_expired_row || !WouldExpireFirst(spec, *queue)) {
    const auto why =
        entry.is_tick ? std::nullopt : RepeatsCancelled(spec, *queue, IsStrict(entry.batch));
    return why.has_value() ? EnqueueBuried(spec, *why, queue, entry)
                           : EnqueueOne(spec, queue, entry);
  }
  Use("job that would expire first arrives buried");
  const FailureText why = {
      "DelayBeyondTtl",
      "the job would have expired before it was due, because its ttl includes its delay"};
  return EnqueueBuried(spec, why, queue, entry);
}

}  // namespace holdfast
