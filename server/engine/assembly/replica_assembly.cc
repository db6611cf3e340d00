#include "server/engine/assembly/replica_assembly.h"

#include <utility>

namespace holdfast {

ReplicaAssembly::ReplicaAssembly(const Options& options)
    : options_(options),
      leaders_(options.shards),
      holders_(options.node, options.incarnation),
      pins_(options.pins) {}

ShardReplica* ReplicaAssembly::Add(ShardReplica::Options options, ShardReplica::Parts parts) {
  const ShardId id(static_cast<uint32_t>(replicas_.size()));
  options.shard.shard = options.shard.machine.shard = id;
  options.group.shard = options.client.shard = id;
  options.shard.machine.shards = options_.shards;
  options.shard.node = options_.node;
  options.shard.incarnation = options.group.incarnation = options_.incarnation;
  options.group.self = options.client.self = options_.self;
  parts.shard.holders = &holders_;
  parts.shard.overlay_bytes = &overlay_bytes_;
  parts.shard.node_hot_jobs = &hot_jobs_;
  parts.shard.pins = &pins_;
  parts.shard.paces = &paces_;
  parts.shard.on_lost = [this] { OnLost(); };
  if (id == ShardId(0)) {
    parts.shard.on_cluster_record = [this](const ClusterRecordRow& record) {
      if (peers_ != nullptr) peers_->OnClusterRecord(record);
    };
  }
  return replicas_.emplace_back(std::make_unique<ShardReplica>(this, id, options, parts)).get();
}

std::unique_ptr<Router> ReplicaAssembly::NewRouter(const Admission::Limits& limits,
                                                   EngineInfo info) {
  std::vector<LeaderClientOnLoop> clients;
  clients.reserve(replicas_.size());
  for (const auto& replica : replicas_) clients.push_back({replica->loop(), replica->client()});
  info.node = options_.node;
  info.shards = options_.shards;
  return std::make_unique<Router>(std::move(clients), &holders_, limits, info, &gate_);
}

// One shard has declared this node lost. The holders are gone for the other shards too.
void ReplicaAssembly::OnLost() {
  if (options_.on_lost) return options_.on_lost();
  for (const auto& replica : replicas_) {
    replica->loop()->Post([kept = replica.get()] { kept->AnnounceLoss(); });
  }
}

void ReplicaAssembly::Forward(ReplicaId to, ShardId shard,
                              std::shared_ptr<const std::string> request, Done done) {
  if (peers_ != nullptr) return peers_->Forward(to, shard, std::move(request), std::move(done));
  at(shard)->loop()->Post(
      [done = std::move(done)]() mutable { std::move(done)(Result::kNotSent, nullptr); });
}

ReplicaId ReplicaAssembly::ReplicaOfNode(NodeId node) const {
  return peers_ == nullptr ? ReplicaId() : peers_->ReplicaOfNode(node);
}

}  // namespace holdfast
