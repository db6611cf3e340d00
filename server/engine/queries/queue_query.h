// A queue by its name, or kQueueNotFound.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_QUERY_H_

#include <string>
#include <vector>

#include "queue/model/records.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct QueuesPart {
  std::vector<QueueRecord> queues;
};
using QueueResult = ResultWith<QueryStatus, QueuesPart, DefaultRetryPart>;

// Appends the queue's record, with the totals of its finished jobs.
void AddQueueWithHistory(const Machine& machine, const QueueRecord& queue, QueryResult* result);

struct QueueQuery {
  using Result = QueueResult;
  std::string queue;
  bool stale = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = queue, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, stale] = value;
    io(queue, stale);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const { return result.queues.size() == result.items_found(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_QUERY_H_
