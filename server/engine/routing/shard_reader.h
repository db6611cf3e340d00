// One shard's queries and waits for jobs, whether or not this node has a replica of the shard.
//
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_

#include <cstddef>
#include <string>
#include <utility>

#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/shard_role.h"
#include "server/engine/shard/shard.h"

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

  ShardReader(const Options& options, const Parts& parts) : options_(options), parts_(parts) {}

  void Ask(Query query, QueryDone done) {
    parts_.shard->queries()->Ask(std::move(query), std::move(done));
  }
  void AddWait(WaitId id, JobWait wait, size_t queue_share, QueryDone done) {
    parts_.shard->job_waits()->Add(id, std::move(wait), queue_share, std::move(done));
  }
  void CancelWait(WaitId id) { parts_.shard->job_waits()->Cancel(id); }

  // As those of LeaderClient.
  void OnLeader(ReplicaId leader) { parts_.shard->job_waits()->OnLeader(leader); }
  void SetRole(const ShardRole&) {}
  void SetObstacle(const std::string&) {}
  void Drain() {}
  void Stop() {}

 private:
  const Options options_;
  const Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_READER_H_
