#include "queue/tables/queues.h"

#include <memory>
#include <utility>

#include "base/check.h"
#include "queue/model/history.h"
#include "queue/model/state_hash.h"
#include "queue/tables/outbox.h"

namespace holdfast {

QueueState* Queues::Create(QueueId id, std::string_view name, LogTime now) {
  QueueRecord record;
  record.id = id;
  record.name = std::string(name);
  record.created = now;
  if (name.starts_with(kLaneMark)) record.lane.Mutable();
  QueueState* queue = table_.Insert(record);
  MarkChanged(queue);
  return queue;
}

QueueState* Queues::Restore(const QueueRecord& record) {
  QueueState* queue = table_.Insert(record);
  totals_.urgent += record.urgent;
  pooled_label_bytes_ += PooledBytesOf(record.options.labels);
  if (record.push != nullptr) push_queues_.insert(record.id);
  if (record.flow->waiting_letters > 0) letter_queues_.insert(record.id);
  if (IsHistory(record)) totals_.finished += TotalsOfHistory(record).jobs;
  for (int state = 0; state < kJobStates; ++state) {
    totals_.by_state[state] += record.counts[state];
    if (record.counts[state] == 0) continue;
    queue->Set(static_cast<SetKind>(state)) = PagedSet::Cold(record.counts[state]);
  }
  if (record.ttl_count > 0) queue->Set(SetKind::kTtl) = PagedSet::Cold(record.ttl_count);
  if (record.dedup_count > 0) {
    queue->dedup = std::make_unique<DedupTable>(DedupTable::Cold(record.dedup_count));
  }
  if (!record.groups.empty()) {
    queue->groups = std::make_unique<QueueGroups>(QueueGroups::Cold(*record.groups));
  }
  deadlines_.Move(record.id, LogTime::Never(), record.deadline);
  queue->record_hash = HashOf(record);
  drained_hash_ += queue->record_hash;
  return queue;
}

void Queues::Remove(QueueState* queue) {
  CHECK_EQ(queue->live_jobs(), 0u);
  CHECK_EQ(queue->record.dedup_count, 0u);
  CHECK_EQ(queue->hot_jobs, 0u);
  MarkChanged(queue);
  drained_hash_ -= queue->record_hash;
  deadlines_.Move(queue->record.id, queue->record.deadline, LogTime::Never());
  pooled_label_bytes_ -= PooledBytesOf(queue->record.options.labels);
  own_times_.erase(queue->record.id);
  if (queue->record.push != nullptr) SetPush(queue, nullptr);
  table_.Remove(queue);
}

void Queues::SetOptions(QueueState* queue, const QueueOptions& options) {
  pooled_label_bytes_ -= PooledBytesOf(queue->record.options.labels);
  pooled_label_bytes_ += PooledBytesOf(options.labels);
  queue->record.options = options;
}

void Queues::SetPush(QueueState* queue, SharedPushRow push) {
  MarkChanged(queue);
  ++push_changes_;
  if (push == nullptr) {
    push_queues_.erase(queue->record.id);
  } else {
    push_queues_.insert(queue->record.id);
  }
  queue->record.push = std::move(push);
}

void Queues::SetWaitingLetters(QueueState* queue, uint64_t letters) {
  if (letters == queue->record.flow->waiting_letters) return;
  queue->record.flow.Mutable().waiting_letters = letters;
  if (letters == 0) {
    letter_queues_.erase(queue->record.id);
  } else {
    letter_queues_.insert(queue->record.id);
  }
}

void Queues::AssignTimes(QueueState* queue) {
  queue->times = &other_times_;
  if (own_times_.size() >= kTimedQueuesMax) return;
  queue->times = (own_times_[queue->record.id] = std::make_unique<JobTimes>()).get();
}

void Queues::SetDeadline(QueueState* queue, LogTime deadline) {
  MarkChanged(queue);
  deadlines_.Move(queue->record.id, queue->record.deadline, deadline);
  queue->record.deadline = deadline;
}

void Queues::NoteIdle(QueueState* queue, LogTime now, LogDuration linger) {
  if (queue->live_jobs() > 0) return;
  MarkChanged(queue);
  if (queue->record.idle_since == LogTime()) queue->record.idle_since = now;
  if (queue->unused()) LowerDeadline(queue, queue->record.idle_since + linger);
}

void Queues::UncountAll(QueueState* queue, JobState state) {
  const int index = static_cast<int>(state);
  QueueRecord& record = queue->record;
  if (IsHistory(record)) totals_.finished -= record.counts[index];
  totals_.by_state[index] -= std::exchange(record.counts[index], 0);
  record.hash_by_state[index] = 0;
  if (state == JobState::kReady) totals_.urgent -= std::exchange(record.urgent, 0);
  if (state == JobState::kBuried) SetWaitingLetters(queue, 0);
  if (state == JobState::kDelayed && HasFlow(record)) {
    QueueFlow& flow = record.flow.Mutable();
    flow.suspended = flow.timed = flow.set_aside = 0;
  }
}

std::vector<std::string> Queues::TakeWakeups() {
  std::vector<std::string> names;
  for (const QueueId id : wakeups_) {
    QueueState* queue = Find(id);
    if (queue == nullptr) continue;
    queue->wakeup = false;
    if (queue->jobs_in(JobState::kReady) > 0 || queue->record.flow->set_aside > 0) {
      names.push_back(queue->record.name);
    }
  }
  wakeups_.clear();
  return names;
}

void Queues::DrainChanges(ChangeSink* sink) {
  for (const QueueId id : changed_) {
    QueueState* queue = Find(id);
    if (queue == nullptr) {
      sink->QueueChanged(id, nullptr);
      continue;
    }
    queue->changed = false;
    drained_hash_ -= queue->record_hash;
    queue->record_hash = HashOf(queue->record);
    drained_hash_ += queue->record_hash;
    sink->QueueChanged(id, &queue->record);
  }
  changed_.clear();
}

uint64_t Queues::Hash() const {
  uint64_t hash = drained_hash_;
  for (const QueueId id : changed_) {
    const QueueState* queue = Find(id);
    if (queue != nullptr) hash += HashOf(queue->record) - queue->record_hash;
  }
  return hash;
}

void Queues::CheckInvariants() const {
  uint64_t jobs[kJobStates] = {};
  size_t with_deadline = 0;
  uint64_t hash = 0;
  uint64_t urgent = 0;
  uint64_t finished = 0;
  table_.ForEach([&](const QueueState& queue) {
    urgent += queue.record.urgent;
    CHECK_EQ(queue.record.push != nullptr, push_queues_.contains(queue.record.id));
    CHECK_EQ(queue.record.flow->waiting_letters > 0, letter_queues_.contains(queue.record.id));
    if (IsHistory(queue.record)) finished += queue.live_jobs();
    for (int state = 0; state < kJobStates; ++state) jobs[state] += queue.record.counts[state];
    with_deadline += queue.record.deadline != LogTime::Never() ? 1 : 0;
    hash += queue.record_hash;
    if (!queue.changed) CHECK_EQ(queue.record_hash, HashOf(queue.record));
  });
  for (int state = 0; state < kJobStates; ++state) CHECK_EQ(jobs[state], totals_.by_state[state]);
  CHECK_EQ(urgent, totals_.urgent);
  CHECK_EQ(finished, totals_.finished);
  CHECK_EQ(with_deadline, deadlines_.size());
  CHECK_EQ(hash, drained_hash_);
}

}  // namespace holdfast
