#include "tests/sim/scale/placement_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "base/prng.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/faults.h"
#include "tests/sim/scale/operator.h"
#include "tests/sim/scale/settling.h"
#include "tests/sim/scale/world.h"
#include "tests/sim/seed_pool.h"

namespace holdfast::sim::scale {
namespace {

// Wherever a node was declared lost, one of its workers must get a job again.
void ReturnToWork(Cluster& cluster, Clients& clients) {
  for (const auto& node : cluster.nodes()) {
    if (node->process() == nullptr || node->fate() != Node::Fate::kMember) continue;
    for (uint32_t i = 0; i < cluster.shape().shards; ++i) {
      const int64_t lost_at = cluster.judge(ShardId(i)).LostAt(node->id());
      if (lost_at < node->started_at() + kLostAfter) continue;
      clients.BeginEpisode(static_cast<uint64_t>(lost_at),
                           {node->id(), ShardId(i), Clients::Habit::kDelete});
    }
  }
}

// Repair waits for a zone that is wholly down. The founders' wish and the return to "all" wait for
// every member. Then the operator must remove a dead node.
void RemoveTheDead(Cluster& cluster, Operator& admin) {
  for (const auto& dead : cluster.nodes()) {
    if (dead->fate() != Node::Fate::kDead) continue;
    const auto is_neighbour = [&](NodeId node) {
      return cluster.node(node).zone() == dead->zone();
    };
    const PlacementTable& table = cluster.tables().table();
    const bool is_awaited = table.version == 0
                                ? cluster.shape().beginning == Beginning::kWished
                                : table.settings.replicas == kAllReplicas && table.is_placed();
    const bool can_be_repaired =
        !is_awaited && std::ranges::any_of(cluster.EligibleNodes(table), is_neighbour);
    if (!can_be_repaired || cluster.shape().seed % 2 == 0) admin.Remove(dead.get());
  }
}

}  // namespace

RunResult RunPlacement(const Plan& plan, std::FILE* trace) {
  World world(trace);
  world.Trace(Describe(plan.shape));
  Cluster cluster(&world, plan.shape);
  Clients clients(&cluster);
  Operator admin(&cluster);
  Faults faults(&cluster, &clients, &admin, plan.faults_end);
  for (const Act& act : plan.acts) {
    world.After(act.at, [&] {
      if (act.deed == Deed::kEpisode) return clients.BeginEpisode(act.seed, {});
      world.Trace("== ", Describe(act));
      act.deed >= Deed::kCrash ? faults.Do(act) : admin.Do(act);
    });
  }
  const auto is_calm = [&] { return cluster.IsCalm(world.now()); };
  world.Advance(plan.faults_end);
  world.AdvanceUntil(is_calm, 60 * kSecond);
  ReturnToWork(cluster, clients);
  world.Advance(std::max<int64_t>(plan.end - world.now(), 0));
  admin.Retire();
  const auto is_idle = [&] { return admin.is_idle(); };
  if (world.AdvanceUntil(is_idle, 60 * kSecond)) RemoveTheDead(cluster, admin);
  if (!world.AdvanceUntil(is_idle, 60 * kSecond)) {
    world.Fail("progress", "a change of the members is never made");
  } else if (!world.AdvanceUntil([&] { return clients.IsIdle(); }, 40 * kSecond)) {
    clients.FailAsStuck();
  } else {
    admin.MakeRoomForLeavers();
    if (Settle(cluster, 150 * kSecond) && StayStill(cluster)) CheckDamageIsNoticed(cluster);
  }
  return world.Result();
}

Plan Shrink(Plan plan, const Violation& violation) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  for (size_t i = plan.acts.size(); i-- > 0 && std::chrono::steady_clock::now() < end;) {
    Plan smaller = plan;
    smaller.acts.erase(smaller.acts.begin() + static_cast<std::ptrdiff_t>(i));
    const RunResult result = RunInChild([&] { return RunPlacement(smaller, nullptr); }, nullptr);
    if (result.violation.has_value() && result.violation->rule == violation.rule) {
      plan = std::move(smaller);
    }
  }
  return plan;
}

}  // namespace holdfast::sim::scale
