#include "queue/commands/job_groups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/group_rules.h"
#include "queue/model/state_hash.h"

namespace holdfast {

GroupId JobGroups::FindOrCreate(QueueState* queue, std::string_view name, JobId job) {
  if (queue->groups == nullptr) queue->groups = std::make_unique<QueueGroups>();
  if (const GroupNode* found = queue->groups->Find(name)) return found->record.id;
  tables_->queues.MarkChanged(queue);
  GroupTotals& totals = queue->record.groups.Mutable();
  const GroupId id(job.value());
  GroupNode* node = tables_->groups.Create({.id = id,
                                            .queue = queue->record.id,
                                            .name = std::string(name),
                                            .places = {.review = totals.review}});
  ++totals.groups;
  queue->groups->all.Add({totals.review, id.value()});
  queue->groups->by_name.emplace(node->record.name, node);
  windows_->Keep(queue);
  return id;
}

GroupNode* JobGroups::BeginChange(QueueState* queue, GroupId group) {
  GroupNode* node = tables_->groups.Find(group);
  CHECK(node != nullptr);
  tables_->groups.Changing(node);
  BeginGroupChange(&queue->record.groups.Mutable(), &node->record);
  return node;
}

void JobGroups::Enter(QueueState* queue, const Job& job) {
  GroupTotals& totals = queue->record.groups.Mutable();
  const bool is_ready = job.state == JobState::kReady;
  if (!HasGroup(job)) {
    const bool is_only = queue->jobs_in(JobState::kReady) == totals.ready + 1;
    if (is_ready && is_only) totals.plain_turn = ++totals.last_turn;
    return;
  }
  GroupNode* node = BeginChange(queue, job.group);
  AddToGroup(job, queue->record.options, &node->record.state);
  if (is_ready) {
    node->ready.Add(ReadyKeyOf(job));
    CountReadyJob(node->record.state, 1, &totals);
  } else {
    node->AddOther(job);
  }
  Place(queue, job.group);
}

void JobGroups::Leave(QueueState* queue, const Job& job) {
  if (!HasGroup(job)) return;
  GroupNode* node = BeginChange(queue, job.group);
  const bool keeps_count = job.state == JobState::kReserved && job.due <= globals_->now() &&
                           MutantIs(Mutant::kExpiredLeaseKeepsGroup);
  if (!keeps_count) RemoveFromGroup(job, &node->record.state);
  if (job.state != JobState::kReady) return node->RemoveOther(job);
  node->ready.Remove(ReadyKeyOf(job));
  CountReadyJob(node->record.state, -1, &queue->record.groups.Mutable());
}

bool JobGroups::HandOut(QueueState* queue, const Job& job) {
  GroupTotals& totals = queue->record.groups.Mutable();
  if (!HasGroup(job)) {
    totals.plain_turn = ++totals.last_turn;
    return false;
  }
  GroupRecord& group = BeginChange(queue, job.group)->record;
  if (group.places.has_turn() && !MutantIs(Mutant::kTurnNotRenewed)) {
    group.places.turn.id = ++totals.last_turn;
  }
  return TakeGroupToken(queue->record.options, globals_->now(), &group.state);
}

GroupState& JobGroups::Change(QueueState* queue, GroupId group) {
  return BeginChange(queue, group)->record.state;
}

void JobGroups::Hold(QueueState* queue, GroupId group, LogTime until) {
  LogTime& own = Change(queue, group).held_until;
  own = std::max(own, until);
  LogTime& longest = queue->record.groups.Mutable().held_until;
  longest = std::max(longest, until);
}

void JobGroups::Place(QueueState* queue, GroupId group) {
  GroupNode* node = BeginChange(queue, group);
  const bool sleeps =
      MutantIs(Mutant::kResumedGroupSleeps) && node->record.wait == GroupWait::kPaused;
  const uint64_t offered = node->record.offered;
  const bool stays = PlaceGroup(globals_->now(), &queue->record, &node->record);
  MoveInSets(queue, node);
  GroupTotals& totals = queue->record.groups.Mutable();
  totals.hash -= node->hash;
  if (!stays) return Remove(queue, node);
  node->hash = HashOf(node->record);
  totals.hash += node->hash;
  tables_->queues.LowerDeadline(queue, node->record.places.wake);
  if (node->record.offered > offered && !sleeps) tables_->queues.Wake(queue);
}

void JobGroups::Override(QueueState* queue, GroupId group, const GroupOverrides& overrides) {
  GroupState& state = Change(queue, group);
  OverrideTotals& totals = queue->record.groups.Mutable().overridden;
  CountOverrides(state, -1, &totals);
  state.overrides.Mutable() = overrides;
  if (overrides.fields() == 0) state.overrides.Clear();
  CountOverrides(state, 1, &totals);
  Place(queue, group);
}

void JobGroups::MoveInSets(QueueState* queue, GroupNode* node) {
  QueueGroups& sets = *queue->groups;
  const uint64_t id = node->record.id.value();
  const GroupPlaces& now = node->record.places;
  const GroupPlaces before = std::exchange(node->listed, now);
  if (before.review != now.review) {
    sets.all.Remove({before.review, id});
    sets.all.Add({now.review, id});
    if (queue->record.groups->unreviewed > 0) {
      windows_->RefillIfShort(*queue, SetKind::kGroups, &sets.all);
    }
  }
  if (before.turn != now.turn) {
    if (queue->IsAmongTurns(before)) {
      sets.turns.Remove(before.turn);
      sets.by_turn.erase(before.turn.id);
    }
    if (now.has_turn()) {
      sets.turns.Add(now.turn);
      sets.by_turn.emplace(now.turn.id, node);
    }
    windows_->RefillIfShort(*queue, SetKind::kTurns, &sets.turns);
  }
  if (before.wake != now.wake) {
    if (before.wake != LogTime::Never()) sets.wakes.Remove({before.wake.micros(), id});
    if (now.wake != LogTime::Never()) sets.wakes.Add({now.wake.micros(), id});
    windows_->RefillIfShort(*queue, SetKind::kGroupWakes, &sets.wakes);
  }
}

void JobGroups::Remove(QueueState* queue, GroupNode* node) {
  CHECK(!node->has_hot_jobs());
  queue->groups->all.Remove({node->listed.review, node->record.id.value()});
  queue->groups->by_name.erase(node->record.name);
  tables_->groups.Remove(node);
  windows_->Release(queue, 1);
  if (--queue->record.groups.Mutable().groups > 0) return;
  queue->record.groups.Clear();
  queue->groups = nullptr;
}

GroupTotals& JobGroups::Review(QueueState* queue) {
  GroupTotals& totals = queue->record.groups.Mutable();
  BeginReview(&totals);
  tables_->queues.LowerDeadline(queue, globals_->now());
  return totals;
}

void JobGroups::OptionsChanged(QueueState* queue) {
  if (!MutantIs(Mutant::kGroupsNotReviewed)) Review(queue);
}

void JobGroups::EndHolds(QueueState* queue) {
  if (queue->record.groups->held_until <= globals_->now()) return;
  GroupTotals& totals = Review(queue);
  totals.resumed = totals.review;
  totals.held_until = LogTime();
}

void JobGroups::Purged(QueueState* queue, JobState state) {
  GroupTotals& totals = Review(queue);
  totals.purged[static_cast<size_t>(state)] = totals.review;
  for (const auto& [name, node] : queue->groups->by_name) {
    if (state == JobState::kReady || state == JobState::kBuried) {
      (state == JobState::kReady ? node->ready : node->buried) = PagedSet();
      continue;
    }
    node->others[GroupNode::IndexOf(GroupSetKindOf(state))].clear();
    if (state == JobState::kDelayed) {
      node->others[GroupNode::IndexOf(SetKind::kGroupRetries)].clear();
    }
  }
  if (state != JobState::kReady) return;
  totals.ready = totals.turns = totals.offered = totals.overridden.paused_jobs = 0;
  totals.waiting = {};
  queue->groups->turns = PagedSet();
  queue->groups->by_turn.clear();
}

void JobGroups::EndAll(QueueState* queue) {
  windows_->Release(queue, queue->groups->all.hot());
  tables_->purged.AddGroups(queue->ref(SetKind::kGroups), std::move(queue->groups->all));
  queue->record.groups.Clear();
  queue->groups = nullptr;
}

void JobGroups::RemovePurged(const SetRef& ref, SetKey place) {
  tables_->purged.RemoveGroup(ref, place);
  tables_->groups.Remove(tables_->groups.Find(GroupId(place.id)));
}

}  // namespace holdfast
