// The oracle's commands for whole queues, and their default retry policy.

#include <cstdint>
#include <string>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

bool IsInvalid(const RetryPolicy& retry) {
  return retry.multiplier_percent < 100 || retry.multiplier_percent > 1000 ||
         retry.backoff_min < LogDuration() || retry.backoff_max < LogDuration();
}

}  // namespace

Outcome Oracle::Do(const PauseQueueCommand& command) {
  if (!IsValidQueueName(command.queue) || command.duration < LogDuration()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  QueueRecord* queue = Queue(command.queue);
  if (queue == nullptr && command.existence == Existence::kRequire) {
    return Just(OutcomeCode::kQueueNotFound);
  }
  if (queue == nullptr) queue = QueueOrNew(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
  const bool resume = command.duration == LogDuration();
  if (resume) queue->held_until = LogTime();
  if (resume && GroupsOf(queue->id) != nullptr) GroupsOf(queue->id)->EndHolds();
  if (resume && command.ends_only_holds && IsPaused(*queue)) {
    Use("pause outlasts the holds");
    return Outcome();
  }
  if (level_ >= FeatureLevel(5)) {
    if (!IsPaused(*queue) || queue->paused_since == LogTime()) queue->paused_since = now_;
    queue->pause_reason = command.reason;
  }
  queue->pause = command.duration;
  queue->paused_until = resume ? LogTime() : now_ + command.duration;
  ++queue->total_pauses;
  return Outcome();
}

Outcome Oracle::Do(const PurgeQueueCommand& command) {
  const bool with_records = (command.states & 16) != 0;
  if (with_records && level_ < FeatureLevel(6)) return Just(OutcomeCode::kInvalidArgument);
  QueueRecord* queue = Queue(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kQueueNotFound);
  if (command.rejects_waiting &&
      (command.states >> static_cast<int>(JobState::kDelayed) & 1) != 0) {
    for (const Job& job : Range(queue->id, JobState::kDelayed)) {
      if (IsPending(job) || IsSuspended(job) || IsSetAside(job)) {
        return Just(OutcomeCode::kWarningRejected);
      }
    }
  }
  Outcome outcome;
  const bool cancels = command.awaits_leases && CancelWaits(queue->options, nullptr);
  // The cancels come first. That shows in the order of the outbox.
  const int reserved = static_cast<int>(JobState::kReserved);
  if (cancels && (command.states >> reserved & 1) != 0) {
    for (const Job& job : Range(queue->id, JobState::kReserved)) {
      if (job.is_cancelled) continue;
      if (!Cancel(Find(job.id))) Use("purge waits for a lease");
      outcome.number.AddJobs(1);
    }
  }
  for (int state = 0; state < kJobStates; ++state) {
    if ((command.states >> state & 1) == 0 || (cancels && state == reserved)) continue;
    for (const Job& job : Range(queue->id, static_cast<JobState>(state))) {
      if (job.state == JobState::kReserved) EndLease(job, Machine::EndedLease::Why::kPurged);
      NotePurgedMember(Find(job.id));
      Finish(job.id, Ending::kPurged);
      outcome.number.AddJobs(1);
    }
  }
  if (command.forgets_keys) queue->keys_from = JobId(next_sequence_ * shards_ + shard_.value());
  if (with_records) outcome.number.AddJobs(PurgeRecords(queue->name));
  return outcome;
}

Outcome Oracle::Do(const PutQueueOptionsCommand& command) {
  const QueueOptions& put = command.options;
  const uint32_t fields = command.fields;
  const LogDuration none;
  const bool bad_lease = (fields & kFieldDefaultLease) && put.default_lease <= none;
  const bool bad_retry = (fields & kFieldRetry) && IsInvalid(put.retry);
  const bool bad_ttl = (fields & kFieldTtl) && put.ttl < none;
  const bool bad_window =
      (fields & kFieldDedupWindow) &&
      (put.dedup_window <= none || put.dedup_window > LogDuration::Seconds(30 * 86'400));
  const bool bad_rate =
      ((fields & kFieldMaxRate) && !put.max_rate.valid()) ||
      ((fields & kFieldOf<&QueueOptions::group_max_rate>)&&!put.group_max_rate.valid());
  constexpr uint32_t kFieldDeadLetters = kFieldOf<&QueueOptions::dead_letter_queue>;
  const bool bad_target = (fields & kFieldDeadLetters) && !put.dead_letter_queue.empty() &&
                          !IsValidQueueName(put.dead_letter_queue);
  const bool bad_keep = (fields & kFieldOf<&QueueOptions::keep_finished>) != 0 &&
                        put.keep_finished > LogDuration::Seconds(90 * 86'400);
  const bool bad_labels = (fields & kFieldOf<&QueueOptions::labels>) != 0 && !put.labels.valid();
  if (!IsValidQueueName(command.queue) || bad_labels || bad_keep || bad_target || bad_lease ||
      bad_rate || bad_retry || bad_ttl || bad_window) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  const bool existed = Queue(command.queue) != nullptr;
  QueueRecord* queue = QueueOrNew(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
  QueueOptions& options = queue->options;
  const QueueOptions before = options;
  if (fields & kFieldDefaultLease) options.default_lease = put.default_lease;
  if (fields & kFieldRetry) options.retry = put.retry;
  if (fields & kFieldTtl) options.ttl = put.ttl;
  if (fields & kFieldOnExpiry) options.on_expiry = put.on_expiry;
  if (fields & kFieldMaxJobs) options.max_jobs = put.max_jobs;
  if (fields & kFieldMaxBytes) options.max_bytes = put.max_bytes;
  if (fields & kFieldMaxReserved) options.max_reserved = put.max_reserved;
  if (fields & kFieldDedupWindow) options.dedup_window = put.dedup_window;
  if (fields & kFieldMaxRate) PutRate(put.max_rate, queue);
  if (fields & kFieldAlertAge) options.alert_age = put.alert_age;
  ForEachOption(fields & kLaterOptionFields,
                [&](const auto& option) { *option.In(&options) = option.Of(put); });
  queue->has_options = true;
  if (existed && options != before && level_ >= FeatureLevel(6)) {
    queue->changed = queue->changed < now_ ? now_ : queue->changed + LogDuration::Micros(1);
  }
  return Outcome();
}

Outcome Oracle::Do(const DeleteQueueCommand& command) {
  PurgeQueueCommand purge;
  purge.queue = command.queue;
  const Outcome outcome = Do(purge);
  if (outcome.code != OutcomeCode::kOk) return outcome;
  PurgeRecords(std::string(command.queue));
  history_.records.erase(std::string(command.queue));
  const QueueId id = Queue(command.queue)->id;
  std::erase_if(dedups_, [id](const auto& entry) { return entry.first.first == id; });
  std::erase_if(schedules_, [&](const auto& entry) { return entry.first.queue == command.queue; });
  std::erase_if(travel_.batches,
                [&](const auto& entry) { return entry.second.queue == command.queue; });
  queues_.erase(queues_.find(command.queue));
  return outcome;
}

Outcome Oracle::Do(const PutDefaultRetryCommand& command) {
  if (IsInvalid(command.retry)) return Just(OutcomeCode::kInvalidArgument);
  default_retry_ = command.retry;
  return Outcome();
}

}  // namespace holdfast
