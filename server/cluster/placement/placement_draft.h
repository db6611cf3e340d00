// The next table while the planner's rules work on it, with each node's replicas, room and moves.
//
// Invariant: a node's `shards` are those whose rows have it as a voter.
// Thread-safety: thread-compatible. Ownership: the PlacementCase's parts outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_DRAFT_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_DRAFT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/cluster/placement/draft_nodes.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

// Shards up to this far apart should avoid each other's nodes, the nearer the more.
inline constexpr uint32_t kNeighborShards = 4;
inline constexpr size_t kForecastMovesMax = 20'000;

struct DraftShard {
  // The report of the leader with the highest term, and its node. nullptr: it has no leader.
  const ReplicaFacts* report = nullptr;
  NodeId leader = {};
  uint64_t bytes = 0;
  bool has_changed = false;  // its row has, in this step
};

// What the rules have noted.
struct DraftNotes {
  std::map<ShardId, std::string> waits = {};  // kExplain
  std::vector<ForecastMove> moves = {};       // kForecast
  bool has_backlog = false;                   // a needed move waits for a busy node
  bool has_running_moves = false;
};

class PlacementDraft {
 public:
  enum class Mode : uint8_t {
    kPlan,
    kExplain,   // as kPlan, and it notes why shards wait
    kForecast,  // a move ends as it begins, and needs no leader
  };

  PlacementDraft(const PlacementCase& now, Mode mode);

  bool explains() const { return mode_ == Mode::kExplain; }
  bool forecasts() const { return mode_ == Mode::kForecast; }
  PlacementTable& table() { return table_; }
  const PlacementTable& table() const { return table_; }
  DraftNodes& nodes() { return nodes_; }
  const DraftNodes& nodes() const { return nodes_; }
  DraftNotes& notes() { return notes_; }
  std::vector<ShardId> AllShards() const;
  const DraftShard& shard(ShardId shard) const { return shards_[shard.value()]; }

  // --- The rest REQUIRES rows.
  const PlacementRow& row(ShardId shard) const { return table_.rows[shard.value()]; }
  // The number of voters that the shard should have.
  size_t Goal(ShardId shard) const;
  // Whether a move may begin. A row that has just closed rests for a step, so that its old nodes
  // can drop their replicas.
  bool IsAtRest(ShardId shard) const;
  // Whether the shard has a leader, and a majority of `voters` would follow it.
  bool CanWork(ShardId shard, const std::vector<NodeId>& voters) const;
  bool CanReceive(const DraftNode& node, MoveCause cause) const;
  // REQUIRES: CanWork.
  bool CanSend(ShardId shard, MoveCause cause) const;
  // How much the node has of the shard's neighbors. 0: nothing.
  uint32_t Crowding(ShardId shard, NodeId node) const;

  // Opens the row, or changes an open one. `voters`: ascending.
  void SetVoters(ShardId shard, std::vector<NodeId> voters, MoveCause cause);
  // Also takes the slots and the room. `from`: 0 if the shard grows.
  void BeginMove(ShardId shard, NodeId from, DraftNode* to, MoveCause cause);
  void Close(ShardId shard, LogIndex closed_at);

  // Notes the result of `why()`, unless the shard has a reason already.
  template <class Why>
  void Wait(ShardId shard, const Why& why) {
    if (explains() && !notes_.waits.contains(shard)) notes_.waits[shard] = why();
  }
  // Why CanWork is false.
  std::string WhyUnworkable(ShardId shard) const;

 private:
  void ReadReports();

  const Mode mode_;
  const uint64_t next_version_;
  PlacementTable table_;
  DraftNodes nodes_;
  std::vector<DraftShard> shards_;
  DraftNotes notes_;
};

// Sets of nodes are ascending vectors.
bool HasNode(const std::vector<NodeId>& nodes, NodeId node);
std::vector<NodeId> NodesWithout(const std::vector<NodeId>& nodes,
                                 const std::vector<NodeId>& others);
std::vector<NodeId> NodesWith(const std::vector<NodeId>& nodes, const std::vector<NodeId>& others);
std::vector<NodeId> NodesAfterMove(std::vector<NodeId> nodes, NodeId from, const DraftNode& to);

// Breaks ties differently for each shard, so that a node shares its shards with many others.
uint64_t PlacementLot(ShardId shard, NodeId node);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_DRAFT_H_
