#include "tests/sim/scale/lasting_run.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "tests/sim/scale/chores.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/lasting_plan.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {
namespace {

// The leaders are balanced by then.
constexpr int64_t kWarmUp = 9 * kSecond;
constexpr int64_t kEpisodesFor = 18 * kSecond;
constexpr int64_t kSettledFor = 10 * kSecond;
constexpr int64_t kProbeEvery = 150 * kMillisecond;

class LastingRun {
 public:
  LastingRun(uint64_t seed, std::FILE* trace)
      : world_(trace), random_(seed), cluster_(&world_, DrawLastingShape(seed)) {}

  RunResult Run() {
    world_.Trace(Describe(cluster_.shape()));
    world_.Advance(kWarmUp);
    plan_ = DrawLastingPlan(cluster_, random_);
    world_.Trace("== ", Describe(plan_));
    if (plan_.kind == LastingPlan::Kind::kMinority) RunBesideMinority();
    if (plan_.kind == LastingPlan::Kind::kSlowDisks) RunOnSlowDisks();
    if (plan_.kind == LastingPlan::Kind::kOldNodes) RunOldNodes();
    RunResult result = world_.Result();
    if (result.violation.has_value()) {
      absl::StrAppend(&result.violation->what, " (", Describe(plan_), ")");
    }
    return result;
  }

 private:
  void RunBesideMinority() {
    for (const ShardId shard : plan_.stopped) cluster_.GiveUp(shard);
    for (const ShardId shard : plan_.stopped) chores_.Stock(shard, HealthyNode());
    // Jobs, leases and calls are under way when the faults strike.
    cluster_.Disturb(3 * kSecond);
    BeginEpisodes(kEpisodesFor);
    world_.Advance(kSecond + DrawUpTo(random_, kSecond));
    const int64_t patience = plan_.sick.empty() ? 2 * kSecond : 5 * kSecond;
    for (const ShardId shard : plan_.healthy) Probe(shard, HealthyNode(), world_.now(), patience);
    Strike();
    world_.AdvanceUntil([this] { return cluster_.IsCalm(world_.now()); }, kEpisodesFor);
    for (const ShardId shard : plan_.healthy) chores_.Begin(shard, AnyOf(plan_.healthy), random_);
    for (const ShardId shard : plan_.stopped) chores_.Knock(shard);
    world_.Advance(kEpisodesFor - 6 * kSecond);
    // Repairs move leaders.
    const bool repairs = cluster_.shape().repair_after < 60 * kSecond &&
                         cluster_.shape().beginning == Beginning::kPlaced;
    const int64_t settled = world_.now();
    world_.Advance(kSettledFor);
    if (!repairs) ExpectNoElection("leaders settle", settled);
    ExpectSickDisksKnown();
    is_probing_ = false;
    Drain();
    chores_.Finish();
  }

  void RunOnSlowDisks() {
    cluster_.Disturb(kForGood);
    const int64_t began = world_.now();
    const bool stand_still = plan_.slow_by > 5 * kSecond;
    BeginEpisodes(kEpisodesFor / 2);
    world_.Advance(kSecond);
    for (const auto& node : cluster_.nodes()) {
      if (stand_still) node->process()->HangDisk(plan_.slow_by);
      if (!stand_still) SlowDown(node.get(), kEpisodesFor);
    }
    for (int64_t waited = 0; waited < kEpisodesFor + kSettledFor; waited += kSecond) {
      world_.Advance(kSecond);
      ExpectSickDisksKnown();
    }
    ExpectNoElection("slow disks keep leaders", began);
    Drain();
  }

  void RunOldNodes() {
    cluster_.links().weather().has_old_nodes = true;
    Strike();
    world_.Advance(2 * kSettledFor);
    ExpectNoElection("leaders settle", world_.now() - kSettledFor);
  }

  ShardId AnyOf(const std::vector<ShardId>& shards) { return shards[random_.Below(shards.size())]; }

  NodeId HealthyNode() {
    for (;;) {
      const NodeId node(random_.Between(1, cluster_.shape().founders));
      if (!plan_.sick.contains(node)) return node;
    }
  }

  void BeginEpisodes(int64_t span) {
    for (int64_t at = 0; at < span; at += DrawUpTo(random_, 1'500 * kMillisecond)) {
      Clients::Script script;
      if (!plan_.stopped.empty() && random_.Chance(2, 3)) {
        script.idle_queue = chores_.QueueOf(AnyOf(plan_.stopped), random_.Chance(1, 2));
      }
      world_.After(at,
                   [this, script, seed = random_.Next()] { clients_.BeginEpisode(seed, script); });
    }
  }

  // --- The faults.

  void Strike() {
    world_.Trace("== the faults strike");
    for (const auto& [id, illness] : plan_.sick) Infect(&cluster_.node(id), illness);
    Links& links = cluster_.links();
    for (const BrokenLink& link : plan_.links) {
      ++world_.stats().partitions;
      if (link.kind == BrokenLink::Kind::kSilent) links.Cut(link.from, link.to, kForGood);
      if (link.kind != BrokenLink::Kind::kSilent) links.Refuse(link.from, link.to);
      if (link.kind == BrokenLink::Kind::kRefused) links.Refuse(link.to, link.from);
    }
    world_.stats().stopped_shards += plan_.stopped.size();
  }

  void SlowDown(Node* node, int64_t span) {
    node->ailments().slow_until = world_.now() + span;
    node->ailments().slow_by = plan_.slow_by;
  }

  void Infect(Node* node, Illness illness) {
    ++world_.stats().sick_nodes;
    if (!StillServes(illness)) cluster_.Desert(node->id());
    switch (illness) {
      case Illness::kHungDisk:
        return node->process()->HangDisk(kForGood);
      case Illness::kCrawlingDisk:
        return SlowDown(node, kForGood);
      case Illness::kFullDisk:
        node->ailments().full_until = kForGood;
        return;
      case Illness::kBrokenDisk:
        return node->Crash(Links::Exit::kNoticed);
      case Illness::kPowerCut:
        return node->Crash(Links::Exit::kSilent);
      case Illness::kPaused:
        node->ailments().paused_until = kForGood;
        return node->process()->Pause(kForGood);
      case Illness::kStuttering:
        return Stutter(node);
      case Illness::kIsolated:
      case Illness::kCount:
        for (const auto& peer : cluster_.nodes())
          cluster_.links().Cut(node->id(), peer->id(), kForGood);
    }
  }

  void Stutter(Node* node) {
    const int64_t pause = 1'200 * kMillisecond + DrawUpTo(random_, 2 * kSecond);
    node->ailments().paused_until = world_.now() + pause;
    node->process()->Pause(pause);
    world_.After(pause + DrawUpTo(random_, 300 * kMillisecond), [this, node] { Stutter(node); });
  }

  // --- The rules.

  // Enqueues one job after the other. `last`: when the one before was acknowledged.
  void Probe(ShardId shard, NodeId node, int64_t last, int64_t patience) {
    if (!is_probing_) return;
    const auto is_taken = std::make_shared<bool>(false);
    world_.After(last + patience - world_.now(), [=, this] {
      if (*is_taken) return;
      world_.Fail("a healthy shard takes jobs",
                  absl::StrCat("shard ", shard.value(), " has taken none at node ", node.value(),
                               " since ", last / kMillisecond, " ms"));
    });
    chores_.Enqueue(node, QueueIn(shard, cluster_.shape().shards, "probe"), [=, this] {
      *is_taken = true;
      RunStats& stats = world_.stats();
      const auto pause = static_cast<uint64_t>(world_.now() - last);
      stats.heal_micros = stats.heal_micros_max = std::max(stats.heal_micros_max, pause);
      world_.After(kProbeEvery,
                   [=, this, now = world_.now()] { Probe(shard, node, now, patience); });
    });
  }

  void ExpectNoElection(const char* rule, int64_t since) {
    for (const ShardId shard : plan_.healthy) {
      const int64_t elected = cluster_.judge(shard).led_since();
      if (elected <= since) continue;
      world_.Fail(rule, absl::StrCat("shard ", shard.value(), " has a new leader since ",
                                     elected / kMillisecond, " ms"));
    }
  }

  void ExpectSickDisksKnown() {
    for (const auto& node : cluster_.nodes()) {
      if (node->process() == nullptr || plan_.sick.contains(node->id())) continue;
      const std::shared_ptr<const ClusterFacts> facts = node->process()->agent().facts();
      for (const auto& [other, heard] : *facts) {
        const auto illness = plan_.sick.find(other);
        if (illness != plan_.sick.end() && !StillServes(illness->second)) continue;
        const bool is_sick = illness != plan_.sick.end() && illness->second != Illness::kFullDisk;
        if (heard.ailments.has_sick_disk == is_sick) continue;
        world_.Fail("sick disks are known",
                    absl::StrCat("node ", node->id().value(), " takes the disk of node ",
                                 other.value(), " for ", is_sick ? "well" : "sick"));
      }
    }
  }

  void Drain() {
    if (!world_.AdvanceUntil([this] { return clients_.IsIdle(); }, 40 * kSecond)) {
      clients_.FailAsStuck();
    }
  }

  World world_;
  Prng random_;
  Cluster cluster_;
  Clients clients_{&cluster_};
  Chores chores_{&cluster_};
  LastingPlan plan_;
  bool is_probing_ = true;
};

}  // namespace

RunResult RunLasting(uint64_t seed, std::FILE* trace) { return LastingRun(seed, trace).Run(); }

}  // namespace holdfast::sim::scale
