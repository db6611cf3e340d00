// Ends when the standbys have all that the shard had committed before the call, or have been
// skipped (replication/node/standby_watch.h). Only the shard's leader answers.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_STANDBY_BARRIER_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_STANDBY_BARRIER_QUERY_H_

#include "base/types.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct StandbyBarrierQuery {
  using Result = ResultWith<QueryStatus>;
  ShardId shard = {};
  bool is_urgent = false;  // a slow standby is skipped sooner

  QueryTraits Traits() const {
    return {
        .subject = QuerySubject::kHousekeeping, .route = shard, .replica = QueryReplica::kLeader};
  }
  // The transport names the shard.
  static void Fields(auto& io, auto& value) {
    auto& [shard, is_urgent] = value;
    io(is_urgent);
  }
  void ReadAsync(ShardQueries* replica, QueryDone done) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_STANDBY_BARRIER_QUERY_H_
