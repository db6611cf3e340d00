// One shard's replica on a node: its parts, and the callbacks between them.
//
//   Router ─▶ LeaderClient ─▶ Shard ◀─▶ Group ◀─▶ GroupIo: the log and the network
//                  ▲            ▲         │ views
//                  │     ForwardServer    ▼
//                  └──────────────── LeaderFinder ─▶ LeaderTable
//
// With Backing::kNothing, an UnkeptLog takes the place of the Group.
//
// Thread-safety: loop-bound, except for the constructor and the accessors.
// Ownership: ReplicaAssembly owns it. Everything that Parts points to outlives it.

#ifndef HOLDFAST_SERVER_ENGINE_ASSEMBLY_SHARD_REPLICA_H_
#define HOLDFAST_SERVER_ENGINE_ASSEMBLY_SHARD_REPLICA_H_

#include <memory>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "server/engine/assembly/unkept_log.h"
#include "server/engine/routing/forward/forward_server.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/leader_finder.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class ReplicaAssembly;

class ShardReplica {
 public:
  // The ids of the shard, the node, the replica and the incarnation are filled in.
  struct Options {
    Shard::Options shard = {};
    Group::Options group = {};
    LeaderClient::Options client = {};
  };
  struct Parts {
    // The executors, the state store, the flusher and on_fatal. The rest is filled in.
    Shard::Parts shard = {};
    ClusterClock* clock = nullptr;
    const LogStore* log_store = nullptr;
    GroupIo* io = nullptr;           // passes its views to OnView. nullptr: there is no group
    Forwarder* forwarder = nullptr;  // as in LeaderClient::Parts

    // For checkers and scripts. Each may be nullptr.
    StateMachine* machine = nullptr;  // the group calls it instead of the shard
    ReplicatedLog* log = nullptr;     // the shard calls it instead of the group
  };

  ShardReplica(ReplicaAssembly* node, ShardId id, const Options& options, const Parts& parts);

  // Restores the shard and starts its log. Errors: those of Shard::Restore and Group::Start.
  absl::Status Start();
  void OnView(const GroupView& view);
  // Notifies the leader that this node's earlier holders are gone, and retries until it succeeds.
  void AnnounceLoss();
  // For a stop: the group must be destroyed before its loop, and the other parts after it.
  void DestroyGroup() { group_.reset(); }

  Executor* loop() const { return loop_; }
  Executor* reader() const { return reader_; }
  Shard* shard() { return &shard_; }
  Group* group() { return group_.get(); }  // nullptr: there is none
  LeaderClient* client() { return &client_; }
  LeaderFinder* finder() { return &finder_; }
  ForwardServer* server() { return &server_; }

 private:
  void OnLeader(const LeaderFinder::Leader& leader);

  ReplicaAssembly* const node_;
  const ShardId id_;
  Executor* const loop_;
  Executor* const reader_;
  Shard shard_;
  std::unique_ptr<Group> group_;
  std::unique_ptr<UnkeptLog> unkept_log_;
  ReplicatedLog* log_;
  LeaderClient client_;
  LeaderFinder finder_;
  ForwardServer server_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ASSEMBLY_SHARD_REPLICA_H_
