// The queues of one shard: their records, and what follows when one changes.
//
// Keeps, beside the queues themselves, their deadlines in order, the totals over all queues, the
// sum of their hashes, and the lists of queues that have changed or can wake a waiting reserve.
//
// A queue's record is changed only after MarkChanged().
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_QUEUES_H_
#define HOLDFAST_QUEUE_TABLES_QUEUES_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/job.h"
#include "queue/model/job_times.h"
#include "queue/model/state_hash.h"
#include "queue/tables/deadlines.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/queue_table.h"

namespace holdfast {

class Queues {
 public:
  // Of the jobs of all queues.
  struct Totals {
    uint64_t by_state[kJobStates] = {};
    uint64_t urgent = 0;
    uint64_t finished = 0;  // the buried jobs that are in histories
  };

  const QueueTable& table() const { return table_; }
  const Deadlines& deadlines() const { return deadlines_; }
  QueueState* Find(std::string_view name) const { return table_.Find(name); }
  QueueState* Find(QueueId id) const { return table_.Find(id); }
  // The queue of a live job; nullptr if a purge or the queue's deletion has ended the job.
  QueueState* FindOwner(const Job& job) const {
    QueueState* queue = table_.Find(job.queue);
    if (queue == nullptr) return nullptr;
    return queue->record.epochs[static_cast<int>(job.state)] == job.epoch ? queue : nullptr;
  }

  QueueState* Create(QueueId id, std::string_view name, LogTime now);
  // From a durable record. The queue's sets are all cold.
  QueueState* Restore(const QueueRecord& record);
  // REQUIRES: the queue holds no live job, no group, no dedup key and no history.
  void Remove(QueueState* queue);

  void MarkChanged(QueueState* queue) {
    queue->referenced = true;
    if (queue->changed) return;
    queue->changed = true;
    changed_.push_back(queue->record.id);
  }
  // Brings the queue's deadline forward to `deadline`, if that is earlier.
  void LowerDeadline(QueueState* queue, LogTime deadline) {
    if (deadline < queue->record.deadline) SetDeadline(queue, deadline);
  }
  void SetDeadline(QueueState* queue, LogTime deadline);
  // If the queue has no jobs: it is idle from now on, and goes after `linger` if it is unused.
  void NoteIdle(QueueState* queue, LogTime now, LogDuration linger);

  // REQUIRES: MarkChanged(queue).
  void SetOptions(QueueState* queue, const QueueOptions& options);
  // The sum of PooledBytesOf all labels.
  size_t pooled_label_bytes() const { return pooled_label_bytes_; }

  // nullptr: the queue no longer pushes.
  void SetPush(QueueState* queue, SharedPushRow push);
  const absl::btree_set<QueueId>& push_queues() const { return push_queues_; }
  const uint64_t& push_changes() const { return push_changes_; }

  // Sets QueueFlow::waiting_letters. REQUIRES: MarkChanged(queue).
  void SetWaitingLetters(QueueState* queue, uint64_t letters);
  // The queues that have any.
  const absl::btree_set<QueueId>& letter_queues() const { return letter_queues_; }

  // A job enters or leaves its state: counts and hashes. REQUIRES: MarkChanged(queue).
  void Count(QueueState* queue, const Job& job) {
    const int state = static_cast<int>(job.state);
    QueueRecord& record = queue->record;
    ++record.counts[state];
    ++totals_.by_state[state];
    record.hash_by_state[state] += HashOf(job);
    if (!IsUrgent(job)) return;
    ++record.urgent;
    ++totals_.urgent;
  }
  void Uncount(QueueState* queue, const Job& job) {
    const int state = static_cast<int>(job.state);
    QueueRecord& record = queue->record;
    --record.counts[state];
    --totals_.by_state[state];
    record.hash_by_state[state] -= HashOf(job);
    if (!IsUrgent(job)) return;
    --record.urgent;
    --totals_.urgent;
  }
  // All jobs of a state end at once.
  void UncountAll(QueueState* queue, JobState state);
  const Totals& totals() const { return totals_; }
  void CountFinished(int64_t change) { totals_.finished += change; }

  JobTimes& TimesOf(QueueState* queue) {
    if (queue->times == nullptr) AssignTimes(queue);
    return *queue->times;
  }
  // nullptr: the queue has none.
  const JobTimes* FindTimes(const QueueState& queue) const {
    return queue.times == &other_times_ ? nullptr : queue.times;
  }

  // A job of the queue may have become available to a waiting reserve.
  void Wake(QueueState* queue) {
    if (queue->wakeup) return;
    queue->wakeup = true;
    wakeups_.push_back(queue->record.id);
  }
  // The names of the woken queues with jobs that are ready or set aside, each once.
  std::vector<std::string> TakeWakeups();

  // Reports each queue that has changed since the last call.
  void DrainChanges(ChangeSink* sink);
  // The sum of the records' hashes.
  uint64_t Hash() const;
  // CHECKs that the totals, the deadlines and the hash are those of the records.
  void CheckInvariants() const;

 private:
  static constexpr uint32_t kUrgentBelow = 1024;

  static bool IsUrgent(const Job& job) {
    return job.state == JobState::kReady && job.priority < kUrgentBelow;
  }

  void AssignTimes(QueueState* queue);

  QueueTable table_;
  Deadlines deadlines_;
  Totals totals_;
  absl::flat_hash_map<QueueId, std::unique_ptr<JobTimes>> own_times_;
  JobTimes other_times_;  // never read; it saves the others a test for each job
  absl::btree_set<QueueId> push_queues_;
  absl::btree_set<QueueId> letter_queues_;
  size_t pooled_label_bytes_ = 0;
  uint64_t push_changes_ = 0;
  std::vector<QueueId> changed_;
  std::vector<QueueId> wakeups_;
  uint64_t drained_hash_ = 0;  // the sum of record_hash
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_QUEUES_H_
