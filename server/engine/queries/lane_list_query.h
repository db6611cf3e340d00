// The outbox's lanes that have outbox entries, those that have waited longest first.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_LANE_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_LANE_LIST_QUERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/records.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

// `target` and `source` are as in LaneEnds (queue/tables/outbox.h), so they may name no queue.
struct LaneView {
  std::string target = {};
  std::string source = {};
  uint64_t entries = 0;
  uint64_t bytes = 0;
  LaneState state = {};
  LogDuration waited = {};  // since state.waiting_since

  static void Fields(auto& io, auto& value) {
    auto& [target, source, entries, bytes, state, waited] = value;
    io(target, source, entries, bytes, state, waited);
  }
};
struct LanesPart {
  std::vector<LaneView> lanes;
  // Lanes of one source: all jobs that have left it so far departed no later than this. Those of a
  // lane have arrived once it is not listed, or its `arrived` is no earlier.
  LogTime last_departure;
};
using LaneListResult = ResultWith<QueryStatus, LanesPart, PagePart>;

struct LaneListQuery {
  using Result = LaneListResult;
  // Empty: of all queues. kStoppingTarget: the lanes with that target, which no other list has.
  std::string source = {};
  uint32_t limit = 1000;  // [1, 1000]
  bool stale = false;

  QueryTraits Traits() const;
  static void Fields(auto& io, auto& value) {
    auto& [source, limit, stale] = value;
    io(source, limit, stale);
    io.RequirePageLimit(limit);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  void Merge(QueryResult* page, QueryResult* all) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_LANE_LIST_QUERY_H_
