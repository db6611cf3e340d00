// A cluster without Raft or messages, for the planner's tests. Each second its groups take a step
// towards their rows, its nodes report, and the planner runs. Every step of the planner is checked.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_TESTING_MODEL_CLUSTER_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_TESTING_MODEL_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/prng.h"
#include "base/types.h"
#include "server/cluster/placement/placement_change.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

class ModelCluster {
 public:
  static constexpr uint64_t kReserveBytes = 1000;

  struct Group {
    std::vector<NodeId> voters = {};           // 0: a disk that no member has
    std::map<NodeId, uint64_t> learners = {};  // with the seconds left to copy
    NodeId leader = {};
    uint64_t term = 1;
    uint64_t bytes = 100;
    bool is_stalled = false;
  };

  // Founds a cluster with nodes 1, 2 and so on, one for each letter of `zones`. '-' is no zone.
  ModelCluster(const std::string& zones, uint32_t shards, uint64_t seed = 1);

  NodeId Join(char zone, MemberState state = MemberState::kVoter);
  void Kill(NodeId node);
  void Revive(NodeId node);  // with a new disk, if it has lost its own
  void LoseDisk(NodeId node);
  void Remove(NodeId node) { members.members.at(node).state = MemberState::kLeaving; }
  // Other files leave so many reserves free now.
  void SetFreeReserves(NodeId node, double reserves);
  absl::Status Change(const PlacementChange& change);

  void Run(int seconds);
  // Runs until no row is open and the table has stood for a while. False: it took too long.
  bool Settle();

  PlacementCase now() const {
    return {table, members, facts, static_cast<uint32_t>(groups.size())};
  }
  // By node: the rows that have it as a voter, or as the preferred leader.
  std::map<NodeId, size_t> Replicas() const;
  std::map<NodeId, size_t> Leaders() const;
  // The sum of the squares of the voters in each zone. The lower, the better the spread.
  size_t Clustering(const std::vector<NodeId>& voters) const;
  bool HasQuorum(const std::vector<NodeId>& voters) const;

  PlacementTable table;
  MembersView members;
  ClusterFacts facts;
  std::vector<Group> groups;
  size_t copies = 0;  // moves that have begun and need a copy
  size_t most_copies_at_once = 0;
  std::vector<std::string> faults;  // of the planner

 private:
  bool IsUp(NodeId node) const;
  void ForgetDisk(NodeId node);
  void Advance(Group* group, const PlacementRow& row);
  void Report();
  void Plan();
  void CheckBegun(size_t shard, const PlacementRow& next);
  void CheckSlots(const PlacementTable& next);
  void Fault(size_t shard, const std::string& what);

  Prng prng_;
  uint64_t second_ = 0;
  uint64_t last_node_ = 0;
  std::map<NodeId, uint64_t> space_;  // for replicas
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_TESTING_MODEL_CLUSTER_H_
