#include "queue/tables/group_table.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

constexpr size_t kAbsentGroupsMax = 65536;
constexpr size_t kKeptGroupChangesMax = 4096;

}  // namespace

bool GroupNode::has_hot_jobs() const {
  return ready.hot() + buried.hot() > 0 ||
         std::any_of(others.begin(), others.end(),
                     [](const PagedSet::Tree& set) { return !set.empty(); });
}

void GroupNode::AddOther(const Job& job) {
  const SetKey key = PlacesOf(job).state_key;
  if (job.state == JobState::kBuried) return buried.Add(key);
  others[IndexOf(GroupSetKindOf(job.state))].insert(key);
  if (WaitsForRetry(job)) others[IndexOf(SetKind::kGroupRetries)].insert(key);
}

void GroupNode::RemoveOther(const Job& job) {
  const SetKey key = PlacesOf(job).state_key;
  if (job.state == JobState::kBuried) return buried.Remove(key);
  const size_t erased = others[IndexOf(GroupSetKindOf(job.state))].erase(key);
  CHECK_EQ(erased, size_t{1});
  if (WaitsForRetry(job)) others[IndexOf(SetKind::kGroupRetries)].erase(key);
}

QueueGroups QueueGroups::Cold(const GroupTotals& totals) {
  QueueGroups groups;
  groups.all = PagedSet::Cold(totals.groups);
  groups.turns = PagedSet::Cold(totals.turns);
  groups.wakes = PagedSet::Cold(totals.wakes);
  return groups;
}

GroupNode* GroupTable::Create(GroupRecord record) {
  if (!absent_.empty()) absent_.erase(Name(record.queue, record.name));
  GroupNode* node = Load(std::move(record));
  Changing(node);
  changes_.back().before.reset();
  return node;
}

void GroupTable::Changing(GroupNode* node) {
  if (node->change != 0) return;
  changes_.push_back({.node = node, .ended = nullptr, .before = node->record.places});
  node->change = static_cast<uint32_t>(changes_.size());
  if (!std::exchange(node->unflushed, true)) ++unflushed_;
}

void GroupTable::Remove(GroupNode* node) {
  Changing(node);
  --unflushed_;
  Change& change = changes_[node->change - 1];
  if (change.before.has_value()) removed_.insert(node->record.id);
  change.ended = std::move(nodes_.extract(node->record.id).mapped());
}

void GroupTable::DrainChanges(ChangeSink* sink) {
  // From here on the shell knows which names are free.
  if (absent_.size() > kAbsentGroupsMax) absent_.clear();
  if (changes_.empty()) return;
  for (const Change& change : changes_) {
    change.node->change = 0;
    const GroupPlaces* before = change.before.has_value() ? &*change.before : nullptr;
    const bool exists = change.ended == nullptr;
    if (exists || before != nullptr) sink->GroupChanged(change.node->record, before, exists);
  }
  changes_.clear();
  if (changes_.capacity() > kKeptGroupChangesMax) changes_.shrink_to_fit();
  removed_.clear();
}

GroupNode* GroupTable::Load(GroupRecord record) {
  std::unique_ptr<GroupNode>& node = nodes_[record.id];
  CHECK(node == nullptr);
  node = std::make_unique<GroupNode>();
  node->listed = record.places;
  node->record = std::move(record);
  return node.get();
}

void GroupTable::Evict(GroupNode* node) {
  CHECK(!node->unflushed);
  const GroupId id = node->record.id;
  nodes_.erase(id);
}

GroupNode* GroupTable::SetFlushed(GroupId id) {
  GroupNode* node = Find(id);
  if (node == nullptr || node->change != 0) return nullptr;
  if (std::exchange(node->unflushed, false)) --unflushed_;
  return node;
}

bool GroupTable::IsAbsent(QueueId queue, std::string_view name) const {
  return !absent_.empty() && absent_.contains(Name(queue, name));
}

}  // namespace holdfast
