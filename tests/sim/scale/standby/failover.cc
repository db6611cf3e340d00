#include "tests/sim/scale/standby/failover.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "replication/raft/types.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kFencedStopMax = 3 * kSecond;
constexpr int64_t kStartingNodeWaits = 10 * kSecond;
// An election that has begun before the fence may still end.
constexpr int64_t kLocalElection = 50 * kMillisecond;

}  // namespace

Failover::Failover(Cluster* cluster, const StandbyFaults* faults)
    : cluster_(cluster),
      world_(cluster->world()),
      faults_(faults),
      random_(cluster->shape().seed ^ 0xfe9c) {
  cluster->hooks().on_fenced = [this](NodeId node) { OnFenced(node); };
}

void Failover::Run(Node* standby) {
  Cluster::Hooks& hooks = cluster_->hooks();
  hooks.on_leader_start = [this](NodeId node, ShardId shard) { OnLeaderStart(node, shard); };
  hooks.on_sent = [this](NodeId node, ShardId shard, const raft::Message& message) {
    if (message.type != raft::MessageType::kVote) return;
    handed_over_.erase({node, shard});
    if (message.transfer) handed_over_.emplace(node, shard);
  };
  const int64_t outage = kSecond + DrawUpTo(random_, kSecond);
  const int64_t apart =
      outage + DrawUpTo(random_, random_.Chance(1, 4) ? 13 * kSecond : 4 * kSecond);
  world_.Trace("== the regions are apart for ", apart / kMillisecond, " ms");
  cluster_->Disturb(kForGood);
  for (const auto& one : cluster_->nodes()) {
    for (const auto& other : cluster_->nodes()) {
      if (!one->is_founder() || other->is_founder()) continue;
      cluster_->links().Cut(one->id(), other->id(), apart);
    }
  }
  if (random_.Chance(2, 3)) CutPower(outage);
  world_.Advance(outage / 2);

  world_.Trace("== node ", standby->id().value(), " takes over");
  took_over_at_ = world_.now();
  standby->Crash(Links::Exit::kNoticed);
  cluster_->links().PutStranger(standby->id(), standby->replica());
  world_.Advance(apart);

  const auto runs_on = [this](const auto& node) {
    return node->process() != nullptr && !faults_->HasLastingFault(node->id());
  };
  // A dead connection may take 8 s to break.
  world_.AdvanceUntil([&] { return std::ranges::none_of(cluster_->nodes(), runs_on); },
                      10 * kSecond + kFencedStopMax);
  for (const auto& node : cluster_->nodes()) {
    if (!runs_on(node)) continue;
    world_.Fail("the fence stops every old node",
                absl::StrCat("node ", node->id().value(), " still runs"));
  }
}

void Failover::CutPower(int64_t span) {
  for (const auto& node : cluster_->nodes()) {
    if (!node->is_founder() || node->process() == nullptr) continue;
    node->Crash(Links::Exit::kSilent);
    ++world_.stats().held_starts;
    world_.After(span + DrawUpTo(random_, 400 * kMillisecond), [&node] { node->Start(); });
  }
}

void Failover::OnFenced(NodeId node) {
  if (world_.now() < took_over_at_) {
    return world_.Fail("no other node is fenced",
                       absl::StrCat("node ", node.value(), " stops, but no standby took over"));
  }
  if (!fenced_at_.try_emplace(node, world_.now()).second) return;
  world_.Trace("node ", node.value(), " is fenced");
  ++world_.stats().fenced_nodes;
  world_.After(DrawUpTo(random_, kFencedStopMax),
               [this, node] { cluster_->node(node).Crash(Links::Exit::kNoticed); });
}

void Failover::OnLeaderStart(NodeId node, ShardId shard) {
  if (handed_over_.contains({node, shard})) return;
  const auto fail = [&](const char* rule, int64_t since) {
    world_.Fail(rule, absl::StrCat("node ", node.value(), " leads shard ", shard.value(), " after ",
                                   (world_.now() - since) / kMillisecond, " ms"));
  };
  const auto fenced = fenced_at_.find(node);
  if (fenced != fenced_at_.end() && world_.now() > fenced->second + kLocalElection) {
    fail("a fenced node never leads again", fenced->second);
  }
  const int64_t started = cluster_->node(node).started_at();
  if (started > took_over_at_ && world_.now() < started + kStartingNodeWaits) {
    fail("a starting node waits for its standbys", started);
  }
}

}  // namespace holdfast::sim::scale
