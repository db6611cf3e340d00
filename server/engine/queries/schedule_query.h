// One schedule, or kScheduleNotFound.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_QUERY_H_

#include <string>
#include <vector>

#include "queue/model/records.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct ScheduleView {
  ScheduleKey key;
  ScheduleRow row;

  static void Fields(auto& io, auto& value) {
    auto& [key, row] = value;
    io(key, row);
  }
};
struct SchedulesPart {
  std::vector<ScheduleView> schedules;
};
using ScheduleResult = ResultWith<QueryStatus, SchedulesPart>;

struct ScheduleQuery {
  using Result = ScheduleResult;
  std::string queue = {};
  std::string name = {};
  bool stale = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = queue, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, name, stale] = value;
    io(queue, name, stale);
  }
  void Read(const Machine& machine, QueryResult* result) const;
  bool Fits(const auto& result) const { return result.schedules.size() == result.items_found(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_SCHEDULE_QUERY_H_
