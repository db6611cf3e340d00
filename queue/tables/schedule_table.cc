#include "queue/tables/schedule_table.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "queue/model/state_hash.h"

namespace holdfast {

const ScheduleRow* ScheduleTable::Find(const ScheduleKey& key) const {
  const auto item = by_name_.find(key);
  return item == by_name_.end() ? nullptr : &item->second;
}

std::vector<std::string> ScheduleTable::QueuesWith(const std::string& name, size_t limit) const {
  const ScheduleKey first = {.name = name};
  std::vector<std::string> queues;
  for (auto key = namesakes_.lower_bound(&first);
       key != namesakes_.end() && (*key)->name == name && queues.size() < limit; ++key) {
    queues.push_back((*key)->queue);
  }
  return queues;
}

void ScheduleTable::Put(const ScheduleKey& key, ScheduleRow row) {
  Restore(key, std::move(row));
  changed_.Mark(key);
}

void ScheduleTable::Restore(const ScheduleKey& key, ScheduleRow row) {
  const auto [item, added] = by_name_.try_emplace(key);
  if (added) {
    namesakes_.insert(&item->first);
  } else {
    Unindex(*item);
  }
  const bool placed = by_time_.emplace(Place(row.next, row.version), &*item).second;
  CHECK(placed);
  bytes_ += BytesOf(key, row.spec);
  hash_ += HashOf(key, row);
  item->second = std::move(row);
  item->second.spec.shrink_to_fit();  // the bounds count its size
}

void ScheduleTable::Remove(const ScheduleKey& key) {
  const auto item = by_name_.find(key);
  CHECK(item != by_name_.end());
  Erase(item);
}

void ScheduleTable::RemoveAllOf(std::string_view queue) {
  auto item = by_name_.lower_bound({.queue = std::string(queue)});
  while (item != by_name_.end() && item->first.queue == queue) item = Erase(item);
}

void ScheduleTable::Unindex(const Item& item) {
  const auto& [key, row] = item;
  by_time_.erase(Place(row.next, row.version));
  bytes_ -= BytesOf(key, row.spec);
  hash_ -= HashOf(key, row);
}

ScheduleTable::ByName::iterator ScheduleTable::Erase(ByName::iterator item) {
  Unindex(*item);
  changed_.Mark(item->first);
  namesakes_.erase(&item->first);
  return by_name_.erase(item);
}

}  // namespace holdfast
