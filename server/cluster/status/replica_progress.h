// How far this node's copy of a shard is.
//
// Thread-safety: a value, and a function that is called on the shard's loop.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_REPLICA_PROGRESS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_REPLICA_PROGRESS_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "replication/node/group.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

struct ReplicaProgress {
  ShardId shard;
  bool leading = false;
  bool votes = false;
  Term term;
  LogIndex applied;
  LogIndex commit;  // known here; >= applied
  LogIndex last;    // on this node's disk
  FeatureLevel level = kFirstLevel;
  uint64_t state_hash = 0;  // after `applied`; 0: not known
  Applier::StateMark mark;
  std::vector<StandbyProgress> standbys = {};
  std::vector<ReplicaId> behind = {};  // of a leader: the others that have not caught up
};

// nullopt while the group is starting, and if the replica is vacant.
std::optional<ReplicaProgress> ProgressOf(ShardId id, Group* group, const Shard& shard);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_REPLICA_PROGRESS_H_
