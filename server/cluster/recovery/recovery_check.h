// Decides whether a shard may be recovered by force, from what the other members say of it.
//
// The asking node does not run its replicas, but it would if the recovery were refused. So its own
// vote counts: a shard that has stopped only because this node has is not lost.
//
// Nobody can tell a lost majority from one that is cut off. The check narrows that to a node that
// reaches the rest of its cluster, and has seen no sign of the shard for some time.
//
// No I/O and no clocks. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_CHECK_H_
#define HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_CHECK_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/types.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

// What another member has reported.
struct RespondingNode {
  struct Replica {
    Term term = {};
    bool votes = false;
    bool leads = false;
    LogIndex last = {};
    LogIndex committed = {};
  };
  struct Leader {
    NodeId node = {};
    Term term = {};
  };

  absl::Duration uptime = {};
  std::map<ShardId, Replica> replicas = {};
  std::map<ShardId, Leader> leaders = {};  // empty if its version is older than this check
};
using RespondingNodes = std::map<NodeId, RespondingNode>;

// What this node's data directory says of a shard.
struct RecoveryCase {
  // This node's replica, if it is a member by its own configuration.
  struct OwnReplica {
    uint32_t generation = 0;
    // One list, or two for a joint configuration. A disk that no member has is node 0.
    std::vector<std::vector<NodeId>> voters = {};
    bool is_damaged = false;
  };

  ShardId shard = {};
  NodeId self = {};
  uint32_t generation = UINT32_MAX;  // that the recovery begins
  PlacementRow row = {};             // without voters if the cluster is not placed
  std::optional<OwnReplica> own = std::nullopt;
};

enum class ShardLife : uint8_t {
  kLost,
  kLed,          // a node says that it has a leader, which may be about to step down
  kHasMajority,  // most of its voters respond, or are this node
  kRecovered,    // another node has the recovery's generation, or a later one
};

struct ShardFinding {
  ShardLife life = ShardLife::kLost;
  std::vector<NodeId> nodes = {};  // the leader, the voters or the recovered nodes; ascending
  uint32_t generation = 0;         // the highest, for kRecovered
};

ShardFinding FindShardLife(const RecoveryCase& known, const RespondingNodes& others);
// "shard 3 has a majority on nodes 1 and 2". REQUIRES: it is not lost.
std::string FindingInWords(ShardId shard, const ShardFinding& finding);

// Follows the findings about one shard, round by round, until they allow a decision.
class RecoveryWatch {
 public:
  enum class Decision : uint8_t { kWait, kRecover, kRefuse };
  struct Round {
    ShardLife life = ShardLife::kLost;
    absl::Duration elapsed = {};  // since the watch began
    // Of the responding node that has run longest. After a stop of the whole cluster all are young,
    // and the silent ones may only be slow to start.
    absl::Duration longest_uptime = {};
    bool reaches_cluster = true;
  };

  // A node of the cluster must have run for `grace` before a shard counts as lost.
  explicit RecoveryWatch(absl::Duration grace) : grace_(grace) {}

  Decision Observe(const Round& round);

 private:
  absl::Duration grace_;
  std::optional<Round> since_;  // the first of the rounds that have found the same
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_CHECK_H_
