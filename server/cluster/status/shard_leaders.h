// The leaders of the shards, and their verdicts on the other replicas, from the nodes' reports.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_SHARD_LEADERS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_SHARD_LEADERS_H_

#include <cstdint>
#include <map>

#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

class ShardLeaders {
 public:
  struct Leader {
    uint64_t node = 0;  // 0: no node reports that it leads the shard
    v1::ReplicaStatus replica;
  };

  // If several nodes report that they lead a shard, the one with the highest term does.
  void Add(uint64_t node, const v1::NodeStatus& status);
  const Leader& Of(uint32_t shard) const;

  // How many committed entries a replica has not applied.
  uint64_t LagOf(const v1::ReplicaStatus& replica) const;
  // Whether commits would have to wait for this replica of `node`, according to its leader. A count
  // of entries cannot tell, because a few of them may hold gigabytes.
  bool IsBehind(uint64_t node, const v1::ReplicaStatus& replica) const;

 private:
  std::map<uint32_t, Leader> leaders_;
  Leader none_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_SHARD_LEADERS_H_
