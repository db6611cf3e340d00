#include "queue/paging/group_windows.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/group_rules.h"
#include "queue/model/state_hash.h"
#include "queue/tables/paged_set.h"

namespace holdfast {
namespace {

struct GroupMembership {
  PagedSet* set = nullptr;
  SetKey key;
};

// The sets that a group is in. Of a deleted queue, only the purged one. Empty if even that is gone.
absl::InlinedVector<GroupMembership, 3> MembershipsOf(const GroupRecord& group, Tables* tables) {
  absl::InlinedVector<GroupMembership, 3> sets;
  const GroupPlaces& places = group.places;
  PagedSet* all = tables->FindSet({.kind = SetKind::kGroups, .queue = group.queue});
  if (all == nullptr) return sets;
  sets.push_back({all, {places.review, group.id.value()}});
  QueueState* queue = tables->queues.Find(group.queue);
  if (queue == nullptr) return sets;
  if (queue->IsAmongTurns(places)) sets.push_back({&queue->groups->turns, places.turn});
  if (places.wake != LogTime::Never()) {
    sets.push_back({&queue->groups->wakes, {places.wake.micros(), group.id.value()}});
  }
  return sets;
}

}  // namespace

void GroupWindows::LoadGroup(GroupRecord record) {
  GroupTable& table = tables_->groups;
  if (table.Find(record.id) != nullptr || table.WasRemoved(record.id)) return;
  const auto sets = MembershipsOf(record, tables_);
  if (sets.empty() || sets.front().set->complete()) return;
  for (const auto& [set, key] : sets) set->Load(key);
  GroupNode* node = table.Load(std::move(record));
  GroupRecord& group = node->record;
  loaded_.push_back(group.id);
  QueueState* queue = tables_->queues.Find(group.queue);
  if (queue == nullptr) return;
  node->hash = HashOf(group);
  const GroupState state = CurrentStateOf(group, *queue->record.groups);
  node->ready = PagedSet::Cold(state.jobs_in(JobState::kReady));
  node->buried = PagedSet::Cold(state.jobs_in(JobState::kBuried));
  if (MutantIs(Mutant::kColdGroupForgetsLeases)) {
    group.state.counts[static_cast<size_t>(JobState::kReserved)] = 0;
  }
  if (MutantIs(Mutant::kColdGroupForgetsOverrides)) group.state.overrides.Clear();
  queue->groups->by_name.emplace(group.name, node);
  if (queue->IsAmongTurns(group.places)) queue->groups->by_turn.emplace(group.places.turn.id, node);
  hot_queues_->AddJob(queue);
}

void GroupWindows::Load(Loaded* loaded) {
  for (GroupRecord& record : loaded->groups) LoadGroup(std::move(record));
  for (Loaded::GroupName& answer : loaded->group_names) {
    const QueueState* queue = tables_->queues.Find(answer.queue);
    if (queue == nullptr || queue->groups == nullptr) continue;
    // The name may have been taken, or freed, since it was looked for.
    if (queue->groups->Find(answer.name) != nullptr) continue;
    if (answer.group != GroupId() && !tables_->groups.WasRemoved(answer.group)) continue;
    tables_->groups.NoteAbsent(answer.queue, std::move(answer.name));
  }
}

void GroupWindows::JobLoaded(const Job& job) {
  GroupNode* node = tables_->groups.Find(job.group);
  CHECK(node != nullptr);
  if (job.state == JobState::kBuried) return node->buried.Load(PlacesOf(job).state_key);
  job.state == JobState::kReady ? node->ready.Load(ReadyKeyOf(job)) : node->AddOther(job);
}

void GroupWindows::JobEvicted(const Job& job) {
  GroupNode* node = tables_->groups.Find(job.group);
  if (job.state == JobState::kReady) {
    node->ready.Evict(ReadyKeyOf(job));
    node->read_ahead = 0;
  } else if (job.state == JobState::kBuried) {
    node->buried.Evict(PlacesOf(job).state_key);
  } else {
    node->RemoveOther(job);
  }
  TryEvict(node);
}

bool GroupWindows::TryEvict(GroupNode* node) {
  if (node == nullptr || node->unflushed || node->has_hot_jobs()) return false;
  const GroupRecord& group = node->record;
  if (group.queue == hot_queues_->borrower()) return false;
  const auto sets = MembershipsOf(group, tables_);
  for (const auto& [set, key] : sets) {
    if (key < set->window_end()) return false;
  }
  for (const auto& [set, key] : sets) set->Evict(key);
  if (QueueState* queue = tables_->queues.Find(group.queue)) {
    queue->groups->by_name.erase(group.name);
    if (queue->IsAmongTurns(group.places)) queue->groups->by_turn.erase(group.places.turn.id);
    hot_queues_->RemoveJobs(queue, 1);
  }
  tables_->groups.Evict(node);
  return true;
}

void GroupWindows::Flushed(const std::vector<GroupId>& groups, std::vector<QueueId>* kept) {
  for (const GroupId id : groups) {
    GroupNode* node = tables_->groups.SetFlushed(id);
    if (node == nullptr) continue;
    const QueueId queue = node->record.queue;
    if (!TryEvict(node) && (kept->empty() || kept->back() != queue)) kept->push_back(queue);
  }
}

void GroupWindows::EvictLoaded() {
  for (const GroupId id : std::exchange(loaded_, {})) TryEvict(tables_->groups.Find(id));
}

void GroupWindows::EvictBeyondWindows(const QueueGroups& groups) {
  const PagedSet::Tree& tree = groups.all.tree();
  std::vector<GroupId> beyond;
  for (auto it = tree.lower_bound(groups.all.window_end()); it != tree.end(); ++it) {
    beyond.emplace_back(it->id);
  }
  for (const GroupId id : beyond) TryEvict(tables_->groups.Find(id));
}

}  // namespace holdfast
