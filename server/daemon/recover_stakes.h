// Counts what a forced recovery would keep or give up, for its dry run. The node's stores do not
// change: logs are applied in memory.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_DAEMON_RECOVER_STAKES_H_
#define HOLDFAST_SERVER_DAEMON_RECOVER_STAKES_H_

#include <string>
#include <vector>

#include "base/types.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/daemon/stopped_node.h"
#include "server/services/backup/shard_inventory.h"

namespace holdfast {

struct RecoveryStakes {
  NodeId counted_on = {};  // 0: no copy could be read
  std::vector<InventoryQueue> queues = {};
  std::vector<LostTransfers> lost = {};
  std::string caveat = {};  // why the counts are incomplete; "": they are not
};

// Counts in this node's copies. If it has none, asks a responding node that has the first shard.
RecoveryStakes CountStakes(const StoppedNode& node, const std::vector<ShardId>& shards,
                           const RecoverySurvey& survey, const SecureDialer* dialer);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_STAKES_H_
