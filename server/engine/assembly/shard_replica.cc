#include "server/engine/assembly/shard_replica.h"

#include <utility>

#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/engine/assembly/replica_assembly.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

constexpr int64_t kAnnounceAgainMicros = 1'000'000;

}  // namespace

ShardReplica::ShardReplica(ReplicaAssembly* node, ShardId id, const Options& options,
                           const Parts& parts)
    : node_(node),
      id_(id),
      loop_(parts.shard.executor),
      reader_(parts.shard.reader),
      shard_(options.shard, parts.shard),
      log_(parts.log),
      client_(options.client, {.executor = loop_,
                               .shard = &shard_,
                               .holders = parts.shard.holders,
                               .forwarder = parts.forwarder,
                               .on_lost = parts.shard.on_lost}),
      finder_([this](const LeaderFinder::Leader& leader) { OnLeader(leader); }),
      server_({.gate = node->gate(),
               .shard = id,
               .holders = parts.shard.holders,
               .on_lost = parts.shard.on_lost,
               .has_copy = [this] { return client_.role().has_copy; },
               .watches = node->served_watches()},
              loop_, &shard_) {
  StateMachine* const machine = parts.machine != nullptr ? parts.machine : &shard_;
  if (parts.io != nullptr && options.shard.backing == Backing::kNothing) {
    unkept_log_ = std::make_unique<UnkeptLog>(
        id, options.group.self,
        UnkeptLog::Parts{
            .executor = loop_, .clock = parts.clock, .io = parts.io, .machine = machine});
    if (log_ == nullptr) log_ = unkept_log_.get();
  } else if (parts.io != nullptr) {
    group_ = std::make_unique<Group>(options.group, loop_, parts.clock, parts.log_store, parts.io,
                                     machine);
    if (log_ == nullptr) log_ = group_.get();
    shard_.barriers()->AttachStandbys(group_->standbys());
  }
  shard_.Attach(log_, &client_);
}

absl::Status ShardReplica::Start() {
  ASSIGN_OR_RETURN(const AppliedState applied, shard_.Restore());
  return log_->Start(applied);
}

void ShardReplica::OnView(const GroupView& view) {
  const NodeId self = node_->options().node;
  NodePeers* const peers = node_->peers();
  NodeId leader;
  if (view.leader == node_->options().self) {
    leader = self;
  } else if (view.leader != ReplicaId() && peers != nullptr) {
    leader = peers->NodeOf(view.leader);
  }
  const bool was_own = finder_.leader().node == self;
  finder_.OnOwnView({.term = view.term, .node = leader, .replica = view.leader});
  if (peers != nullptr && (was_own || leader == self)) peers->OnOwnLeadership();
}

void ShardReplica::OnLeader(const LeaderFinder::Leader& leader) {
  client_.OnLeader(leader.replica);
  if (MutantIs(Mutant::kLeaderTableNotWired)) return;
  node_->leaders()->Set(id_, {leader.term, leader.node});
}

void ShardReplica::AnnounceLoss() {
  const NodeLostCommand lost = {.node = node_->options().node,
                                .incarnation = node_->holders()->lost()};
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = lost});
  submission.done = [this](const ExecuteResult& result) {
    if (result.status.ok()) return;
    loop_->RunAt(loop_->MonotonicMicros() + kAnnounceAgainMicros, [this] { AnnounceLoss(); });
  };
  client_.Submit(std::move(submission));
}

}  // namespace holdfast
