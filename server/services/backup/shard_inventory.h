// The queues and the outbox's channels of some shards, for the reports of a forced recovery.
//
// Bounds: a name and four counts for each queue, and two numbers for each channel.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_INVENTORY_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_INVENTORY_H_

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "storage/state_store.h"

namespace holdfast {

struct InventoryQueue {
  std::string name = {};
  ShardId shard = {};
  std::array<uint64_t, kJobStates> jobs = {};  // by JobState
};

// Transfers whose source has let its jobs go, although the target's copy lacks them.
struct LostTransfers {
  ShardId from = {};
  ShardId to = {};
  uint64_t count = 0;
  bool operator==(const LostTransfers&) const = default;
};

class ShardInventory {
 public:
  // Errors: DATA_LOSS; those of the store.
  absl::Status Add(ShardId shard, const StateSnapshot& rows);

  // Without the outbox's lanes and the histories.
  const std::vector<InventoryQueue>& queues() const { return queues_; }
  // Between shards that were both added, ascending.
  std::vector<LostTransfers> Lost() const;

 private:
  using Ends = std::pair<ShardId, ShardId>;  // from, to

  std::vector<InventoryQueue> queues_;
  std::map<Ends, uint64_t> acknowledged_;
  std::map<ShardId, std::map<ShardId, uint64_t>> received_;  // by target, then by source
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_INVENTORY_H_
