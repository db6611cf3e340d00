// One shard's queries and waits for jobs, whether or not this node has a replica of the shard.
//
//                                       linearizable queries, waits   stale queries
//   not placed, or this node leads      the local replica             the local replica
//   placed, with a complete replica     the leader                    the local replica
//   placed, without one                 the leader                    any complete replica
//
// That is for QueryReplica::kAny. Other queries always go to the leader, or to the local replica.
//
// Waits and unanswered remote queries move when the role or the leader changes. In a placed
// cluster, a stale query may therefore see less than an earlier linearizable one.
//
// Thread-safety: loop-bound with its shard; `done` may also be called on a reader's thread.
// Ownership: Parts outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_

#include <cstddef>
#include <string>

#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/read_route.h"
#include "server/engine/routing/remote_reads.h"
#include "server/engine/routing/remote_waits.h"
#include "server/engine/routing/shard_role.h"
#include "server/engine/shard/shard.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

class ShardReader {
 public:
  struct Options {
    ShardId shard = {};
    ReplicaId self = {};
  };
  struct Parts {
    Executor* executor = nullptr;
    Shard* shard = nullptr;
    Forwarder* forwarder = nullptr;  // nullptr: there are no other nodes
  };

  ShardReader(const Options& options, const Parts& parts);

  // As those of ShardQueries. Errors: also those of RemoteReads. With QueryReplica::kOwn, a vacant
  // replica gives an empty result.
  void Ask(Query query, QueryDone done);
  void AskProspect(ProspectQuery query, ProspectDone done);

  // As JobWaits::Add and Cancel.
  void AddWait(WaitId id, JobWait wait, size_t queue_share, QueryDone done);
  void CancelWait(WaitId id);

  // As those of LeaderClient.
  void OnLeader(ReplicaId leader);
  void SetRole(const ShardRole& role);
  void SetObstacle(const std::string& why);
  void Drain() { waits_.Drain(); }
  void Stop();

 private:
  void AskOwnReplica(Query query, QueryDone done);
  void FollowRoute();

  Shard* const shard_;
  ReadRoute route_;
  RemoteReads reads_;
  RemoteWaits waits_;
  bool are_waits_local_ = true;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_
