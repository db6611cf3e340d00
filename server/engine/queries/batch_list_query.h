// Batches in order of (queue, name).

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_BATCH_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_BATCH_LIST_QUERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "queue/model/batch_record.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct BatchesPart {
  std::vector<BatchRow> batches;  // without their follow-ups
};
using BatchListResult = ResultWith<QueryStatus, BatchesPart, PagePart, MissingShardsPart>;

struct BatchListQuery {
  using Result = BatchListResult;
  std::string queue = {};        // empty: of all queues
  std::string name = {};         // with a queue: only this one, or kBatchNotFound
  std::string after_queue = {};  // with after_name; exclusive
  std::string after_name = {};
  bool only_running = false;  // open or closed
  uint32_t limit = 100;       // [1, 1000]
  bool stale = false;
  bool partial = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs,
            .route = QueueOrEveryShard(queue),
            .stale = stale,
            .partial = partial};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, name, after_queue, after_name, only_running, limit, stale, partial] = value;
    io(queue, name, after_queue, after_name, only_running, limit, stale);
    io.RequirePageLimit(limit);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const {
    if (!queue.empty() && !name.empty()) return result.batches.size() == result.items_found();
    return !result.more || !result.batches.empty();
  }
  void Merge(QueryResult* page, QueryResult* all) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_BATCH_LIST_QUERY_H_
