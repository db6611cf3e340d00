#include "server/cluster/cluster_assembly.h"

#include <utility>

#include "base/mutant.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/members/standbys.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {

ClusterAssembly::ClusterAssembly(Options options, const std::vector<Executor*>& loops,
                                 ReplicaAssembly* replicas, Membership* membership)
    : options_(std::move(options)),
      replicas_(replicas),
      membership_(membership),
      in_use_(loops.size()),
      loops_(loops.size()) {
  MakePlacementAgent();
  PeerLoop::Options peers = options_.loop;
  peers.send.incarnation = replicas->options().incarnation;
  LeaderDuties::Options duties = options_.duties;
  duties.self = replicas->options().node;
  for (size_t i = 0; i < loops.size(); ++i) {
    LoopParts& loop = loops_[i];
    duties.loop = i;
    loop.executor = loops[i];
    loop.liveness = std::make_unique<PeerLiveness>(2 * duties.balance_every_micros);
    loop.duties = std::make_unique<LeaderDuties>(duties, DutiesParts(i));
    loop.duties->AwaitStandbys(*membership->Get());
    loop.peers = std::make_unique<PeerLoop>(peers, PeersParts(i));
    loop.detours = std::make_unique<Detours>(DetoursParts(i));
    loop.peers->Attach(loop.detours.get());
  }
}

void ClusterAssembly::MakePlacementAgent() {
  PlacementAgent::Options options = options_.placement;
  options.self = replicas_->options().node;
  options.incarnation = replicas_->options().incarnation;
  PlacementAgent::Parts parts = options_.placement_parts;
  for (const auto& replica : replicas_->all()) {
    parts.shards.push_back({.loop = replica->loop(),
                            .group = replica->group(),
                            .leader_client = replica->client(),
                            .finder = replica->finder()});
  }
  parts.membership = membership_;
  parts.forwarder = this;
  parts.on_heard = [this](NodeId node) {
    loops_[0].liveness->Heard(node);
    for (size_t i = 1; i < loops_.size() && placement_->table()->is_placed(); ++i) {
      loops_[i].executor->Post([peers = loops_[i].liveness.get(), node] { peers->Heard(node); });
    }
  };
  placement_ = std::make_unique<PlacementAgent>(std::move(options), std::move(parts));
}

PeerLoop::Parts ClusterAssembly::PeersParts(size_t index) {
  PeerLoop::Parts parts;
  parts.executor = loops_[index].executor;
  parts.peers = loops_[index].liveness.get();
  parts.step = options_.hooks.step;
  parts.on_peer_change = [this, index](const PeerChange& change) {
    if (index == 0) {
      if (change.kind == PeerChange::Kind::kUp) placement_->OnConnected(change.node);
      if (change.kind == PeerChange::Kind::kDown) placement_->OnDisconnected(change.node);
    }
    if (options_.hooks.on_peer_change) options_.hooks.on_peer_change(index, change);
    if (!IsFence(change, *membership_->Get())) return;
    loops_[index].duties->Fence();
    if (index == 0 && options_.hooks.on_fenced) options_.hooks.on_fenced(change.node);
  };
  // A move must not use up the reserve, which the shards that are here need.
  parts.lacks_room = [this] {
    return full_disks_.IsFull(replicas_->options().node) && placement_->table()->is_placed();
  };
  if (index == 0) {
    parts.on_node_request = [this](NodeId from, std::shared_ptr<const std::string> request,
                                   ForwardServer::Reply reply) {
      if (options_.hooks.on_report_request &&
          IsRequestOfKind(*request, RequestKind::kReport, RequestKind::kReport)) {
        return options_.hooks.on_report_request(*request, std::move(reply));
      }
      placement_->Handle(from, std::move(request), std::move(reply));
    };
  }
  for (const ShardId shard : ShardsOf(index)) {
    ShardReplica& replica = *replicas_->at(shard);
    parts.shards[shard] = {replica.group(), replica.shard(), replica.reader(), replica.server()};
  }
  return parts;
}

Detours::Parts ClusterAssembly::DetoursParts(size_t index) {
  Detours::Parts parts = {.self = replicas_->options().node,
                          .shard = ShardId(static_cast<uint32_t>(index)),
                          .executor = loops_[index].executor,
                          .handler = loops_[index].peers.get()};
  if (index != 0) return parts;
  parts.on_broken_link = [this](NodeId node, NodeId via) {
    placement_->OnBrokenLink(node, via);
    if (options_.hooks.on_broken_link) options_.hooks.on_broken_link(node, via);
  };
  return parts;
}

LeaderDuties::Parts ClusterAssembly::DutiesParts(size_t index) {
  LeaderDuties::Parts parts;
  if (!MutantIs(Mutant::kDetourTickNotWired)) {
    parts.on_round = [this, index] { loops_[index].detours->Tick(); };
  }
  parts.executor = loops_[index].executor;
  parts.peers = loops_[index].liveness.get();
  parts.leaders = replicas_->leaders();
  parts.disks = &full_disks_;
  parts.placement = placement_.get();
  parts.in_use = &in_use_;
  parts.next_balance_micros = &next_balance_micros_;
  parts.on_left = options_.hooks.on_left;
  parts.on_quorum = options_.hooks.on_quorum;
  for (const ShardId shard : ShardsOf(index)) {
    ShardReplica& replica = *replicas_->at(shard);
    parts.shards[shard] = {replica.group(), replica.shard(), replica.client()};
  }
  return parts;
}

std::vector<ShardId> ClusterAssembly::ShardsOf(size_t loop) const {
  std::vector<ShardId> shards;
  for (size_t i = loop; i < replicas_->options().shards; i += loops_.size()) {
    shards.emplace_back(static_cast<uint32_t>(i));
  }
  return shards;
}

void ClusterAssembly::SetMembers(const Membership::View& view) {
  for (const LoopParts& loop : loops_) {
    loop.executor->Post([&loop, view] {
      loop.peers->SetMembers(view);
      loop.detours->SetMembers(*view);
      loop.duties->SetMembers(view);
    });
  }
}

void ClusterAssembly::Send(ShardId shard, PeerMessage message,
                           std::shared_ptr<const PinnedState> state) {
  LoopOf(shard).peers->Send(shard, std::move(message), std::move(state));
}

void ClusterAssembly::Forward(ReplicaId to, ShardId shard,
                              std::shared_ptr<const std::string> request, Done done) {
  LoopOf(shard).peers->Forward(to, shard, std::move(request), std::move(done));
}

void ClusterAssembly::OnClusterRecord(const ClusterRecordRow& record) {
  absl::StatusOr<MembersView> members = DecodeMembers(record.record);
  if (members.ok()) {
    membership_->Update(*std::move(members));
  } else if (options_.on_problem) {
    options_.on_problem(members.status());
  }
}

}  // namespace holdfast
