#include "server/cluster/cluster_node.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "replication/node/group.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/moves/table_holder.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

// How often a handing over that came to nothing is tried again.
constexpr absl::Duration kHandOverEvery = absl::Milliseconds(100);

}  // namespace

ClusterNode::ClusterNode(Options options, NodeEngine* engine, Membership* membership)
    : options_(std::move(options)),
      engine_(engine),
      membership_(membership),
      in_use_(engine->loop_count()) {
  CHECK_GT(options_.snapshot_bytes_per_second, 0u);
  MakePlacementAgent();
  for (size_t i = 0; i < engine->loop_count(); ++i) {
    LeaderDuties::Options duties = options_.duties;
    duties.loop = i;
    duties.self = engine->options().node;
    peers_.push_back(std::make_unique<PeerLiveness>(2 * duties.balance_every_micros));
    duties_.push_back(std::make_unique<LeaderDuties>(duties, DutiesParts(i)));
    PeerLoop::Options loop = options_.loop;
    loop.send.incarnation = engine->options().incarnation;
    loop.send.bytes_per_second = options_.snapshot_bytes_per_second;  // the copies share one pace
    loops_.push_back(std::make_unique<PeerLoop>(loop, LoopParts(i)));
    detours_.push_back(std::make_unique<Detours>(DetoursParts(i)));
    loops_[i]->Attach(detours_[i].get());
  }
  transport_ = std::make_unique<PeerTransport>(MakeTransportOptions());
  for (const auto& detours : detours_) detours->Attach(transport_.get());
  engine->leaders()->Observe(
      [this](ShardId, const LeaderTable::Leader&) { absl::MutexLock lock(&leaders_mutex_); });
}

ClusterNode::~ClusterNode() { Stop(); }

void ClusterNode::MakePlacementAgent() {
  PlacementAgent::Options options = options_.placement;
  options.self = engine_->options().node;
  options.incarnation = engine_->options().incarnation;
  PlacementAgent::Parts parts = options_.placement_parts;
  for (uint32_t i = 0; i < engine_->options().shards; ++i) {
    const ShardId shard(i);
    parts.shards.push_back({.loop = engine_->loop(engine_->LoopIndexOf(shard)),
                            .group = engine_->group(shard),
                            .leader_client = engine_->leader_client(shard),
                            .finder = engine_->leader_finder(shard)});
  }
  parts.membership = membership_;
  parts.forwarder = this;
  parts.on_heard = [this](NodeId node) {
    for (size_t i = 0; i < peers_.size(); ++i) {
      if (engine_->loop(i) == executor()) {
        peers_[i]->Heard(node);
      } else if (placement_->table()->is_placed()) {
        engine_->loop(i)->Post([peers = peers_[i].get(), node] { peers->Heard(node); });
      }
    }
  };
  placement_ = std::make_unique<PlacementAgent>(std::move(options), std::move(parts));
}

void ClusterNode::OnPeerChange(size_t loop, const PeerChange& change) {
  if (engine_->loop(loop) == executor()) {
    if (change.kind == PeerChange::Kind::kUp) placement_->OnConnected(change.node);
    if (change.kind == PeerChange::Kind::kDown) placement_->OnDisconnected(change.node);
  }
  if (options_.hooks.on_peer_change) options_.hooks.on_peer_change(loop, change);
}

PeerLoop::Parts ClusterNode::LoopParts(size_t index) {
  PeerLoop::Parts parts;
  parts.executor = engine_->loop(index);
  parts.peers = peers_[index].get();
  parts.on_peer_change = [this, index](const PeerChange& change) { OnPeerChange(index, change); };
  // A move must not use up the reserve, which the shards that are here need.
  parts.lacks_room = [this] {
    return full_disks_.IsFull(engine_->options().node) && placement_->table()->is_placed();
  };
  if (parts.executor == executor()) {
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
    parts.shards[shard] = {.group = engine_->group(shard),
                           .shard = engine_->shard(shard),
                           .reader = engine_->ReaderOf(shard),
                           .forwards = engine_->forward_server(shard)};
  }
  return parts;
}

Detours::Parts ClusterNode::DetoursParts(size_t index) {
  Detours::Parts parts = {.self = engine_->options().node,
                          .shard = ShardsOf(index).front(),
                          .executor = engine_->loop(index),
                          .handler = loops_[index].get()};
  if (parts.executor != executor()) return parts;
  parts.on_broken_link = [this](NodeId node, NodeId via) {
    placement_->OnBrokenLink(node, via);
    if (options_.hooks.on_broken_link) options_.hooks.on_broken_link(node, via);
  };
  return parts;
}

LeaderDuties::Parts ClusterNode::DutiesParts(size_t index) {
  LeaderDuties::Parts parts;
  parts.on_round = [this, index] { detours_[index]->Tick(); };
  parts.executor = engine_->loop(index);
  parts.peers = peers_[index].get();
  parts.leaders = engine_->leaders();
  parts.disks = &full_disks_;
  parts.placement = placement_.get();
  parts.in_use = &in_use_;
  parts.next_balance_micros = &next_balance_micros_;
  parts.on_left = options_.hooks.on_left;
  parts.on_quorum = [this](const QuorumReport& report) {
    {
      absl::MutexLock lock(&quorum_mutex_);
      quorum_loss_ = report.loss.empty() ? "" : QuorumText(report);
    }
    if (options_.hooks.on_quorum) options_.hooks.on_quorum(report);
  };
  for (const ShardId shard : ShardsOf(index)) {
    parts.shards[shard] = {.group = engine_->group(shard),
                           .shard = engine_->shard(shard),
                           .leader_client = engine_->leader_client(shard)};
  }
  return parts;
}

std::vector<ShardId> ClusterNode::ShardsOf(size_t loop) const {
  std::vector<ShardId> shards;
  for (uint32_t i = 0; i < engine_->options().shards; ++i) {
    if (engine_->LoopIndexOf(ShardId(i)) == loop) shards.push_back(ShardId(i));
  }
  return shards;
}

TransportOptions ClusterNode::MakeTransportOptions() const {
  const NodeEngine::Options& engine = engine_->options();
  TransportOptions options = options_.transport;
  options.self = {.cluster_id = engine.cluster_id,
                  .node = engine.node,
                  .replica = ReplicaOf(engine.node, engine.disk),
                  .shards = engine.shards,
                  .incarnation = engine.incarnation,
                  .address = {}};
  options.seed = engine.disk.value() ^ engine.incarnation;
  std::vector<EventLoop*> loops;
  for (size_t i = 0; i < loops_.size(); ++i) {
    loops.push_back(engine_->loop(i));
    options.loops.push_back({.executor = loops[i], .handler = detours_[i].get()});
  }
  options.dialer = NewHttp2Dialer(std::move(loops), options_.new_tls_session);
  for (uint32_t shard = 0; shard < engine.shards; ++shard) {
    options.loop_of_shard.push_back(engine_->LoopIndexOf(ShardId(shard)));
  }
  return options;
}

void ClusterNode::Start(const std::string& address) {
  transport_->Start(address);
  placement_->Start(engine_->router());
  {
    absl::MutexLock lock(&audience_->mutex);
    audience_->node = this;
  }
  membership_->Observe([audience = audience_](const Membership::View& view) {
    absl::MutexLock lock(&audience->mutex);
    if (audience->node != nullptr) audience->node->SetMembers(view);
  });
}

void ClusterNode::SetMembers(const Membership::View& view) {
  // The loops first: what comes from a new member is understood.
  for (size_t i = 0; i < loops_.size(); ++i) {
    engine_->loop(i)->Post(
        [loop = loops_[i].get(), detours = detours_[i].get(), duties = duties_[i].get(), view] {
          loop->SetMembers(view);
          detours->SetMembers(*view);
          duties->SetMembers(view);
        });
  }
  transport_->SetPeers(view->Places());
}

bool ClusterNode::OthersLead() const {
  const std::shared_ptr<const PlacementTable> table = placement_->table();
  for (uint32_t shard = 0; shard < engine_->options().shards; ++shard) {
    const NodeId leader = engine_->leaders()->NodeOf(ShardId(shard));
    const NodeId self = engine_->options().node;
    const bool is_kept = !table->is_placed() || table->rows[shard].Names(self);
    if (leader == self || (leader == NodeId() && is_kept)) return false;
  }
  return true;
}

bool ClusterNode::LeaveLeadership(MonotonicTime deadline) {
  bool others = false;
  for (const PeerStatus& peer : transport_->Status()) others |= peer.up;
  const auto others_lead = [this] { return OthersLead(); };
  absl::MutexLock lock(&leaders_mutex_);
  while (!OthersLead() && others && MonotonicTime::Now() < deadline) {
    for (size_t i = 0; i < loops_.size(); ++i) {
      engine_->loop(i)->Post([loop = loops_[i].get(), duties = duties_[i].get()] {
        loop->RefuseLeadership();
        duties->HandOver();
      });
    }
    leaders_mutex_.AwaitWithTimeout(absl::Condition(&others_lead),
                                    std::min(deadline - MonotonicTime::Now(), kHandOverEvery));
  }
  return OthersLead();
}

void ClusterNode::Stop() {
  {
    absl::MutexLock lock(&audience_->mutex);
    if (std::exchange(audience_->node, nullptr) != nullptr) placement_->Stop();
  }
  transport_->Stop();
}

void ClusterNode::Send(ShardId shard, PeerMessage message,
                       std::shared_ptr<const PinnedState> state) {
  loops_[engine_->LoopIndexOf(shard)]->Send(shard, std::move(message), std::move(state));
}

void ClusterNode::Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
                          Done done) {
  loops_[engine_->LoopIndexOf(shard)]->Forward(to, shard, std::move(request), std::move(done));
}

NodeId ClusterNode::NodeOf(ReplicaId replica) const { return membership_->Get()->NodeOf(replica); }

ReplicaId ClusterNode::ReplicaOfNode(NodeId node) const {
  return membership_->Get()->ReplicaOf(node);
}

uint32_t ClusterNode::GenerationOfFirstShard() const {
  // The table learns of a recovery some seconds after the shard has a leader.
  return std::max(GenerationOf(engine_->leaders()->Get(ShardId(0)).term),
                  RecoveriesKnownTo(*placement_->table()));
}

void ClusterNode::OnClusterRecord(const ClusterRecordRow& record) {
  absl::StatusOr<MembersView> members = DecodeMembers(record.record);
  if (members.ok()) {
    membership_->Update(*std::move(members));
  } else if (options_.on_problem) {
    options_.on_problem(members.status());
  }
}

void ClusterNode::AskReplicas(absl::AnyInvocable<void(std::vector<ReplicaProgress>) &&> done) {
  struct Asked {
    absl::Mutex mutex;
    size_t loops_left ABSL_GUARDED_BY(mutex) = 0;
    std::vector<ReplicaProgress> replicas ABSL_GUARDED_BY(mutex);
    absl::AnyInvocable<void(std::vector<ReplicaProgress>) &&> done;
  };
  const auto asked = std::make_shared<Asked>();
  asked->done = std::move(done);
  {
    absl::MutexLock lock(&asked->mutex);
    asked->loops_left = loops_.size();
  }
  for (size_t i = 0; i < loops_.size(); ++i) {
    engine_->loop(i)->Post([this, asked, i] {
      std::vector<ReplicaProgress> all;
      for (const ShardId shard : ShardsOf(i)) {
        const std::optional<ReplicaProgress> progress =
            ProgressOf(shard, *engine_->group(shard), *engine_->shard(shard));
        if (progress.has_value()) all.push_back(*progress);
      }
      {
        absl::MutexLock lock(&asked->mutex);
        asked->replicas.insert(asked->replicas.end(), all.begin(), all.end());
        if (--asked->loops_left > 0) return;
        all = std::move(asked->replicas);
      }
      std::sort(all.begin(), all.end(),
                [](const auto& a, const auto& b) { return a.shard < b.shard; });
      std::move(asked->done)(std::move(all));
    });
  }
}

std::vector<PeerStatus> ClusterNode::PeersStatus() const {
  std::vector<PeerStatus> peers = transport_->Status();
  const Ailments own = OwnAilments();
  for (PeerStatus& peer : peers) peer.up |= std::ranges::binary_search(own.broken_links, peer.node);
  return peers;
}

std::set<NodeId> ClusterNode::NodesUp() const {
  std::set<NodeId> up = {engine_->options().node};
  for (const PeerStatus& peer : PeersStatus()) {
    if (peer.up) up.insert(peer.node);
  }
  return up;
}

std::string ClusterNode::QuorumLoss() const {
  absl::MutexLock lock(&quorum_mutex_);
  return quorum_loss_;
}

void ClusterNode::TransferLeadership(ShardId shard, NodeId to) {
  const ReplicaId replica = membership_->Get()->ReplicaOf(to);
  engine_->loop(engine_->LoopIndexOf(shard))->Post([this, shard, replica] {
    const LeaderClient& client = *engine_->leader_client(shard);
    if (client.role().has_copy || client.shard()->leading()) {
      return engine_->group(shard)->TransferLeadership(replica);
    }
    // As a follower would pass it on.
    PeerMessage request;
    request.message.type = raft::MessageType::kTransferLeader;
    request.message.term = engine_->leaders()->Get(shard).term;
    request.message.to = client.leader();
    request.message.from = replica;
    Send(shard, std::move(request), nullptr);
  });
}

}  // namespace holdfast
