#include "server/engine/queries/standby_barrier_query.h"

#include <utility>

#include "absl/status/status.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

void StandbyBarrierQuery::ReadAsync(ShardQueries* replica, QueryDone done) const {
  using Patience = StandbyBarrier::Patience;
  const Patience patience = is_urgent ? Patience::kShort : Patience::kUsual;
  replica->parts().barriers->AfterStandbys(
      patience, [done = std::move(done)](const absl::Status& status) mutable {
        std::move(done)(status.ok() ? QueryResult() : FailedQuery(status));
      });
}

}  // namespace holdfast
