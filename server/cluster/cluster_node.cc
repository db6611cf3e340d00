#include "server/cluster/cluster_node.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "replication/node/group.h"
#include "server/cluster/moves/table_holder.h"

namespace holdfast {
namespace {

// How often a handing over that came to nothing is tried again.
constexpr absl::Duration kHandOverEvery = absl::Milliseconds(100);

std::vector<Executor*> LoopsOfEngine(const NodeEngine& engine) {
  std::vector<Executor*> loops;
  for (size_t i = 0; i < engine.loop_count(); ++i) loops.push_back(engine.loop(i));
  return loops;
}

}  // namespace

ClusterNode::ClusterNode(Options options, NodeEngine* engine, Membership* membership)
    : options_(std::move(options)),
      engine_(engine),
      membership_(membership),
      assembly_(AssemblyOptions(), LoopsOfEngine(*engine), engine->replicas(), membership) {
  CHECK_GT(options_.snapshot_bytes_per_second, 0u);
  transport_ = std::make_unique<PeerTransport>(MakeTransportOptions());
  for (const auto& loop : assembly_.loops()) loop.detours->Attach(transport_.get());
  engine->leaders()->Observe(
      [this](ShardId, const LeaderTable::Leader&) { absl::MutexLock lock(&leaders_mutex_); });
}

ClusterNode::~ClusterNode() { Stop(); }

ClusterAssembly::Options ClusterNode::AssemblyOptions() {
  ClusterAssembly::Options options = options_;
  options.loop.send.bytes_per_second = options_.snapshot_bytes_per_second;  // all loops share it
  options.hooks.on_quorum = [this](const QuorumReport& report) {
    {
      absl::MutexLock lock(&quorum_mutex_);
      quorum_loss_ = report.loss.empty() ? "" : QuorumText(report);
    }
    if (options_.hooks.on_quorum) options_.hooks.on_quorum(report);
  };
  return options;
}

TransportOptions ClusterNode::MakeTransportOptions() const {
  const NodeEngine::Options& engine = engine_->options();
  TransportOptions options = options_.transport;
  options.self = {.cluster_id = engine.cluster_id,
                  .node = engine.node,
                  .replica = ReplicaOf(engine.node, engine.disk),
                  .shards = engine.shards,
                  .incarnation = engine.incarnation,
                  .address = {},
                  .fenced_cluster_id = options_.transport.self.fenced_cluster_id};
  options.seed = engine.disk.value() ^ engine.incarnation;
  std::vector<EventLoop*> loops;
  for (size_t i = 0; i < engine_->loop_count(); ++i) {
    loops.push_back(engine_->loop(i));
    options.loops.push_back({.executor = loops[i], .handler = assembly_.loops()[i].detours.get()});
  }
  options.dialer = NewHttp2Dialer(std::move(loops), options_.new_tls_session);
  for (uint32_t shard = 0; shard < engine.shards; ++shard) {
    options.loop_of_shard.push_back(engine_->LoopIndexOf(ShardId(shard)));
  }
  return options;
}

void ClusterNode::Start(const std::string& address) {
  transport_->Start(address);
  placement()->Start(engine_->router());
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
  assembly_.SetMembers(view);
  transport_->SetPeers(view->Places());
}

bool ClusterNode::OthersLead() const {
  const std::shared_ptr<const PlacementTable> table = placement()->table();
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
    for (const auto& loop : assembly_.loops()) {
      loop.executor->Post([&loop] {
        loop.peers->RefuseLeadership();
        loop.duties->HandOver();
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
    if (std::exchange(audience_->node, nullptr) != nullptr) placement()->Stop();
  }
  transport_->Stop();
}

uint32_t ClusterNode::GenerationOfFirstShard() const {
  // The table learns of a recovery some seconds after the shard has a leader.
  return std::max(GenerationOf(engine_->leaders()->Get(ShardId(0)).term),
                  RecoveriesKnownTo(*placement()->table()));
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
    asked->loops_left = engine_->loop_count();
  }
  for (size_t i = 0; i < engine_->loop_count(); ++i) {
    engine_->loop(i)->Post([this, asked, i] {
      std::vector<ReplicaProgress> all;
      for (const ShardId shard : assembly_.ShardsOf(i)) {
        const std::optional<ReplicaProgress> progress =
            ProgressOf(shard, engine_->group(shard), *engine_->shard(shard));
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
    assembly_.Send(shard, std::move(request), nullptr);
  });
}

}  // namespace holdfast
