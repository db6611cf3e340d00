// All queries of the engine. query_parts.h says what a query consists of.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_TABLE_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_TABLE_H_

#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "server/engine/queries/batch_list_query.h"
#include "server/engine/queries/catalog_query.h"
#include "server/engine/queries/cluster_record_query.h"
#include "server/engine/queries/group_list_query.h"
#include "server/engine/queries/job_key_query.h"
#include "server/engine/queries/job_list_query.h"
#include "server/engine/queries/job_query.h"
#include "server/engine/queries/lane_list_query.h"
#include "server/engine/queries/query_parts.h"
#include "server/engine/queries/queue_list_query.h"
#include "server/engine/queries/queue_query.h"
#include "server/engine/queries/replicas_query.h"
#include "server/engine/queries/schedule_list_query.h"
#include "server/engine/queries/schedule_query.h"
#include "server/engine/queries/standby_barrier_query.h"
#include "server/engine/queries/step_list_query.h"
#include "server/engine/queries/totals_query.h"

namespace holdfast {

// Other nodes know a query by its place here, so add a new one at the end.
using Query =
    std::variant<JobQuery, JobListQuery, QueueQuery, QueueListQuery, TotalsQuery, ReplicasQuery,
                 ClusterRecordQuery, CatalogQuery, ScheduleQuery, ScheduleListQuery, GroupListQuery,
                 BatchListQuery, LaneListQuery, JobKeyQuery, StepListQuery, StandbyBarrierQuery>;

// Adds each of `More` to the parts of `Union`, unless it has that part already.
template <class Union, class... More>
struct UnionOfParts {
  using Type = Union;
};
template <class... Has, class Part, class... More>
struct UnionOfParts<ResultWith<Has...>, Part, More...>
    : UnionOfParts<std::conditional_t<(std::is_same_v<Part, Has> || ...), ResultWith<Has...>,
                                      ResultWith<Has..., Part>>,
                   More...> {};
template <class... Has, class... Parts, class... More>
struct UnionOfParts<ResultWith<Has...>, ResultWith<Parts...>, More...>
    : UnionOfParts<ResultWith<Has...>, Parts..., More...> {};
template <class... Has, class... Queries>
struct UnionOfParts<ResultWith<Has...>, std::variant<Queries...>>
    : UnionOfParts<ResultWith<Has...>, typename Queries::Result...> {};

// The result of any query, for code that passes queries on or chooses one at run time.
struct QueryResult : UnionOfParts<ResultWith<>, Query>::Type {
  // Moves out the parts of one query's result.
  template <class... Parts>
  operator ResultWith<Parts...>() && {  // NOLINT(google-explicit-constructor)
    return {Parts(static_cast<QueryResult&&>(*this))...};
  }
};
inline QueryResult FailedQuery(absl::Status why) {
  QueryResult result;
  result.status = std::move(why);
  return result;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_TABLE_H_
