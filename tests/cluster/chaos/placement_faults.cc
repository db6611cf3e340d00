#include "tests/cluster/chaos/placement_faults.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "tests/cluster/chaos/faults.h"
#include "tests/cluster/chaos/shard_placer.h"

namespace holdfast::testing {
namespace {

std::vector<int> NodesOutside(const Cluster& cluster, const std::vector<int>& nodes) {
  std::vector<int> others = cluster.All();
  std::erase_if(others, [&](int node) { return std::ranges::count(nodes, node) > 0; });
  return others;
}

// Waits until exactly `nodes` vote in the shard, and no node has more or fewer copies than it
// should.
absl::Status AwaitShardOn(Cluster* cluster, uint32_t number, const std::set<int>& nodes) {
  const auto check = [&](const PlacementView& view) {
    const ShardPlacement& shard = view.shards(static_cast<int>(number));
    if (shard.has_move() || VotersOf(shard) != nodes) {
      return absl::UnavailableError("the move has not ended");
    }
    return cluster->RequireShardOn(number, nodes);
  };
  return cluster->placer()->Await(absl::StrCat("shard ", number, " does not move"), check).status();
}

// Waits until no shard has the node as a voter, or is still moving away from it.
absl::Status AwaitNodeEmptied(Cluster* cluster, int node) {
  const auto check = [node](const PlacementView& view) {
    for (const ShardPlacement& shard : view.shards()) {
      const bool is_leaving =
          std::ranges::count(shard.move().from_nodes(), static_cast<uint64_t>(node) + 1) > 0;
      if (!is_leaving && !VotersOf(shard).contains(node)) continue;
      return absl::UnavailableError(absl::StrCat("it votes in shard ", shard.shard()));
    }
    for (const auto& member : view.nodes()) {
      if (member.node_id() != static_cast<uint64_t>(node) + 1 || member.copies() == 0) continue;
      return absl::UnavailableError("it has not dropped its copies");
    }
    return absl::OkStatus();
  };
  return cluster->placer()
      ->Await(absl::StrCat("node ", node + 1, " is not emptied"), check)
      .status();
}

absl::Status OutlastZone(Cluster* cluster, Prng* random, const std::vector<int>& zone) {
  RETURN_IF_ERROR(cluster->placer()->AwaitLeadersAmong(NodesOutside(*cluster, zone)));
  return cluster->Rest(SomeTime(*cluster, random));
}

}  // namespace

absl::Status MoveAndReturn(Cluster* cluster, Prng* random) {
  ShardPlacer* const placer = cluster->placer();
  ASSIGN_OR_RETURN(const ShardPlacer::Move move, placer->PinElsewhere(random));
  RETURN_IF_ERROR(AwaitShardOn(cluster, move.shard, move.to));
  RETURN_IF_ERROR(placer->Pin(move.shard, move.from));
  RETURN_IF_ERROR(AwaitShardOn(cluster, move.shard, move.from));
  return placer->UnpinAll();
}

absl::Status CutPowerDuringMove(Cluster* cluster, Prng* random) {
  ASSIGN_OR_RETURN(const ShardPlacer::Move move, cluster->placer()->PinElsewhere(random));
  const auto has_begun = [&](const PlacementView& view) {
    const bool differs = VotersOf(view.shards(static_cast<int>(move.shard))) != move.from;
    return differs ? absl::OkStatus() : absl::UnavailableError("the shard has its old voters");
  };
  RETURN_IF_ERROR(cluster->placer()->Await("a move does not begin", has_begun).status());
  // The copy, the swap or the drop.
  RETURN_IF_ERROR(cluster->Rest(absl::Milliseconds(static_cast<int64_t>(random->Below(1500)))));
  std::vector<int> nodes;
  const uint64_t side = random->Below(3);
  if (side != 0) std::ranges::set_difference(move.from, move.to, std::back_inserter(nodes));
  if (side != 1) std::ranges::set_difference(move.to, move.from, std::back_inserter(nodes));
  RETURN_IF_ERROR(cluster->CutPower(nodes, random));
  RETURN_IF_ERROR(cluster->Rest(SomeTime(*cluster, random)));
  RETURN_IF_ERROR(cluster->Heal());
  return AwaitShardOn(cluster, move.shard, move.to);
}

absl::Status DrainAndUndo(Cluster* cluster, Prng* random) {
  const int node = cluster->Some(1, random)[0];
  RETURN_IF_ERROR(cluster->placer()->Order({"drain", absl::StrCat(node + 1)}));
  RETURN_IF_ERROR(AwaitNodeEmptied(cluster, node));
  RETURN_IF_ERROR(cluster->AwaitServes(node, cluster->placer()->patience()));
  RETURN_IF_ERROR(cluster->Rest(SomeTime(*cluster, random)));
  return cluster->placer()->Order({"drain", absl::StrCat(node + 1), "--undo"});
}

absl::Status KillDuringDrain(Cluster* cluster, Prng* random) {
  const std::string id = absl::StrCat(cluster->Some(1, random)[0] + 1);
  RETURN_IF_ERROR(cluster->placer()->Order({"drain", id}));
  RETURN_IF_ERROR(cluster->Rest(SomeTime(*cluster, random)));
  cluster->Kill(cluster->Some(1, random));
  RETURN_IF_ERROR(cluster->Rest(SomeTime(*cluster, random)));
  return cluster->placer()->Order({"drain", id, "--undo"});
}

absl::Status KillUntilRepaired(Cluster* cluster, Prng* random) {
  const int node = cluster->Some(1, random)[0];
  RETURN_IF_ERROR(cluster->placer()->AwaitDispensable({node}));
  cluster->Kill({node});
  RETURN_IF_ERROR(cluster->placer()->Order({"set", "--repair-after", "5s"}));
  RETURN_IF_ERROR(AwaitNodeEmptied(cluster, node));
  return cluster->placer()->Order({"set", "--repair-after", "10m"});
}

absl::StatusOr<std::vector<int>> AwaitSpareZone(Cluster* cluster, Prng* random) {
  const int zone = Cluster::ZoneOf(cluster->Some(1, random)[0]);
  std::vector<int> nodes = cluster->All();
  std::erase_if(nodes, [zone](int node) { return Cluster::ZoneOf(node) != zone; });
  RETURN_IF_ERROR(cluster->placer()->AwaitDispensable(nodes));
  return nodes;
}

absl::StatusOr<std::vector<int>> AwaitRingAroundFirstShard(Cluster* cluster, Prng* random) {
  const auto is_at_rest = [](const PlacementView& view) {
    const ShardPlacement& shard = view.shards(0);
    if (!shard.has_move() && shard.wait().empty() && shard.leader() != 0) return absl::OkStatus();
    return absl::UnavailableError("it moves, waits or has no leader");
  };
  ASSIGN_OR_RETURN(const PlacementView view,
                   cluster->placer()->Await("shard 0 does not come to rest", is_at_rest));
  const std::set<int> voters = VotersOf(view.shards(0));
  const int leader = static_cast<int>(view.shards(0).leader()) - 1;
  std::vector<int> ring = cluster->Some(cluster->size(), random);
  std::erase(ring, leader);
  std::stable_partition(ring.begin(), ring.end(), [&](int node) { return voters.contains(node); });
  ring.insert(ring.begin() + std::ssize(voters) / 2, leader);
  return ring;
}

absl::Status KillZone(Cluster* cluster, Prng* random) {
  ASSIGN_OR_RETURN(const std::vector<int> zone, AwaitSpareZone(cluster, random));
  cluster->Kill(zone);
  return OutlastZone(cluster, random, zone);
}

absl::Status CutPowerOfZone(Cluster* cluster, Prng* random) {
  ASSIGN_OR_RETURN(const std::vector<int> zone, AwaitSpareZone(cluster, random));
  RETURN_IF_ERROR(cluster->CutPower(zone, random));
  return OutlastZone(cluster, random, zone);
}

absl::Status CutOffZone(Cluster* cluster, Prng* random) {
  ASSIGN_OR_RETURN(const std::vector<int> zone, AwaitSpareZone(cluster, random));
  RETURN_IF_ERROR(cluster->Part(zone, NodesOutside(*cluster, zone)));
  return OutlastZone(cluster, random, zone);
}

}  // namespace holdfast::testing
