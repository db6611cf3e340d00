// One node's part in placement, without threads or sockets, so the simulator runs it as it is.
//
//   pings ──▶ who is up, who leads ──▶ LeaderFinder, PeerLiveness
//     │  └──▶ a newer table ──stored──▶ each shard's role; replicas that are dropped
//     └─────▶ reports ──▶ the planner, if this node leads shard 0 ──▶ the catalog
//   DiskCheck, broken links ──▶ AilmentNotices ──▶ the facts of every node
//
// It begins nothing below kLevelOfPlacement, or while the node is the only member and has no table.
//
// Thread-safety: loop-bound to the loop of shard 0, unless a method says otherwise.
// Ownership: Parts outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_AGENT_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_AGENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "server/cluster/ailments/disk_check.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/local_replica.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/cluster/placement/placement_change.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/engine.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/leader_finder.h"

namespace holdfast {

class PlacementAgent {
 public:
  struct Options {
    NodeId self = {};
    uint64_t incarnation = 0;
    std::string zone = {};            // at most kZoneBytesMax
    std::string client_address = {};  // at most kClientAddressBytesMax
    PlacementTable stored = {};       // as the data directory has it: no rows, or one per shard
  };
  using ShardParts = PlacedShardParts;
  using Saved = absl::AnyInvocable<void(const absl::Status&) &&>;
  struct Parts {
    std::vector<ShardParts> shards = {};  // all, in order
    Membership* membership = nullptr;
    Forwarder* forwarder = nullptr;  // for shard 0
    // A ping or its answer has come. Every loop's PeerLiveness must be told.
    std::function<void(NodeId)> on_heard = nullptr;
    // Stores an encoded table durably, and then calls back on any thread. One call at a time.
    std::function<void(std::string, Saved)> save = nullptr;
    std::function<DiskFacts()> disk = nullptr;
    DiskCheck::Disk checked_disk = {};

    // For logs and checkers. Each may be empty.
    std::function<void(const PlacementTable&)> on_adopted = nullptr;  // it is stored and followed
    std::function<void(ShardId)> on_drop = nullptr;  // on the shard's loop, after Group::Drop
    // This node's disk has fallen sick or has recovered, or another node's has.
    std::function<void(NodeId, const ClusterFacts&)> on_sick_disks = nullptr;
    // A table could not be stored, read or written. Repeats are left out for a minute.
    std::function<void(const absl::Status&)> on_problem = nullptr;
  };
  // The cluster at one moment.
  struct Survey {
    std::shared_ptr<const PlacementTable> table = nullptr;
    Membership::View members = nullptr;
    ClusterFacts facts = {};  // with the replicas of all nodes that answered
    uint32_t shards = 0;

    PlacementCase AsCase() const { return {*table, *members, facts, shards}; }
  };
  enum class Effect : uint8_t { kApply, kDryRun };
  using Surveyed = absl::AnyInvocable<void(absl::StatusOr<Survey>) &&>;

  // From any thread. Posts each shard's role to its loop, so call it before the groups start.
  PlacementAgent(Options options, Parts parts);
  ~PlacementAgent();

  // From any thread, once the groups have been started. `engine` outlives it.
  void Start(Engine* engine);
  // From any thread. It sends nothing more, and answers all calls with UNAVAILABLE.
  void Stop();

  // --- From the transport.
  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;
  // The reply is never nullptr. It is empty for a malformed request, before Start and after Stop.
  // REQUIRES: IsNodeRequest(*request).
  void Handle(NodeId from, std::shared_ptr<const std::string> request, Reply reply);
  void OnConnected(NodeId node);
  void OnDisconnected(NodeId node);
  // As Detours::Parts::on_broken_link.
  void OnBrokenLink(NodeId node, NodeId via);
  // This node has begun or ceased to lead a shard. From any thread.
  void OnLeadersChanged();

  // --- From any thread. Callbacks run on the loop.
  // The table that this node has stored and follows. Never nullptr.
  std::shared_ptr<const PlacementTable> table() const;
  // As of the last pings, without replicas. Never nullptr. This node's version in it is no later
  // than that of a table() called afterwards.
  std::shared_ptr<const ClusterFacts> facts() const;
  // Asks all members for their replicas, and waits up to a second. It also works for a lone node.
  // Errors: FAILED_PRECONDITION below kLevelOfPlacement; RESOURCE_EXHAUSTED while 256 calls wait.
  void Ask(Surveyed done);
  // Reads the table from shard 0, changes it, and writes it back if nobody else has meanwhile. The
  // survey has the changed table. Errors: of Ask, ChangedPlacement and the engine; ABORTED if
  // others came first in eight attempts.
  void Change(PlacementChange change, Effect effect, Surveyed done);

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PLACEMENT_AGENT_H_
