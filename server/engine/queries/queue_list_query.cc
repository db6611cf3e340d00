#include "server/engine/queries/queue_list_query.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "server/engine/shard/shard_queries.h"

namespace holdfast {

void QueueListQuery::Read(const Machine& machine, QueryResult* result) const {
  result->default_retry = machine.default_retry();
  // Names before the prefix are skipped by starting just before it.
  const bool behind = after >= prefix;
  if (!behind && !prefix.empty() && FindVisibleQueue(machine, prefix) != nullptr) {
    AddQueueWithHistory(machine, *machine.FindQueue(prefix), result);
  }
  const std::vector<std::string> names =
      machine.ListQueues(behind ? after : prefix, size_t{limit} + 1);
  result->queues.reserve(names.size() + 1);
  for (const std::string& name : names) {
    if (!name.starts_with(prefix)) break;
    AddQueueWithHistory(machine, *machine.FindQueue(name), result);
  }
  if (result->queues.size() > limit) {
    result->queues.resize(limit);
    result->more = true;
  }
}

// Names spread evenly, so this nearly always fills the page.
QueueListQuery QueueListQuery::ShareOf(uint32_t shards) const {
  QueueListQuery share = *this;
  share.limit = static_cast<uint32_t>(std::min<size_t>(limit, size_t{limit} / shards * 5 / 4 + 16));
  return share;
}

void QueueListQuery::Merge(QueryResult* page, QueryResult* all) {
  if (page->more && !page->queues.empty()) {
    const std::string& last = page->queues.back().name;
    if (all->horizon.empty() || last < all->horizon) all->horizon = last;
  }
  std::move(page->queues.begin(), page->queues.end(), std::back_inserter(all->queues));
}

// Keeps the first `limit` queues by name. Records are large, so only their addresses are sorted.
bool QueueListQuery::Finish(QueryResult* all) const {
  std::vector<QueueRecord*> order;
  order.reserve(all->queues.size());
  for (QueueRecord& queue : all->queues) order.push_back(&queue);
  std::sort(order.begin(), order.end(),
            [](const QueueRecord* a, const QueueRecord* b) { return a->name < b->name; });
  if (order.size() > limit) {
    order.resize(limit);
    all->more = true;
  }
  std::vector<QueueRecord> first;
  first.reserve(order.size());
  for (QueueRecord* queue : order) first.push_back(std::move(*queue));
  all->queues = std::move(first);
  return all->horizon.empty() ||
         (all->queues.size() == limit && all->queues.back().name <= all->horizon);
}

}  // namespace holdfast
