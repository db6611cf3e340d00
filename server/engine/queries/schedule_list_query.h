// Schedules in order of (queue, name).

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_LIST_QUERY_H_

#include <cstdint>
#include <string>

#include "server/engine/queries/query_parts.h"
#include "server/engine/queries/schedule_query.h"

namespace holdfast {

using ScheduleListResult = ResultWith<ScheduleResult, PagePart, MissingShardsPart>;

struct ScheduleListQuery {
  using Result = ScheduleListResult;
  std::string queue = {};  // empty: of all queues
  ScheduleKey after = {};  // exclusive
  uint32_t limit = 100;    // [1, 1000]
  bool stale = false;
  bool partial = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs,
            .route = QueueOrEveryShard(queue),
            .stale = stale,
            .partial = partial};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, after, limit, stale, partial] = value;
    io(queue, after, limit, stale);
    io.RequirePageLimit(limit);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const { return !result.more || !result.schedules.empty(); }
  void Merge(QueryResult* page, QueryResult* all) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_LIST_QUERY_H_
