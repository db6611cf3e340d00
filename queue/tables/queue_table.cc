#include "queue/tables/queue_table.h"

#include <utility>

#include "base/check.h"
#include "queue/model/history.h"

namespace holdfast {

QueueState* QueueTable::Insert(const QueueRecord& record) {
  auto owned = std::make_unique<QueueState>();
  QueueState* queue = owned.get();
  queue->record = record;
  const bool new_id = by_id_.emplace(record.id, std::move(owned)).second;
  CHECK(new_id);
  const std::string_view name = queue->record.name;
  if (IsHistory(record)) {
    const std::string_view owner_name = OwnerNameOf(queue->record);
    CHECK(histories_.emplace(owner_name, queue).second);
    if (QueueState* owner = Find(owner_name)) owner->history = queue;
    return queue;
  }
  if (const auto history = histories_.find(name); history != histories_.end()) {
    queue->history = history->second;
  }
  const bool new_name = (record.lane.empty() ? by_name_ : lanes_).emplace(name, queue).second;
  CHECK(new_name);
  if (record.lane.empty()) names_.insert(name);
  return queue;
}

void QueueTable::Remove(QueueState* queue) {
  last_found_ = nullptr;
  const std::string_view name = queue->record.name;
  if (IsHistory(queue->record)) {
    histories_.erase(OwnerNameOf(queue->record));
    Find(OwnerNameOf(queue->record))->history = nullptr;
  } else {
    CHECK(queue->history == nullptr);
    names_.erase(name);
    (queue->record.lane.empty() ? by_name_ : lanes_).erase(name);
  }
  const QueueId id = queue->record.id;
  by_id_.erase(id);
}

std::vector<std::string> QueueTable::Names(std::string_view after, size_t limit) const {
  std::vector<std::string> names;
  for (auto it = names_.upper_bound(after); it != names_.end() && names.size() < limit; ++it) {
    names.emplace_back(*it);
  }
  return names;
}

}  // namespace holdfast
