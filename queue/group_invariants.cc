#include "queue/group_invariants.h"

#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/group_rules.h"
#include "queue/model/state_hash.h"

namespace holdfast {
namespace {

// (1) A live job's group is in memory, and has the job in its set.
void CheckGroupOfJob(const Job& job, const Tables& tables) {
  if (!HasGroup(job) || tables.queues.FindOwner(job) == nullptr) return;
  const GroupNode* node = tables.groups.Find(job.group);
  CHECK(node != nullptr && node->record.queue == job.queue);
  const SetKey key = PlacesOf(job).state_key;
  CHECK(node->hot(GroupSetKindOf(job.state)).contains(key));
  CHECK_EQ(node->hot(SetKind::kGroupRetries).contains(key), WaitsForRetry(job));
}

// (2) A group's sets have only its own live jobs, and no more than it counts. (3) Its bounds hold.
void CheckJobsOfGroup(const GroupNode& node, const GroupState& state, const QueueState& queue,
                      const Tables& tables) {
  for (int index = 0; index < kJobStates; ++index) {
    const auto job_state = static_cast<JobState>(index);
    const PagedSet::Tree& hot = node.hot(GroupSetKindOf(job_state));
    const PagedSet* of_queue = queue.FindSet(static_cast<SetKind>(index));
    CHECK_LE(hot.size(), state.jobs_in(job_state));
    if (of_queue == nullptr || of_queue->complete()) CHECK_EQ(hot.size(), state.jobs_in(job_state));
    for (const SetKey& key : hot) {
      CHECK(of_queue != nullptr && of_queue->tree().contains(key));
      CHECK_EQ(tables.jobs.FindAt(key)->job.group, node.record.id);
    }
  }
  node.buried.CheckInvariants();
  CHECK_EQ(node.buried.total(), state.jobs_in(JobState::kBuried));
  node.ready.CheckInvariants();
  CHECK_EQ(node.ready.total(), state.jobs_in(JobState::kReady));
  for (const SetKey& key : node.ready.tree())
    CHECK(state.first <= key && key.key <= state.last_key);
  CHECK_LE(state.run.size(), state.jobs_in(JobState::kReserved));
}

// (4) A group that has had its review and has ready jobs has a turn or a reason to wait. If only
// time can end that wait, or the group, it has a wake.
void CheckPlacesOfGroup(const GroupRecord& group, const QueueState& queue, LogTime now) {
  const GroupPlaces& places = group.places;
  const QueueGroups& sets = *queue.groups;
  const uint64_t id = group.id.value();
  CHECK(sets.all.tree().contains({places.review, id}));
  if (queue.IsAmongTurns(places)) CHECK(sets.turns.tree().contains(places.turn));
  const bool has_wake = places.wake != LogTime::Never();
  CHECK_EQ(sets.wakes.tree().contains({places.wake.micros(), id}), has_wake);
  if (places.review != queue.record.groups->review) return;
  const bool has_ready = group.state.jobs_in(JobState::kReady) > 0;
  CHECK_EQ(places.has_turn(), has_ready && group.wait == GroupWait::kNone);
  CHECK_EQ(places.has_turn(), group.offered > 0);
  if (MutantIs(Mutant::kNoWakeForGroup) || MutantIs(Mutant::kGroupsNotReviewed)) return;
  if (places.has_turn()) {
    CHECK_EQ(places.turn.id, RankOfTurn(places.turn.id, group.state, queue.record.options));
  }
  if (group.wait == GroupWait::kHold || group.wait == GroupWait::kRate) {
    CHECK(has_wake);
  } else if (has_ready) {
    CHECK(group.wait == WaitOf(group.state, queue.record.options, now));
  } else {
    CHECK_EQ(has_wake, group.state.counts == GroupState().counts && group.state.overrides.empty());
  }
}

// (5) The totals are those of the sets, and the sums over the groups where all are in memory.
// (6) A review that is not finished is due. (7) Only groups with overrides have memory for them.
void CheckGroupsOf(const QueueState& queue, const MachineParts& machine) {
  CHECK_EQ(queue.groups == nullptr, queue.record.groups.empty());
  if (queue.groups == nullptr) return;
  const QueueGroups& sets = *queue.groups;
  const GroupTotals& totals = *queue.record.groups;
  for (const PagedSet* set : {&sets.all, &sets.turns}) set->CheckInvariants();
  CHECK(totals.groups > 0 && totals.groups == sets.all.total());
  CHECK(totals.turns == sets.turns.total() && totals.wakes == sets.wakes.total());
  CHECK(sets.by_name.size() == sets.all.hot() && sets.by_turn.size() == sets.turns.hot());
  if (totals.unreviewed > 0) CHECK_LE(queue.record.deadline, machine.now());
  GroupTotals sums;
  for (const auto& [name, node] : sets.by_name) {
    const GroupRecord& group = node->record;
    const GroupState state = CurrentStateOf(group, totals);
    CHECK(name == group.name && node->listed == group.places && node->hash == HashOf(group));
    CheckJobsOfGroup(*node, state, queue, machine.tables);
    CheckPlacesOfGroup(group, queue, machine.now());
    CHECK_EQ(state.overrides.empty(), state.overrides->fields() == 0);
    CountOverrides(state, 1, &sums.overridden);
    sums.hash += node->hash;
    sums.unreviewed += group.places.review < totals.review ? 1 : 0;
    if (state.jobs_in(JobState::kReady) == 0) continue;
    sums.ready += state.jobs_in(JobState::kReady);
    sums.offered += group.offered;
    if (group.wait != GroupWait::kNone) ++sums.waiting[static_cast<size_t>(group.wait)];
  }
  if (!sets.all.complete()) return;
  CHECK(sums.hash == totals.hash && sums.unreviewed == totals.unreviewed);
  CHECK(sums.ready == totals.ready && sums.offered == totals.offered);
  CHECK(sums.waiting == totals.waiting && sums.overridden == totals.overridden);
}

}  // namespace

void CheckGroupInvariants(const MachineParts& machine) {
  const Tables& tables = machine.tables;
  tables.jobs.ForEach([&](const JobNode& node) { CheckGroupOfJob(node.job, tables); });
  tables.queues.table().ForEach([&](const QueueState& queue) { CheckGroupsOf(queue, machine); });
  size_t unflushed = 0;
  tables.groups.ForEach([&](const GroupNode& node) {
    const GroupRecord& group = node.record;
    const PagedSet* all = tables.FindSet({.kind = SetKind::kGroups, .queue = group.queue});
    CHECK(all != nullptr && all->tree().contains({group.places.review, group.id.value()}));
    unflushed += node.unflushed ? 1 : 0;
  });
  CHECK_EQ(unflushed, tables.groups.unflushed());
}

}  // namespace holdfast
