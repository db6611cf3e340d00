#include "tests/sim/scale/lasting_plan.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <set>

#include "absl/strings/str_cat.h"

namespace holdfast::sim::scale {
namespace {

constexpr int kLinksApartMax = 3;

bool IsLinkWhole(const LastingPlan& plan, NodeId one, NodeId other) {
  return std::ranges::none_of(plan.links, [&](const BrokenLink& link) {
    return std::minmax(link.from, link.to) == std::minmax(one, other);
  });
}

// Whether all nodes that still serve can reach each other over a few whole links.
bool AreServersConnected(const LastingPlan& plan, uint32_t nodes) {
  std::set<NodeId> serving;
  for (uint32_t i = 1; i <= nodes; ++i) {
    const auto sick = plan.sick.find(NodeId(i));
    if (sick == plan.sick.end() || StillServes(sick->second)) serving.emplace(i);
  }
  return std::ranges::all_of(serving, [&](NodeId first) {
    std::set<NodeId> reached = {first};
    for (int apart = 0; apart < kLinksApartMax; ++apart) {
      for (const NodeId from : std::set<NodeId>(reached)) {
        for (const NodeId to : serving) {
          if (IsLinkWhole(plan, from, to)) reached.insert(to);
        }
      }
    }
    return reached == serving;
  });
}

bool HasHealthyMajority(const LastingPlan& plan, const std::vector<NodeId>& voters) {
  for (uint32_t chosen = 1; chosen < 1U << voters.size(); ++chosen) {
    bool is_healthy = 2 * static_cast<size_t>(std::popcount(chosen)) > voters.size();
    for (size_t i = 0; i < voters.size(); ++i) {
      if ((chosen >> i & 1) == 0) continue;
      is_healthy &= !plan.sick.contains(voters[i]);
      for (size_t k = 0; k < i; ++k) {
        is_healthy &= (chosen >> k & 1) == 0 || IsLinkWhole(plan, voters[i], voters[k]);
      }
    }
    if (is_healthy) return true;
  }
  return false;
}

void SortShards(Cluster& cluster, LastingPlan* plan) {
  for (uint32_t shard = 0; shard < cluster.shape().shards; ++shard) {
    std::vector<NodeId> voters;
    for (const ReplicaId replica : cluster.judge(ShardId(shard)).configuration().voters) {
      voters.push_back(cluster.members().NodeOf(replica));
    }
    (HasHealthyMajority(*plan, voters) ? plan->healthy : plan->stopped).emplace_back(shard);
  }
}

BrokenLink DrawBrokenLink(uint32_t nodes, Prng& random) {
  const uint64_t from = random.Below(nodes);
  return {.from = NodeId(1 + from),
          .to = NodeId(1 + (from + random.Between(1, nodes - 1)) % nodes),
          .kind = static_cast<BrokenLink::Kind>(random.Below(3))};
}

LastingPlan DrawMinority(const Shape& shape, Prng& random) {
  LastingPlan plan;
  const uint32_t nodes = shape.founders;
  for (uint64_t left = random.Below(nodes / 2 + 1); left > 0; --left) {
    // Sick disks are the hardest to notice, so they come more often.
    const auto kinds =
        static_cast<uint64_t>(random.Chance(1, 3) ? Illness::kFullDisk : Illness::kCount);
    plan.sick[NodeId(random.Between(1, nodes))] = static_cast<Illness>(random.Below(kinds));
  }
  for (uint64_t left = random.Chance(1, 2) ? random.Between(1, nodes - 1) : 0; left > 0; --left) {
    plan.links.push_back(DrawBrokenLink(nodes, random));
  }
  plan.slow_by = 500 * kMillisecond + DrawUpTo(random, 2 * kSecond);
  return plan;
}

}  // namespace

Shape DrawLastingShape(uint64_t seed) {
  Shape shape = DrawPlan(seed).shape;
  Prng random(seed ^ 0x1a57);
  const bool is_placed = random.Chance(3, 5);
  shape.beginning = is_placed ? Beginning::kPlaced : Beginning::kUnplaced;
  shape.founders =
      static_cast<uint32_t>(is_placed ? random.Between(5, 7) : 3 + 2 * random.Below(2));
  shape.spares = 0;
  shape.shards = static_cast<uint32_t>(random.Between(3, 6));
  shape.repair_after = random.Chance(1, 4) ? 8 * kSecond : 600 * kSecond;
  shape.echoes = false;
  return shape;
}

LastingPlan DrawLastingPlan(Cluster& cluster, Prng& random) {
  const Shape& shape = cluster.shape();
  const uint64_t choice = random.Below(10);
  for (;;) {
    LastingPlan plan;
    if (choice == 0) {
      plan.kind = LastingPlan::Kind::kSlowDisks;
      plan.slow_by = random.Chance(1, 3) ? 12 * kSecond : DrawUpTo(random, 1'500 * kMillisecond);
    } else if (choice == 1 && shape.beginning == Beginning::kUnplaced) {
      plan.kind = LastingPlan::Kind::kOldNodes;
      plan.links = {DrawBrokenLink(shape.founders, random)};
    } else {
      plan = DrawMinority(shape, random);
      if (plan.sick.empty() && plan.links.empty()) continue;
    }
    SortShards(cluster, &plan);
    if (!plan.healthy.empty() && AreServersConnected(plan, shape.founders)) return plan;
  }
}

std::string Describe(const LastingPlan& plan) {
  constexpr std::array kIllnesses = {"has a hung disk",   "has a crawling disk", "has a full disk",
                                     "has a broken disk", "has no power",        "is paused",
                                     "stutters",          "is isolated"};
  constexpr std::array kLinks = {"silent", "refused", "refused one way"};
  constexpr std::array kKinds = {"a minority", "all disks are slow", "old nodes"};
  std::string text = kKinds[static_cast<size_t>(plan.kind)];
  for (const auto& [node, illness] : plan.sick) {
    absl::StrAppend(&text, "; node ", node.value(), " ", kIllnesses[static_cast<size_t>(illness)]);
  }
  for (const BrokenLink& link : plan.links) {
    absl::StrAppend(&text, "; link ", link.from.value(), "-", link.to.value(), " is ",
                    kLinks[static_cast<size_t>(link.kind)]);
  }
  for (const ShardId shard : plan.stopped)
    absl::StrAppend(&text, "; shard ", shard.value(), " stops");
  return absl::StrCat(text, "; slow disks add ", plan.slow_by / kMillisecond, " ms");
}

}  // namespace holdfast::sim::scale
