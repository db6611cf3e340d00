#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/collect.h"
#include "queue/group_invariants.h"
#include "queue/machine.h"
#include "queue/machine_parts.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/history.h"
#include "queue/model/pending.h"
#include "queue/model/state_hash.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

// (1) A job in memory is a hot member of exactly the sets that its record says, and its id is one
// that was drawn. (2) A job with an undrained change is in the list that says so.
void CheckJob(const JobNode& node, const MachineParts& machine) {
  const Job& job = node.job;
  CHECK(machine.globals.HasDrawn(job.id));
  const JobPlaces places = PlacesOf(job);
  const PagedSet* set = machine.tables.FindSet(StateSetOf(job));
  CHECK(set != nullptr);
  CHECK(set->tree().contains(places.state_key));
  CHECK(machine.tables.jobs.FindAt(places.state_key) == &node);
  const QueueState* queue = machine.tables.queues.Find(job.queue);
  if (queue != nullptr && places.expires != LogTime::Never()) {
    CHECK(queue->ttl->tree().contains(TtlPlaceOf(job)));
  }
  if (!places.holder.none()) {
    const PagedSet* held = machine.tables.holders.FindSet(places.holder);
    CHECK(held != nullptr);
    CHECK(held->tree().contains(SetKey{0, job.id.value()}));
  }
  if (job.flow.is_suspended != 0) {
    CHECK_EQ(job.state, JobState::kDelayed);
  } else {
    CHECK_EQ(job.state == JobState::kReserved || IsPending(job), job.current_lease > LogDuration());
  }
  CHECK_EQ(job.state == JobState::kBuried, job.buried_reason != BuriedReason::kNone);
  if (job.state != JobState::kReserved)
    CHECK(job.holder == Holder() && (job.charged == LogTime() || IsPending(job)));
  if (job.needs_target) CHECK(IsOutboxEntry(job));
  if (job.awaits_outbox) CHECK(IsBuried(job));
  if (job.is_cancelled && !MutantIs(Mutant::kCancelledJobComesBack)) {
    CHECK(job.state == JobState::kReserved &&
          (!HoldsKey(job) || IsChild(job) || IsNamedByKey(job) || KeepsKeyForCleanup(job)) &&
          !IsBatchMember(job));
  }
  if (job.tie != BatchTie::kPending) CHECK(IsInBatch(job));
  if (job.travel == Travel::kResult) CHECK(IsChild(job) && job.ending != Ending::kNone);
  if (IsHidden(job) && job.travel != Travel::kFollowUp)
    CHECK_EQ(EndsThroughLeader(job), job.travel == Travel::kEnding);
  if (job.last_try || job.has_arrived) CHECK_EQ(job.state, JobState::kReserved);
  machine.lifecycle.changes().CheckNode(node);
}

// (3) A queue's counts are those of its sets. (4) The hash and the number of urgent jobs in its
// record are the sums over its jobs, where all of them are in memory.
void CheckJobsOf(const QueueState& queue, const JobTable& jobs) {
  const QueueRecord& record = queue.record;
  size_t hot = 0;
  for (int state = 0; state < kJobStates; ++state) {
    const PagedSet* set = queue.FindSet(static_cast<SetKind>(state));
    CHECK_EQ(set == nullptr ? 0 : set->total(), record.counts[state]);
    if (set == nullptr) continue;
    set->CheckInvariants();
    hot += set->hot();
    uint64_t hash = 0;
    uint64_t urgent = 0;
    uint64_t letters = 0;
    uint64_t suspended = 0;
    uint64_t timed = 0;
    uint64_t set_aside = 0;
    uint64_t pending = 0;
    for (const SetKey& key : set->tree()) {
      const JobNode* node = jobs.FindAt(key);
      CHECK(node != nullptr);
      CHECK_EQ(node->job.state, static_cast<JobState>(state));
      CHECK_EQ(node->job.epoch, record.epochs[state]);
      CHECK_EQ(node->job.queue, record.id);
      hash += HashOf(node->job);
      if (node->job.priority < 1024) ++urgent;
      if (node->job.awaits_outbox) ++letters;
      if (IsSuspended(node->job)) ++suspended;
      if (HasWakeTime(node->job)) ++timed;
      if (IsSetAside(node->job)) ++set_aside;
      if (!IsPending(node->job)) continue;
      ++pending;
      CHECK_LE(record.flow->pending_check, PendingUntil(node->job));
    }
    if (!set->complete()) continue;
    CHECK_EQ(hash, record.hash_by_state[state]);
    if (state == static_cast<int>(JobState::kReady)) CHECK_EQ(urgent, record.urgent);
    if (state == static_cast<int>(JobState::kDelayed)) {
      CHECK_EQ(suspended, record.flow->suspended);
      CHECK_EQ(timed, record.flow->timed);
      CHECK_EQ(set_aside, record.flow->set_aside);
      CHECK_EQ(pending, record.flow->pending);
    }
    if (state == static_cast<int>(JobState::kBuried))
      CHECK_EQ(letters, record.flow->waiting_letters);
  }
  if (queue.groups != nullptr) hot += queue.groups->all.hot();
  CHECK_EQ(hot, size_t{queue.hot_jobs});
}

// (5) A queue's deadline is a lower bound. (6) It has an idle time iff it holds no job.
void CheckQueue(const QueueState& queue) {
  const QueueRecord& record = queue.record;
  CHECK_EQ(queue.ttl == nullptr ? 0 : queue.ttl->total(), record.ttl_count);
  CHECK_EQ(queue.dedup == nullptr ? 0 : queue.dedup->order().total(), record.dedup_count);
  for (const SetKind kind : kTimedSets) {
    const PagedSet* set = queue.FindSet(kind);
    if (set == nullptr) continue;
    set->CheckInvariants();
    if (const SetKey* first = set->First()) CHECK_LE(record.deadline.micros(), first->key);
  }
  CHECK_LE(record.deadline, NextLimitChange(record));
  CHECK_LE(record.flow->oversized_bytes, record.bytes);
  CHECK_EQ(queue.live_jobs() == 0, record.idle_since != LogTime());
}

// (7) A purged set has members, none of them alive.
void CheckPurged(const Tables& tables) {
  uint64_t jobs = 0;
  tables.purged.Visit([&](const SetRef& ref, const PagedSet& set) {
    CHECK_GT(set.total(), 0u);
    set.CheckInvariants();
    if (ref.kind == SetKind::kDedup || ref.kind == SetKind::kGroups) return true;
    jobs += set.total();
    for (const SetKey& key : set.tree()) {
      const JobNode* node = tables.jobs.FindAt(key);
      CHECK(node != nullptr);
      CHECK(tables.queues.FindOwner(node->job) == nullptr);
    }
    return true;
  });
  CHECK_EQ(jobs, tables.purged.jobs());
}

// (8) A job's unique key is in memory with it, and within its scope.
void CheckKeyOf(const Job& job, const Tables& tables, FeatureLevel level) {
  const QueueState* queue = tables.queues.Find(job.queue);
  if (queue == nullptr) return;
  const bool has_entry =
      queue->dedup != nullptr && queue->dedup->order().tree().contains(KeyPlaceOf(job.id));
  CHECK_EQ(HoldsKey(job), has_entry);
  const bool keeps_key =
      job.travel == Travel::kEnding
          ? IsChild(job) || KeepsKeyForCleanup(job)
          : IsBuried(job) && (IsChild(job) || IsNamedByKey(job) ||
                              (IsBuriedWithKey(job) &&
                               level >= (IsInWorkflow(job) ? kLevelOfKeptKeys : kLevelOfLiveKeys)));
  if (job.state == JobState::kBuried && !keeps_key) CHECK(!HoldsKey(job));
  if (level < kLevelOfExactReturns) CHECK(!HoldsKeyInReserve(job));
}

// (9) A queue that a hold or its rate blocks has a wake-up coming.
void CheckBucketOf(const QueueRecord& queue, LogTime now) {
  if (queue.options.max_rate.none()) CHECK(queue.bucket == RateBucket());
  if (RateRoom(queue, now) > 0 || MutantIs(Mutant::kNoWakeForToken)) return;
  CHECK(queue.held_until > now || queue.bucket.wake != LogTime());
}

// (10) Each schedule has a queue, which counts its bytes.
void CheckSchedulesOf(const MachineParts& machine) {
  for (const auto& [key, row] : machine.schedules.by_name()) {
    CHECK(machine.tables.queues.Find(key.queue) != nullptr);
    CHECK_LE(row.version, machine.globals.row().last_version);
  }
  CHECK_EQ(machine.schedules.by_time().size(), machine.schedules.by_name().size());
  uint64_t bytes = 0;
  machine.tables.queues.table().ForEach(
      [&](const QueueState& queue) { bytes += queue.record.schedule_bytes; });
  CHECK_EQ(bytes, machine.schedules.bytes());
}

// (11) Outbox entries are in lanes, which hold nothing else, and the outbox counts them.
void CheckOutboxOf(const MachineParts& machine) {
  const Tables& tables = machine.tables;
  Outbox::Load load;
  size_t busy = 0;
  tables.queues.table().ForEach([&](const QueueState& queue) {
    CHECK_EQ(queue.record.lane.empty(), !ParseLaneName(queue.record.name).has_value());
    if (queue.record.lane.empty()) return;
    CHECK_EQ(queue.live_jobs(), OutboxEntriesIn(queue.record));
    load.jobs += queue.live_jobs();
    load.bytes += queue.record.bytes;
    busy += queue.live_jobs() > 0 ? 1 : 0;
  });
  CHECK_EQ(load.jobs, machine.outbox.load().jobs);
  CHECK_EQ(load.bytes, machine.outbox.load().bytes);
  for (const auto& [shard, lanes] : machine.outbox.busy_lanes()) busy -= lanes.size();
  CHECK_EQ(busy, machine.outbox.ending_lanes().size() + machine.outbox.stopping_lanes().size());
  tables.jobs.ForEach([&](const JobNode& node) {
    const QueueState* queue = tables.queues.FindOwner(node.job);
    CHECK_EQ(IsOutboxEntry(node.job), queue != nullptr && !queue->record.lane.empty());
  });
}

// (12) A batch's set has its members, and it waits for no buried job. One that has ended waits for
// none at all.
void CheckBatchesOf(const Tables& tables) {
  size_t hot = 0;
  for (const auto* batches : {&tables.batches.running(), &tables.batches.finished()}) {
    for (const auto& [name, batch] : *batches) {
      const BatchRow& row = batch->row;
      batch->members.CheckInvariants();
      CHECK_EQ(batch->members.total(), row.members());
      const uint64_t awaited =
          row.counts.pending() + row.arriving + (row.cancel_requested ? row.failed_members : 0);
      CHECK_EQ(row.state >= BatchState::kEnded, row.state != BatchState::kOpen && awaited == 0);
      hot += batch->members.hot();
    }
  }
  tables.jobs.ForEach([&](const JobNode& node) {
    const BatchNode* batch = tables.FindBatchOf(node.job);
    if (batch == nullptr) {
      if (IsAwaitedByBatch(node.job)) CHECK(tables.queues.FindOwner(node.job) == nullptr);
      return;
    }
    if (IsAwaitedByBatch(node.job)) CHECK(node.job.state != JobState::kBuried);
    if (!IsBatchMember(node.job)) return;
    CHECK(batch->members.tree().contains(SetKey{0, node.job.id.value()}));
    --hot;
  });
  CHECK_EQ(hot, 0u);
}

// (13) Finished jobs are in histories, which hold nothing else, and each history has its queue.
void CheckHistoriesOf(const Tables& tables) {
  tables.queues.table().ForEach([&](const QueueState& queue) {
    if (!IsHistory(queue.record)) return;
    const QueueState* owner = tables.queues.Find(OwnerNameOf(queue.record));
    CHECK(owner != nullptr && owner->history == &queue);
    CHECK_EQ(queue.live_jobs(), TotalsOfHistory(queue.record).jobs);
    CHECK_LE(queue.live_jobs(), queue.record.ttl_count);
  });
  tables.jobs.ForEach([&](const JobNode& node) {
    const QueueState* queue = tables.queues.FindOwner(node.job);
    if (queue != nullptr) CHECK_EQ(IsFinished(node.job), IsHistory(queue->record));
  });
}

}  // namespace

void Machine::CheckInvariants() const {
  const Tables& tables = parts_->tables;
  tables.jobs.ForEach([&](const JobNode& node) {
    CheckJob(node, *parts_);
    CheckKeyOf(node.job, tables, level());
  });
  tables.queues.table().ForEach([&](const QueueState& queue) {
    CheckJobsOf(queue, tables.jobs);
    CheckQueue(queue);
    CHECK_LE(tables.pending.checks().Earliest(), queue.record.flow->pending_check);
    CheckBucketOf(queue.record, now());
  });
  CheckPurged(tables);
  CheckGroupInvariants(*parts_);
  CheckSchedulesOf(*parts_);
  CheckOutboxOf(*parts_);
  CheckBatchesOf(tables);
  CheckHistoriesOf(tables);
  tables.queues.CheckInvariants();
  tables.holders.CheckInvariants();
  parts_->windows.CheckInvariants();
}

}  // namespace holdfast
