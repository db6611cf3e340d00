// Pins a node's state store once it holds all that a backup must include of some shards.
//
//   find each shard's position ─▶ flush ─▶ pin
//
// A pin is a snapshot of the store, so it outlives the drop of a replica.
//
// Thread-safety: thread-compatible; blocks on the disk. Ownership: what Parts points to outlives
// it. Positions may arrive after it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_STORE_PIN_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_STORE_PIN_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "storage/state_store.h"

namespace holdfast {

// kStale pins copies as they are. That needs no quorum, and is not a cut.
enum class BackupFreshness : uint8_t { kAcknowledged, kStale };

class StorePin {
 public:
  using PositionDone = std::function<void(absl::StatusOr<LogIndex>)>;
  // Finds the entry that the backup must include: with kAcknowledged, the one that this node has
  // applied after a read barrier. 0: it has no complete copy. May answer later, from any thread.
  using FindPosition = std::function<void(ShardId, BackupFreshness, PositionDone)>;
  struct Parts {
    const StateStore* store = nullptr;
    FindPosition find_position = nullptr;
    std::function<void()> flush_soon = nullptr;
  };
  // Asks for the positions.
  StorePin(Parts parts, std::vector<ShardId> shards, BackupFreshness freshness);

  // Does what it can without waiting. Returns whether the store is pinned: if not, call it again
  // some milliseconds later. Unavailable: a shard has no leader, or no copy here. Also whatever the
  // store reports.
  absl::StatusOr<bool> Poll();
  // The shards for which no position was found.
  std::vector<ShardId> Refused() const;

  const std::vector<ShardId>& shards() const { return shards_; }
  // nullptr until it is pinned.
  const std::shared_ptr<const StateSnapshot>& rows() const { return rows_; }
  // Of the pinned shards: the sum of OutboxRow::traffic, and the highest feature level.
  uint64_t traffic() const { return traffic_; }
  uint32_t level() const { return level_; }

 private:
  struct Positions;

  const Parts parts_;
  const std::vector<ShardId> shards_;
  const std::shared_ptr<Positions> positions_;
  std::shared_ptr<const StateSnapshot> rows_;
  uint64_t traffic_ = 0;
  uint32_t level_ = 0;
};

// The shards [0, count).
std::vector<ShardId> FirstShards(uint32_t count);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_STORE_PIN_H_
