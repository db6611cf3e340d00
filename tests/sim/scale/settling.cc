#include "tests/sim/scale/settling.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "replication/raft/testing/describe.h"
#include "server/cluster/placement/planner.h"
#include "server/cluster/status/state_watch.h"
#include "server/engine/codec/row_keys.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

bool HasRows(const Disk& disk, ShardId shard) {
  const KeyRange range = ShardRange(shard);
  const auto snapshot = disk.state.Snapshot();
  return std::ranges::any_of(kAllTables, [&](Table table) {
    return snapshot->ApproximateSize(table, range.begin, range.end).value() > 0;
  });
}

// The fewest of `count` replicas that must share a zone, if they are on these nodes.
size_t FewestInOneZone(const Cluster& cluster, const std::vector<NodeId>& nodes, size_t count) {
  std::map<std::string, size_t> sizes;
  for (const NodeId node : nodes) ++sizes[cluster.node(node).zone()];
  for (size_t most = 1; most < count; ++most) {
    size_t room = 0;
    for (const auto& [zone, size] : sizes) room += std::min(size, most);
    if (room >= count) return most;
  }
  return count;
}

std::string FlawOfRow(Cluster& cluster, const PlacementRow& row,
                      const std::vector<NodeId>& eligible) {
  const uint32_t replicas = cluster.tables().table().settings.replicas;
  if (row.is_open()) return "it is open";
  if (replicas == kAllReplicas) return "there is a row, though all nodes are to keep all shards";
  // Nodes that drain or are dead keep the replicas that fit nowhere else.
  if (eligible.size() < std::max<size_t>(replicas, row.voters.size())) return "";
  if (row.voters.size() < replicas) return "it has too few voters";
  if (!std::ranges::includes(eligible, row.voters)) return "a voter is dead, drains or leaves";
  const size_t fewest = FewestInOneZone(cluster, eligible, row.voters.size());
  const bool is_crowded = cluster.tables().MostInOneZone(row.voters) > fewest;
  return is_crowded && row.pinned.empty() ? "it could be spread over more zones" : "";
}

std::string FlawOfGroup(Cluster& cluster, ShardId shard) {
  const PlacementTable& table = cluster.tables().table();
  Replica* const leader = cluster.judge(shard).Leader();
  if (leader == nullptr) return "it has no leader";
  const NodeId planned = table.is_placed() ? table.rows[shard.value()].leader : NodeId();
  if (planned != NodeId() && planned != leader->process().id() &&
      cluster.node(planned).process() != nullptr) {
    return absl::StrCat("node ", planned.value(), " does not lead it");
  }
  raft::Configuration wanted;
  for (const auto& [id, member] : cluster.members().members) {
    const bool learns = member.state == MemberState::kLearner;
    const bool votes = table.is_placed() ? table.rows[shard.value()].HasVoter(id) : !learns;
    const Node& node = cluster.node(id);
    if (votes || learns) (votes ? wanted.voters : wanted.learners).push_back(node.replica());
    if (node.process() == nullptr) continue;
    Replica& replica = node.process()->at(shard);
    if (node.process()->shared().leaders()->NodeOf(shard) != leader->process().id()) {
      return absl::StrCat("node ", id.value(), " does not know its leader");
    }
    if (votes || learns) {
      const AppliedRow& own = replica.shard().applied();
      const AppliedRow& led = leader->shard().applied();
      if (own.index == led.index && own.state_hash == led.state_hash) continue;
      return absl::StrCat("node ", id.value(), " differs from the leader");
    }
    if (!replica.group().is_vacant() || node.disk().log.Describe(shard).last != LogIndex() ||
        HasRows(node.disk(), shard)) {
      return absl::StrCat("node ", id.value(), " has a stray replica");
    }
  }
  std::ranges::sort(wanted.voters);
  std::ranges::sort(wanted.learners);
  const raft::Configuration& actual = cluster.judge(shard).configuration();
  return actual == wanted ? "" : "its group has " + raft::DescribeConfiguration(actual);
}

// Whether the planner would still act if the nodes stayed as they are.
bool HasPlans(Cluster& cluster) {
  ClusterFacts facts;
  for (const auto& [id, member] : cluster.members().members) {
    const Node& node = cluster.node(id);
    facts[id] = {.is_up = node.process() != nullptr,
                 .for_micros = 3'600 * kSecond,
                 .was_heard = true,
                 .zone = node.zone(),
                 .placement_version = cluster.tables().table().version};
  }
  const PlacementTable& table = cluster.tables().table();
  return !ForecastPlacement({table, cluster.members(), facts, cluster.shape().shards})
              .moves.empty();
}

}  // namespace

std::string WhyUnsettled(Cluster& cluster) {
  const PlacementTable& table = cluster.tables().table();
  const std::vector<NodeId> eligible = cluster.EligibleNodes(table);
  if (table.is_placed() != (table.settings.replicas != kAllReplicas) ||
      (table.version == 0 && cluster.shape().beginning == Beginning::kWished)) {
    return "the rows do not follow the setting";
  }
  if (cluster.tables().catalog_version() != table.version) return "the catalog lacks the table";
  for (uint32_t shard = 0; shard < table.rows.size(); ++shard) {
    const std::string flaw = FlawOfRow(cluster, table.rows[shard], eligible);
    if (flaw.empty()) continue;
    return absl::StrCat("shard ", shard, " on ", Describe(table.rows[shard]), ": ", flaw);
  }
  for (const auto& [id, member] : cluster.members().members) {
    const Node& node = cluster.node(id);
    if (member.state == MemberState::kLeaving) return absl::StrCat("node ", id.value(), " leaves");
    if (node.process() != nullptr && node.disk().table.version != table.version) {
      return absl::StrCat("node ", id.value(), " has table ", node.disk().table.version);
    }
  }
  for (uint32_t shard = 0; shard < cluster.shape().shards; ++shard) {
    const std::string flaw = FlawOfGroup(cluster, ShardId(shard));
    if (!flaw.empty()) return absl::StrCat("shard ", shard, ": ", flaw);
  }
  return HasPlans(cluster) ? "the planner has further moves to make" : "";
}

bool Settle(Cluster& cluster, int64_t span) {
  World& world = cluster.world();
  const int64_t began = world.now();
  // A node looks at its disk once a second, and its next ping tells the planner.
  int64_t scarce_until = 0;
  for (const auto& node : cluster.nodes()) {
    scarce_until = std::max(scarce_until, node->ailments().scarce_until + 2 * kSecond);
  }
  const auto is_settled = [&] {
    // The planner acts once a second.
    const int64_t quiet_since = std::max(cluster.tables().changed_at(), scarce_until);
    return world.now() > quiet_since + 1'200 * kMillisecond && WhyUnsettled(cluster).empty();
  };
  if (!world.AdvanceUntil(is_settled, span)) {
    world.Fail("the cluster settles", WhyUnsettled(cluster));
    return false;
  }
  world.Trace("the cluster has settled");
  world.stats().heal_micros = world.stats().heal_micros_max =
      static_cast<uint64_t>(world.now() - began);
  return true;
}

bool StayStill(Cluster& cluster) {
  World& world = cluster.world();
  const uint64_t moves = world.stats().replica_moves;
  if (!world.Advance(kStillFor)) return false;
  if (world.stats().replica_moves == moves) return true;
  world.Fail("a settled cluster is still", "a further move has begun");
  return false;
}

void CheckDamageIsNoticed(Cluster& cluster) {
  const ShardId shard(static_cast<uint32_t>(cluster.shape().seed % cluster.shape().shards));
  const PlacementTable& table = cluster.tables().table();
  std::vector<v1::NodeStatus> others;
  for (const auto& node : cluster.nodes()) {
    if (node->process() == nullptr || node->process()->at(shard).group().is_vacant()) continue;
    const AppliedRow& applied = node->process()->at(shard).shard().applied();
    v1::ReplicaStatus& status = *others.emplace_back().add_replicas();
    status.set_shard(shard.value());
    status.set_applied_index(applied.index.value());
    status.set_state_hash(applied.state_hash);
  }
  v1::NodeStatus own = others.back();
  others.pop_back();
  const size_t members = cluster.members().members.size();
  const size_t keepers = table.is_placed() ? table.rows[shard.value()].voters.size() : members;
  const auto agrees = [&own](const v1::NodeStatus& other) {
    return other.replicas(0).applied_index() == own.replicas(0).applied_index();
  };
  if (2 * static_cast<size_t>(std::ranges::count_if(others, agrees)) <= keepers) return;
  const std::string sound = DifferenceFromMajority(own, others, members, table);
  own.mutable_replicas(0)->set_state_hash(own.replicas(0).state_hash() ^ 2);
  if (sound.empty() && !DifferenceFromMajority(own, others, members, table).empty()) return;
  cluster.world().Fail("damaged replicas are noticed",
                       sound.empty() ? absl::StrCat("not in shard ", shard.value()) : sound);
}

}  // namespace holdfast::sim::scale
