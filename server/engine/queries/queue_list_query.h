// Queues over all shards in byte order of their names, after `after` (exclusive).

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_LIST_QUERY_H_

#include <cstdint>
#include <string>

#include "server/engine/queries/query_parts.h"
#include "server/engine/queries/queue_query.h"

namespace holdfast {

struct QueueHorizonPart {
  // Only for the merge: a shard may have left out queues after this name. Empty: none has.
  std::string horizon;
};
using QueueListResult = ResultWith<QueueResult, PagePart, MissingShardsPart, QueueHorizonPart>;

struct QueueListQuery {
  using Result = QueueListResult;
  std::string after;
  std::string prefix;
  uint32_t limit = 100;  // [1, 1000]
  bool stale = false;
  bool partial = false;

  QueryTraits Traits() const {
    return {
        .subject = QuerySubject::kJobs, .route = EveryShard(), .stale = stale, .partial = partial};
  }
  static void Fields(auto& io, auto& value) {
    auto& [after, prefix, limit, stale, partial] = value;
    io(after, prefix, limit, stale);
    io.RequirePageLimit(limit);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const { return !result.more || result.queues.size() == limit; }
  QueueListQuery ShareOf(uint32_t shards) const;
  static void Merge(QueryResult* page, QueryResult* all);
  bool Finish(QueryResult* all) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_QUEUE_LIST_QUERY_H_
