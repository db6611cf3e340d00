#include "server/engine/shard/overlay/dirty_groups.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "server/engine/codec/group_codec.h"

namespace holdfast {
namespace {

// Enough for most rows, so that they need one allocation.
constexpr size_t kUsualGroupRowBytes = 63;

}  // namespace

void DirtyGroups::GroupChanged(const GroupRecord& group, const GroupPlaces* before, bool exists) {
  if (before == nullptr || !exists) NameChanged(group, exists);
  const auto [slot, added] = by_id_.try_emplace(group.id);
  DirtyGroup& dirty = slot->second;
  if (added && before != nullptr) dirty.start = *before;
  dirty.queue = group.queue;
  dirty.places = group.places;
  text_bytes_ -= dirty.row.size();
  dirty.row.clear();
  if (exists) {
    dirty.row.reserve(kUsualGroupRowBytes);
    AppendGroupRow(&dirty.row, group);
    text_bytes_ += dirty.row.size();
  } else if (!dirty.start.has_value()) {
    by_id_.erase(slot);
  }
}

void DirtyGroups::NameChanged(const GroupRecord& group, bool exists) {
  const auto [slot, added] = by_name_.try_emplace({group.queue, group.name});
  DirtyGroupName& name = slot->second;
  if (added) {
    name.at_start = !exists;
    text_bytes_ += group.name.size();
  }
  name.group = exists ? group.id : GroupId();
  if (exists || name.at_start) return;
  text_bytes_ -= group.name.size();
  by_name_.erase(slot);
}

const DirtyGroupName* DirtyGroups::FindName(QueueId queue, std::string_view name) const {
  const auto found = by_name_.find({queue, std::string(name)});
  return found == by_name_.end() ? nullptr : &found->second;
}

size_t DirtyGroups::bytes() const {
  const size_t slots =
      by_id_.size() * sizeof(ById::value_type) + by_name_.size() * sizeof(ByName::value_type);
  return (slots + text_bytes_) * 3 / 2;
}

}  // namespace holdfast
