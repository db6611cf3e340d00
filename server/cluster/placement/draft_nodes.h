// The nodes as the planner sees them: what the members, the table and the facts say of each.
//
// Thread-safety: thread-compatible. Ownership: the PlacementCase's parts outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_DRAFT_NODES_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_DRAFT_NODES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

struct MoveSlots {
  uint32_t receives = 0;
  uint32_t sends = 0;
};

struct DraftNode {
  NodeId id = {};
  size_t zone = 0;                   // index among the zones
  const NodeFacts* facts = nullptr;  // not nullptr while it is up
  bool is_voter = false;             // a voting member that has joined, and is not leaving
  bool is_learner = false;
  bool is_leaving = false;
  bool has_disk = false;  // false while its disk is being replaced
  bool drains = false;
  bool is_up = false;      // a node with a sick disk counts as down
  int64_t for_micros = 0;  // up or down
  bool is_lost = false;    // its replicas are to be rebuilt elsewhere
  DiskFacts disk = {};     // less the bytes that are on their way to it
  uint64_t leaving_bytes = 0;

  std::vector<ShardId> shards = {};  // whose rows have it as a voter, ascending
  MoveSlots running = {};
  MoveSlots halted = {};  // of moves that make no progress now; repairs ignore them

  size_t load() const { return shards.size(); }
  // Whether replicas may stay on it.
  bool keeps() const { return is_voter && !drains && !is_lost; }
  bool HasReserves(uint64_t reserves) const {
    return disk.bytes == 0 || disk.free_bytes / reserves >= disk.reserve_bytes;
  }
  bool HasRoomFor(uint64_t bytes) const;
  // nullptr: it is down, or reports none.
  const ReplicaFacts* Replica(ShardId shard) const;
};

// A node without a zone is alone in a zone without a name.
struct DraftZone {
  std::string name = {};
  size_t keepers = 0;    // nodes where replicas may stay
  bool is_down = false;  // it has a name and voters, and no voter or leaving node is up
};

// The members, and all other nodes that a row names. Ascending.
class DraftNodes {
 public:
  explicit DraftNodes(const PlacementCase& now);

  std::vector<DraftNode>& all() { return nodes_; }
  const std::vector<DraftNode>& all() const { return nodes_; }
  const std::vector<DraftZone>& zones() const { return zones_; }

  bool Has(NodeId node) const { return index_.contains(node); }
  // REQUIRES: Has(node).
  size_t IndexOf(NodeId node) const { return index_.at(node); }
  DraftNode& operator[](NodeId node) { return nodes_[IndexOf(node)]; }
  const DraftNode& operator[](NodeId node) const { return nodes_[IndexOf(node)]; }

  size_t voters() const { return voters_; }
  size_t staying() const { return staying_; }  // the voters that do not drain
  // Whether five voters exist, and survive the loss of a zone if three would.
  bool suits_five() const { return suits_five_; }
  // A voter that is down and expected back. nullptr: none.
  const DraftNode* Absent() const;
  // A voter that has come up within kSteadyAfterMicros. nullptr: none.
  const DraftNode* Newcomer() const;

 private:
  void Collect(const PlacementCase& now);
  void AssignZones(const PlacementCase& now);
  void FindLost(const PlacementSettings& settings);
  void CountVoters();

  std::vector<DraftNode> nodes_;
  absl::flat_hash_map<NodeId, size_t> index_;
  std::vector<DraftZone> zones_;
  size_t voters_ = 0;
  size_t staying_ = 0;
  bool suits_five_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_DRAFT_NODES_H_
