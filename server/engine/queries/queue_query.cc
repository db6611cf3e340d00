#include "server/engine/queries/queue_query.h"

#include "queue/history_queries.h"
#include "queue/model/history.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

void AddQueueWithHistory(const Machine& machine, const QueueRecord& queue, QueryResult* result) {
  QueueRecord& added = result->queues.emplace_back(queue);
  if (const QueueRecord* history = HistoryQueries(machine).FindHistory(queue.name)) {
    added.finished.Mutable() = TotalsOfHistory(*history);
  }
}

void QueueQuery::Read(const Machine& machine, QueryResult* result) const {
  if (const QueueRecord* record = FindVisibleQueue(machine, queue)) {
    result->default_retry = machine.default_retry();
    return AddQueueWithHistory(machine, *record, result);
  }
  result->code = OutcomeCode::kQueueNotFound;
  result->now = machine.now();
}

}  // namespace holdfast
