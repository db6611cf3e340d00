#include "tests/cluster/chaos/shard_placer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

// A node waits up to a second for the others before it answers.
constexpr absl::Duration kViewWithin = absl::Seconds(4);
// Each view makes a node ask all others.
constexpr absl::Duration kBetweenViews = absl::Milliseconds(150);
// The planner runs once a second.
constexpr absl::Duration kMoveBeginsWithin = absl::Seconds(3);

std::set<int> VotersBeforeMove(const ShardPlacement& shard) {
  std::set<int> voters = VotersOf(shard);
  for (const uint64_t id : shard.move().to_nodes()) voters.erase(static_cast<int>(id) - 1);
  for (const uint64_t id : shard.move().from_nodes()) voters.insert(static_cast<int>(id) - 1);
  return voters;
}

bool KeepsMajorityWithout(std::set<int> voters, const std::vector<int>& lost) {
  const size_t all = voters.size();
  for (const int node : lost) voters.erase(node);
  return voters.size() > all / 2;
}

absl::Status ShardIsNotYet(const ShardPlacement& shard, const char* what) {
  return absl::UnavailableError(absl::StrCat("shard ", shard.shard(), " ", what));
}

std::string DescribePlacement(const PlacementView& view) {
  std::string text = absl::StrCat("placement, version ", view.version(), ":\n");
  for (const auto& node : view.nodes()) absl::StrAppend(&text, "  ", node.ShortDebugString(), "\n");
  for (const ShardPlacement& shard : view.shards()) {
    absl::StrAppend(&text, "  ", shard.ShortDebugString(), "\n");
  }
  return text;
}

}  // namespace

std::set<int> VotersOf(const ShardPlacement& shard) {
  std::set<int> voters;
  for (const uint64_t id : shard.voters()) voters.insert(static_cast<int>(id) - 1);
  return voters;
}

std::set<uint32_t> ShardsOf(const PlacementView& view, int node) {
  std::set<uint32_t> shards;
  for (const ShardPlacement& shard : view.shards()) {
    if (VotersOf(shard).contains(node)) shards.insert(shard.shard());
  }
  return shards;
}

absl::Duration ShardPlacer::patience() const {
  return absl::Seconds(60) + absl::Seconds(3) * cluster_.options().shards;
}

absl::StatusOr<PlacementView> ShardPlacer::Look(const std::vector<int>& nodes) {
  std::vector<int> running = nodes;
  std::erase_if(running, [this](int node) { return !cluster_.Running(node); });
  if (running.empty()) return absl::UnavailableError("no node runs");
  const int node = running[looks_++ % running.size()];
  holdfast::Client client({.endpoint = cluster_.AddressOf(node), .timeout = kViewWithin});
  absl::StatusOr<PlacementView> view = client.Call<PlacementView>(
      "/holdfast.placement.v1.Placement/GetPlacement", placement::v1::GetPlacementRequest());
  if (!view.ok()) {
    return absl::UnavailableError(
        absl::StrCat("node ", node + 1, " says: ", view.status().message()));
  }
  if (view->version() < latest_.version()) {
    return absl::UnavailableError(absl::StrCat("node ", node + 1, " has an old placement"));
  }
  latest_ = *view;
  CountMoves(latest_);
  return view;
}

void ShardPlacer::CountMoves(const PlacementView& view) {
  if (!view.placed()) return;
  for (const ShardPlacement& shard : view.shards()) {
    const std::set<int> voters = VotersBeforeMove(shard);
    Homes& homes = homes_[shard.shard()];
    std::vector<int> arrived;
    std::ranges::set_difference(voters, homes.present, std::back_inserter(arrived));
    // A new cluster starts with every shard on every node. That makes no node a former home.
    if (homes.ever.empty() && shard.has_move()) continue;
    if (!homes.ever.empty() && !arrived.empty()) {
      ++moves_completed_;
      const auto is_former = [&](int node) { return homes.ever.contains(node); };
      if (std::ranges::any_of(arrived, is_former)) ++moves_back_;
    }
    homes.present = voters;
    homes.ever.insert(voters.begin(), voters.end());
  }
}

absl::StatusOr<PlacementView> ShardPlacer::AwaitAt(const std::vector<int>& nodes,
                                                   const std::string& what, const Check& check) {
  const absl::Status status = cluster_.Retry(what, patience(), [&]() -> absl::Status {
    const absl::StatusOr<PlacementView> view = Look(nodes);
    absl::Status missing = view.ok() ? check(*view) : view.status();
    if (!missing.ok()) StopSignal().WaitFor(kBetweenViews);
    return missing;
  });
  if (status.ok()) return latest_;
  return absl::Status(status.code(),
                      absl::StrCat(status.message(), "\n", DescribePlacement(latest_)));
}

absl::StatusOr<PlacementView> ShardPlacer::Await(const std::string& what, const Check& check) {
  return AwaitAt(cluster_.All(), what, check);
}

absl::StatusOr<PlacementView> ShardPlacer::AwaitSettled() {
  return Await("the placement does not settle", [](const PlacementView& view) {
    if (!view.placed() || !view.settled()) return absl::UnavailableError("it says so");
    const int wanted = std::min(static_cast<int>(view.settings().replicas()), view.nodes_size());
    for (const ShardPlacement& shard : view.shards()) {
      if (shard.voters_size() == wanted || (shard.shard() == 0 && shard.voters_size() == 5)) {
        continue;
      }
      return ShardIsNotYet(shard, "has a wrong number of voters");
    }
    return absl::OkStatus();
  });
}

absl::Status ShardPlacer::AwaitDispensable(const std::vector<int>& nodes) {
  const auto check = [&](const PlacementView& view) {
    for (const ShardPlacement& shard : view.shards()) {
      if (KeepsMajorityWithout(VotersOf(shard), nodes) &&
          KeepsMajorityWithout(VotersBeforeMove(shard), nodes)) {
        continue;
      }
      return ShardIsNotYet(shard, "would lose its majority");
    }
    for (const auto& node : view.nodes()) {
      const bool is_lost = std::ranges::count(nodes, static_cast<int>(node.node_id()) - 1) > 0;
      if (is_lost && !node.can_stop()) return absl::UnavailableError(node.stop_obstacle());
    }
    return absl::OkStatus();
  };
  return Await("the cluster cannot spare a node or a zone", check).status();
}

absl::Status ShardPlacer::AwaitLeadersAmong(const std::vector<int>& nodes) {
  const auto check = [&](const PlacementView& view) {
    for (const ShardPlacement& shard : view.shards()) {
      if (std::ranges::count(nodes, static_cast<int>(shard.leader()) - 1) > 0) continue;
      return ShardIsNotYet(shard, "has no leader among them");
    }
    return absl::OkStatus();
  };
  return AwaitAt(nodes, "the remaining nodes do not take over", check).status();
}

absl::StatusOr<ShardPlacer::Move> ShardPlacer::PinElsewhere(Prng* random) {
  Move move;
  const auto choose = [&](const PlacementView& view) {
    const ShardPlacement& shard =
        view.shards(static_cast<int>(random->Below(static_cast<uint64_t>(view.shards_size()))));
    move = {.shard = shard.shard(), .from = VotersOf(shard), .to = VotersOf(shard)};
    // Shard 0 has four voters on its way between three and five, and a pin cannot name four.
    if (move.from.size() % 2 == 0) return ShardIsNotYet(shard, "is being resized");
    for (const int target : cluster_.Some(static_cast<int>(cluster_.All().size()), random)) {
      if (move.from.contains(target)) continue;
      const auto source = std::ranges::find_if(move.from, [&](int voter) {
        return move.to.contains(voter) && Cluster::ZoneOf(voter) == Cluster::ZoneOf(target);
      });
      if (source == move.from.end()) continue;
      move.to.erase(*source);
      move.to.insert(target);
      if (random->Chance(2, 3)) break;
    }
    return move.to != move.from ? absl::OkStatus() : ShardIsNotYet(shard, "has nowhere to go");
  };
  RETURN_IF_ERROR(Await("no shard can move", choose).status());
  RETURN_IF_ERROR(Pin(move.shard, move.to));
  return move;
}

absl::Status ShardPlacer::Pin(uint32_t shard, const std::set<int>& nodes) {
  std::erase(pinned_, shard);
  if (pinned_.size() == kPinsMax) RETURN_IF_ERROR(UnpinOldest());
  pinned_.push_back(shard);
  const auto append_id = [](std::string* text, int node) { absl::StrAppend(text, node + 1); };
  return Order({"place", absl::StrCat(shard), absl::StrJoin(nodes, ",", append_id)});
}

absl::Status ShardPlacer::UnpinOldest() {
  const uint32_t shard = pinned_.front();
  pinned_.pop_front();
  return Order({"place", absl::StrCat(shard), "any"});
}

absl::Status ShardPlacer::UnpinAll() {
  while (!pinned_.empty()) RETURN_IF_ERROR(UnpinOldest());
  return absl::OkStatus();
}

absl::StatusOr<bool> ShardPlacer::AwaitAnyMove() {
  const absl::Time deadline = absl::Now() + kMoveBeginsWithin;
  do {
    const absl::StatusOr<PlacementView> view = Look(cluster_.All());
    if (view.ok() && std::ranges::any_of(view->shards(), &ShardPlacement::has_move)) return true;
    RETURN_IF_ERROR(cluster_.Rest(kBetweenViews));
  } while (absl::Now() < deadline);
  return false;
}

absl::Status ShardPlacer::Order(const std::vector<std::string>& arguments) {
  return cluster_.Retry(absl::StrCat("cluster ", absl::StrJoin(arguments, " ")), patience(),
                        [&] { return cluster_.RunCommand(arguments); });
}

}  // namespace holdfast::testing
