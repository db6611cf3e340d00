#include "server/engine/queries/batch_list_query.h"

#include <algorithm>
#include <tuple>

#include "queue/machine.h"
#include "queue/tables/batch_table.h"
#include "queue/travel_queries.h"
#include "server/engine/queries/query_table.h"

namespace holdfast {
namespace {

BatchRow WithoutFollowUps(const BatchRow& row) {
  return {.queue = row.queue,
          .name = row.name,
          .state = row.state,
          .cancel_requested = row.cancel_requested,
          .counts = row.counts,
          .arriving = row.arriving,
          .created = row.created,
          .ended = row.ended,
          .keep = row.keep,
          .is_strict = row.is_strict,
          .is_strict_by_default = row.is_strict_by_default};
}

bool IsEarlierBatch(const BatchRow& a, const BatchRow& b) {
  return std::tie(a.queue, a.name) < std::tie(b.queue, b.name);
}

}  // namespace

void BatchListQuery::Read(const Machine& machine, QueryResult* result) const {
  const TravelQueries travel(machine);
  const BatchTable& table = travel.batches();
  if (!queue.empty() && !name.empty()) {
    if (const BatchNode* batch = table.Find(BatchTable::Name(queue, name))) {
      result->batches.push_back(WithoutFollowUps(batch->row));
    } else {
      result->code = OutcomeCode::kBatchNotFound;
    }
    return;
  }
  const BatchTable::Name after =
      std::max(BatchTable::Name(after_queue, after_name), BatchTable::Name(queue, ""));
  const auto running_end = table.running().end();
  const auto finished_end = table.finished().end();
  auto running = table.running().upper_bound(after);
  auto finished = only_running ? finished_end : table.finished().upper_bound(after);
  while (running != running_end || finished != finished_end) {
    const bool running_is_next =
        finished == finished_end || (running != running_end && running->first < finished->first);
    auto& next = running_is_next ? running : finished;
    const BatchRow& row = next->second->row;
    ++next;
    if (!queue.empty() && row.queue != queue) return;
    if (only_running && row.state >= BatchState::kEnded) continue;
    result->more = result->batches.size() >= limit;
    if (result->more) return;
    result->batches.push_back(WithoutFollowUps(row));
  }
}

void BatchListQuery::Merge(QueryResult* page, QueryResult* all) const {
  MergeShardPage(&page->batches, limit, IsEarlierBatch, &all->batches, &all->more);
}

}  // namespace holdfast
