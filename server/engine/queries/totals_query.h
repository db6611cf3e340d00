// Counts over all shards. A backup needs them at any level.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_TOTALS_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_TOTALS_QUERY_H_

#include "queue/model/totals.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct TotalsPart {
  ShardTotals totals;
};
using TotalsResult = ResultWith<QueryStatus, TotalsPart, DefaultRetryPart>;

struct TotalsQuery {
  using Result = TotalsResult;
  bool stale = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kHousekeeping, .route = EveryShard(), .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [stale] = value;
    io(stale);
  }
  void Read(const auto& machine, auto* result) const {
    result->totals = machine.totals();
    result->default_retry = machine.default_retry();
  }
  static void Merge(auto* page, auto* all) { all->totals += page->totals; }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_TOTALS_QUERY_H_
