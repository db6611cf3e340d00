#include "tests/cluster/chaos/lasting_faults.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <iostream>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/status_macros.h"
#include "base/testing/flip_bit.h"
#include "tests/cluster/chaos/progress_probes.h"
#include "tests/cluster/chaos/shard_placer.h"
#include "tests/cluster/chaos/workflow_load.h"

namespace holdfast::testing {
namespace {

constexpr char kProgressRule[] = "work goes on beside a fault";
constexpr absl::Duration kLastsAtLeast = absl::Seconds(30);
constexpr absl::Duration kChoresBeginAfter = absl::Seconds(12);
constexpr absl::Duration kChoreWithin = absl::Seconds(60);

struct Affliction {
  std::set<int> sick = {};  // Clients avoid them, and they count for no majority.
  std::function<absl::Status()> strike = nullptr;
  std::function<absl::Status()> meanwhile = nullptr;  // is called again and again
};

absl::StatusOr<std::set<uint32_t>> HealthyShards(Cluster* cluster, const std::set<int>& sick) {
  PlacementView view;
  if (cluster->placed()) {
    ASSIGN_OR_RETURN(view, cluster->placer()->AwaitSettled());
  }
  std::set<uint32_t> healthy;
  for (int shard = 0; shard < cluster->options().shards; ++shard) {
    const std::set<int> voters = cluster->placed() ? VotersOf(view.shards(shard)) : std::set<int>();
    const auto lost = std::ranges::count_if(sick, [&](int node) { return voters.contains(node); });
    if (2 * static_cast<size_t>(lost) <= voters.size())
      healthy.insert(static_cast<uint32_t>(shard));
  }
  return healthy;
}

// What failed. Each command runs at the next node.
std::vector<std::string> RunChores(const ClusterOptions& cluster,
                                   const std::vector<std::string>& addresses,
                                   const std::set<uint32_t>& healthy) {
  const auto shards = static_cast<uint32_t>(cluster.shards);
  const std::string kind = absl::StrCat(kChorePrefix, NowMicros());
  const std::string first = QueueInShard(kind + "a", *healthy.begin(), shards);
  const std::string last = QueueInShard(kind + "b", *healthy.rbegin(), shards);
  const std::string backup = absl::StrCat(cluster.directory, "/", kind);
  const std::vector<std::string> work = {"work", last, "--max-jobs", "1", "--", "true"};
  std::vector<std::vector<std::string>> commands = {
      // A batch whose follow-up crosses to another shard.
      {"enqueue", first, "x", "--batch", kind, "--close", "--on-success", last, "y"},
      {"work", first, "--max-jobs", "1", "--", "true"},
      work,
      // A bulk task, and the outbox.
      {"enqueue", first, "x"},
      {"jobs", "move", "--queue", first, "--state", "ready", "--to", last, "--yes"},
      work,
      {"schedule", "set", kind, "--queue", last, "--every", "1s"},
      work,
      {"schedule", "delete", kind, "--queue", last}};
  if (healthy.size() == shards) {
    commands.push_back({"queue", "list"});
    commands.push_back({"backup", "create", backup, "--no-record"});
  }
  std::vector<std::string> failures;
  for (size_t i = 0; i < commands.size() && failures.empty(); ++i) {
    ProcessOptions options;
    options.command = {cluster.binary, "--endpoint", addresses[i % addresses.size()]};
    options.command.insert(options.command.end(), commands[i].begin(), commands[i].end());
    options.log_path = cluster.directory + "/log-chores";
    const auto process = Process::Start(options);
    const absl::StatusOr<Exit> exit =
        process.ok() ? (*process)->Wait(kChoreWithin) : process.status();
    if (exit.ok() && !exit->signalled && exit->code == 0) continue;
    failures.push_back(absl::StrCat(absl::StrJoin(commands[i], " "), ": ",
                                    exit.ok() ? (*process)->Log() : exit.status().ToString()));
  }
  std::filesystem::remove_all(backup);
  const auto queue = [&](const char* suffix, uint32_t shard) {
    return QueueInShard(kind + suffix, shard, shards);
  };
  const FlowQueues queues = {{queue("c", *healthy.begin()), queue("d", *healthy.rbegin())},
                             queue("e", *healthy.begin()),
                             queue("f", *healthy.rbegin())};
  const absl::Status workflow = RunOneWorkflow(addresses, queues, kChoreWithin);
  if (!workflow.ok()) failures.push_back("a workflow: " + workflow.ToString());
  return failures;
}

absl::Status Outlast(Cluster* cluster, const Affliction& affliction) {
  ASSIGN_OR_RETURN(const std::set<uint32_t> healthy, HealthyShards(cluster, affliction.sick));
  if (healthy.empty()) return absl::OkStatus();
  const auto shards = static_cast<uint32_t>(cluster->options().shards);
  std::vector<std::string> addresses;
  for (const int node : cluster->All()) {
    if (!affliction.sick.contains(node)) addresses.push_back(cluster->AddressOf(node));
  }
  // The leaders return to their places after the previous fault.
  RETURN_IF_ERROR(cluster->Rest(absl::Seconds(5)));
  ProgressProbes probes(addresses, healthy, shards);
  RETURN_IF_ERROR(cluster->Rest(absl::Seconds(1)));
  RETURN_IF_ERROR(affliction.strike());
  if (healthy.size() < shards) cluster->timeline()->SetMajority(false, NowMicros());
  const absl::Time end = absl::Now() + kLastsAtLeast;
  auto chores = std::async(std::launch::async, [&] {
    StopSignal().WaitFor(kChoresBeginAfter);
    return RunChores(cluster->options(), addresses, healthy);
  });
  while (absl::Now() < end ||
         chores.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    RETURN_IF_ERROR(affliction.meanwhile ? affliction.meanwhile()
                                         : cluster->Rest(absl::Seconds(1)));
  }
  const ProgressProbes::Pauses pauses = probes.Stop();
  cluster->timeline()->NotePause(pauses.enqueue);
  const std::string measured = absl::StrCat(
      healthy.size(), " shards: no job taken for ", absl::ToInt64Milliseconds(pauses.enqueue),
      " ms, none done for ", absl::ToInt64Milliseconds(pauses.work), " ms");
  std::cout << "  " << measured << std::endl;
  std::vector<std::string> failures = chores.get();
  if (std::max(pauses.enqueue, pauses.work) > kLastingPauseMax) failures.push_back(measured);
  for (const std::string& failure : failures) {
    cluster->Report(
        {kProgressRule, absl::StrCat(cluster->timeline()->FaultAt(NowMicros()), ": ", failure)});
  }
  return absl::OkStatus();
}

// `fault`: one of tests/support/powercut/faults.cc. It hits the node that leads most shards.
absl::Status AfflictDisk(Cluster* cluster, const std::string& fault) {
  ASSIGN_OR_RETURN(const int node, cluster->Leader());
  const std::string file = absl::StrCat(cluster->FaultsOf(node), "/", fault);
  RETURN_IF_ERROR(Outlast(cluster, {.sick = {node}, .strike = [&] {
                                      if (fault == "fail") cluster->Retire(node);
                                      std::ofstream(file).flush();
                                      return absl::OkStatus();
                                    }}));
  if (fault == "fail") cluster->Kill({node});
  cluster->Reinstate(node);
  std::filesystem::remove(file);
  return cluster->Running(node) ? cluster->AwaitReady(node, 8 * kChoreWithin) : absl::OkStatus();
}
absl::Status HangDisk(Cluster* cluster, Prng*) { return AfflictDisk(cluster, "hang"); }
absl::Status SlowDisk(Cluster* cluster, Prng*) { return AfflictDisk(cluster, "crawl"); }
absl::Status FailDisk(Cluster* cluster, Prng*) { return AfflictDisk(cluster, "fail"); }

absl::Status KeepDiskFull(Cluster* cluster, Prng*) {
  RETURN_IF_ERROR(Outlast(
      cluster, {.sick = {*cluster->small_node()}, .strike = [&] { return cluster->FillDisk(); }}));
  return cluster->EmptyDisk();
}

// The node's supervisor starts it again whenever it ends, and nobody else helps.
absl::Status DamageAndRebuild(Cluster* cluster, Prng* random) {
  const int node = cluster->Some(1, random)[0];
  const std::string data = cluster->DataDirectory(node);
  std::filesystem::remove_all(data + "/damaged-data");
  const auto damage = [&] {
    cluster->Kill({node});
    cluster->Retire(node);
    for (const auto& file : std::filesystem::directory_iterator(data + "/state")) {
      if (file.path().filename().string().starts_with("MANIFEST")) FlipBit(file.path(), 20, 0);
    }
    return absl::OkStatus();
  };
  const auto supervise = [&] {
    if (!cluster->Running(node)) RETURN_IF_ERROR(cluster->Start(node));
    return cluster->Rest(absl::Seconds(1));
  };
  RETURN_IF_ERROR(Outlast(cluster, {.sick = {node}, .strike = damage, .meanwhile = supervise}));
  cluster->Reinstate(node);
  RETURN_IF_ERROR(cluster->AwaitVotes(node, 2 * kChoreWithin));
  if (std::filesystem::exists(data + "/damaged-data")) return absl::OkStatus();
  return absl::InternalError("the node has not set its damaged data aside");
}

absl::Status CutOneDirection(Cluster* cluster, Prng* random) {
  const std::vector<int> ends = cluster->Some(2, random);
  return Outlast(cluster, {.strike = [&] { return cluster->CutLinks({{ends[0], ends[1]}}); }});
}

absl::Status CutBothDirections(Cluster* cluster, Prng* random) {
  const std::vector<int> ends = cluster->Some(2, random);
  return Outlast(cluster, {.strike = [&] { return cluster->Part({ends[0]}, {ends[1]}); }});
}

absl::Status PauseForGood(Cluster* cluster, Prng*) {
  ASSIGN_OR_RETURN(const int node, cluster->Leader());
  return Outlast(cluster, {.sick = {node}, .strike = [&] {
                             cluster->Pause({node});
                             return absl::OkStatus();
                           }});
}

absl::Status RunOnlyForMoments(Cluster* cluster, Prng* random) {
  ASSIGN_OR_RETURN(const int node, cluster->Leader());
  const auto stutter = [&] {
    cluster->Pause({node});
    RETURN_IF_ERROR(cluster->Rest(absl::Milliseconds(random->Between(1200, 3000))));
    cluster->Resume();
    return cluster->Rest(absl::Milliseconds(random->Between(50, 300)));
  };
  return Outlast(cluster, {.sick = {node}, .strike = stutter, .meanwhile = stutter});
}

// The two nodes are in different zones, so they may share shards.
absl::Status StopSomeShards(Cluster* cluster, Prng* random) {
  const int first = static_cast<int>(random->Below(2)) * Cluster::kZones % (cluster->size() - 1);
  return Outlast(cluster, {.sick = {first, first + 1}, .strike = [&] {
                             cluster->Kill({first, first + 1});
                             return absl::OkStatus();
                           }});
}

}  // namespace

std::vector<Fault> LastingFaults() {
  using Needs = Fault::Needs;
  return {{kLastingKind, "a disk hangs", Needs::kNothing, HangDisk},
          {kLastingKind, "a disk crawls", Needs::kNothing, SlowDisk},
          {kLastingKind, "a disk returns EIO", Needs::kNothing, FailDisk},
          {kLastingKind, "a disk is full", Needs::kSmallDisk, KeepDiskFull},
          {kLastingKind, "a disk is damaged", Needs::kNothing, DamageAndRebuild},
          {kLastingKind, "a link is cut one way", Needs::kNamespaces, CutOneDirection},
          {kLastingKind, "a link is cut", Needs::kNamespaces, CutBothDirections},
          {kLastingKind, "a node is paused", Needs::kNothing, PauseForGood},
          {kLastingKind, "a node is very slow", Needs::kNothing, RunOnlyForMoments},
          {kLastingKind, "some shards are stopped", Needs::kNothing, StopSomeShards,
           Fault::Token::kKept, /*needs_placement=*/true}};
}

}  // namespace holdfast::testing
