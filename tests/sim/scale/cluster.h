// The nodes of one run, their links and their judges.
//
// Thread-safety: thread-compatible. Ownership: the world outlives it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_CLUSTER_H_
#define HOLDFAST_TESTS_SIM_SCALE_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "base/prng.h"
#include "base/types.h"
#include "replication/node/log_write.h"
#include "replication/raft/types.h"
#include "server/cluster/members/member_change.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "tests/sim/scale/links.h"
#include "tests/sim/scale/node.h"
#include "tests/sim/scale/plan.h"
#include "tests/sim/scale/shard_judge.h"
#include "tests/sim/scale/table_judge.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

// Where a trap can crash a node.
enum class Step : uint8_t { kSave, kDrop, kChange, kInstall, kCount };

class Cluster {
 public:
  // Each may be empty.
  struct Hooks {
    std::function<void(NodeId)> on_exit = nullptr;
    std::function<void(Step, NodeId)> on_step = nullptr;
    std::function<void(NodeId)> on_fenced = nullptr;
    // Once for each entry, in order.
    std::function<void(ShardId, const raft::Entry&)> on_committed = nullptr;
    std::function<void(NodeId, const LogWrite&)> on_synced = nullptr;
    std::function<void(NodeId, ShardId, const raft::Message&)> on_sent = nullptr;
    std::function<void(NodeId, ShardId)> on_leader_start = nullptr;
  };

  // Starts the founders.
  Cluster(World* world, const Shape& shape);
  ~Cluster();

  World& world() const { return *world_; }
  const Shape& shape() const { return shape_; }
  Links& links() { return links_; }
  Hooks& hooks() { return hooks_; }
  Node& node(NodeId id) const { return *nodes_[id.value() - 1]; }
  const std::vector<std::unique_ptr<Node>>& nodes() const { return nodes_; }
  ShardJudge& judge(ShardId shard) const { return *judges_[shard.value()]; }
  TableJudge& tables() { return tables_; }
  // The newest that any node has seen.
  const MembersView& members() const { return members_; }

  // The members that vote, have not been lost or removed, and do not drain.
  std::vector<NodeId> EligibleNodes(const PlacementTable& table) const;
  // A member that runs and stays, if possible one that has settled in. nullptr: there is none.
  Node* AnyRunning(Prng& random) const;
  // As Group::Options::initial_voters.
  std::vector<ReplicaId> InitialVoters(const Node& node, ShardId shard) const;

  // A fault lasts for `span` from now.
  void Disturb(int64_t span);
  // Whether all faults were over, and the cluster had time to recover, by `since`.
  bool IsCalm(int64_t since) const { return since >= calm_from_; }
  int64_t calm_from() const { return calm_from_; }
  // Also, the node has been a running member for long enough, and the cluster is not stretched.
  bool IsCalmAt(NodeId id, int64_t since) const;
  // From now on, the clients' commands may have to cross regions.
  void Stretch() { is_stretched_ = true; }
  bool is_stretched() const { return is_stretched_; }
  // The node's clients leave it for good, although it may run.
  void Desert(NodeId id);
  bool Serves(NodeId id) const { return node(id).process() != nullptr && !deserted_.contains(id); }
  // The shard loses its healthy majority for good, so no job is expected of it.
  void GiveUp(ShardId shard) { given_up_.insert(shard); }
  bool IsGivenUp(ShardId shard) const { return given_up_.contains(shard); }

  // As ClusterAdmin, with one try. `done` is not called if the process ends first.
  void ChangeMembers(Process* at, MemberChange change,
                     std::function<void(const absl::StatusOr<MembersView>&)> done);

  // --- From the nodes.
  void OnExit(NodeId id) const;
  void OnStep(Step step, NodeId id) const;
  void OnMembers(const MembersView& members);
  // The table is on the node's disk from now on.
  void OnStored(Node* node, PlacementTable table);

 private:
  World* const world_;
  const Shape shape_;
  Hooks hooks_;
  Links links_;
  TableJudge tables_;
  std::vector<std::unique_ptr<ShardJudge>> judges_;
  std::vector<std::unique_ptr<Node>> nodes_;
  PlacementTable first_table_;
  MembersView members_;
  int64_t calm_from_ = 0;
  bool is_stretched_ = false;
  std::set<NodeId> deserted_;
  std::set<ShardId> given_up_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_CLUSTER_H_
