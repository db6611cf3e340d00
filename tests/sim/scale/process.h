// One run of the daemon on a node.
//
//   Router ─▶ ReplicaAssembly ─▶ ClusterAssembly ─▶ a Port for each loop ─▶ Links
//
// It stands in for the threads of the log writer and the flusher.
//
// Thread-safety: thread-compatible. Ownership: its node owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_PROCESS_H_
#define HOLDFAST_TESTS_SIM_SCALE_PROCESS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/group_io.h"
#include "replication/node/testing/simulated_clocks.h"
#include "server/cluster/cluster_assembly.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/placement_agent.h"
#include "server/engine/assembly/replica_assembly.h"
#include "server/engine/routing/router.h"
#include "server/engine/shard/shard.h"
#include "tests/sim/scale/node.h"
#include "tests/sim/scale/port.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

class Replica;

class Process final {
 public:
  Process(Cluster* cluster, Node* node, uint64_t incarnation);
  ~Process();
  // Before it is destroyed.
  void Crash();

  NodeId id() const { return node_->id(); }
  uint64_t incarnation() const { return incarnation_; }
  Node& node() const { return *node_; }
  ReplicaAssembly& shared() { return shared_; }
  ClusterAssembly& assembly() { return *assembly_; }
  ClusterClock* clock() { return &clock_; }
  Engine& engine() { return *router_; }
  PlacementAgent& agent() { return *assembly_->placement(); }
  const MembersView& members() const { return *members_; }
  Replica& at(ShardId shard) const { return *replicas_[shard.value()]; }
  const std::vector<std::unique_ptr<Replica>>& replicas() const { return replicas_; }
  Loop& LoopOf(ShardId shard) { return *loops_[shard.value() % loops_.size()]; }
  Port& PortOf(ShardId shard) { return *ports_[shard.value() % ports_.size()]; }
  Loop& reader() { return reader_; }
  Shard::Parts ShardParts(ShardId shard);

  // Follows `members` if they are newer.
  void Learn(const MembersView& members);
  void OnPeerChange(NodeId peer, PeerChange::Kind kind);
  void OnRefused(NodeId peer, ReplicaId superseded_by);
  // The whole process runs nothing for `span`.
  void Pause(int64_t span);
  // No read or write ends for `span`.
  void HangDisk(int64_t span);
  // nullopt: GroupIo::Resume.
  void Write(ShardId shard, std::optional<LogWrite> write, GroupIo::Done done);

 private:
  struct QueuedWrite {
    ShardId shard;
    std::optional<LogWrite> write;
    GroupIo::Done done;
  };

  ClusterAssembly::Options AssemblyOptions();
  PlacementAgent::Parts AgentParts();
  void OnMembers(const Membership::View& view);
  void Save(std::string bytes, PlacementAgent::Saved saved);
  DiskFacts LookAtDisk();
  // Runs `task` as the disk's, after a time of up to `span`, or longer if the disk is slow.
  void OnDisk(int64_t span, Task task);
  void EndWrites();
  void FlushAgain();
  void FlushSoon();
  void BeginFlush();
  void EndFlush();

  Cluster* const cluster_;
  Node* const node_;
  const uint64_t incarnation_;
  Prng random_;
  std::vector<std::unique_ptr<Loop>> loops_;
  Loop reader_;
  Loop disk_;
  SimulatedClocks clocks_;
  ClusterClock clock_;
  Membership membership_;
  Membership::View members_;
  std::unique_ptr<Router> router_;  // outlives all that may hold its permits
  ReplicaAssembly shared_;
  std::vector<std::unique_ptr<Replica>> replicas_;
  std::unique_ptr<ClusterAssembly> assembly_;
  std::vector<std::unique_ptr<Port>> ports_;

  std::deque<QueuedWrite> writes_;
  int64_t writing_since_ = 0;
  bool is_dirty_ = false;
  bool wants_flush_ = false;
  bool is_flushing_ = false;
  size_t flush_waits_for_ = 0;  // shards
  std::vector<Shard::Frozen> frozen_;
  std::vector<Task> between_flushes_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PROCESS_H_
