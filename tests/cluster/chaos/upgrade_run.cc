#include "tests/cluster/chaos/upgrade_run.h"

#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "base/prng.h"
#include "base/status_macros.h"
#include "tests/cluster/chaos/clock_steps.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/chaos/duration_probes.h"
#include "tests/cluster/chaos/sandbox.h"
#include "tests/cluster/chaos/shard_placer.h"
#include "tests/cluster/connection.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kReadyWithin = absl::Seconds(60);
constexpr absl::Duration kDrainWithin = absl::Seconds(120);
constexpr absl::Duration kEndsWithin = absl::Seconds(20);
constexpr int kReplicas = 3;

class UpgradeRun {
 public:
  explicit UpgradeRun(const UpgradeOptions& options) : options_(options), random_(options.seed) {
    shared_.request_prefix = absl::StrCat("upgrade-", options.seed, "-");
    shared_.queues = {"kelp", "limpet", "mussel", "barnacle"};
  }

  absl::StatusOr<UpgradeVerdict> Run() {
    ClusterOptions cluster;
    cluster.binary = options_.old_binary;
    cluster.directory = options_.directory;
    cluster.network = options_.network;
    cluster.nodes = options_.nodes;
    cluster.first_clock_seconds = options_.clock_ahead_hours * 60 * 60;
    if (options_.clock_ahead_hours != 0) cluster.clock_library = kClockLibrary;
    ASSIGN_OR_RETURN(cluster_, Cluster::Start(cluster));
    RETURN_IF_ERROR(cluster_->AwaitHealthy(kReadyWithin));
    ASSIGN_OR_RETURN(const auto connection, Connection::Open(cluster_->AddressOf(0)));
    RETURN_IF_ERROR(MakeQueues(shared_, connection->stub()));
    {
      Clients clients(options_.clients, cluster_.get(), &random_, &shared_);
      RETURN_IF_ERROR(Steps());
      clients.Stop();
      RETURN_IF_ERROR(Finish(&clients));
    }
    RETURN_IF_ERROR(AskOldBuild());
    Judge();
    return std::move(verdict_);
  }

 private:
  absl::Status Steps() {
    const std::string& older = options_.old_binary;
    const std::string& newer = options_.new_binary;
    const auto load = [this] { return Load(); };
    const auto roll_to = [this](const std::string& binary) {
      return [this, &binary]() -> absl::Status {
        cluster_->UseBinary(binary);
        RETURN_IF_ERROR(cluster_->RestartInTurn(cluster_->All(), kReadyWithin));
        return cluster_->AwaitHealthy(kReadyWithin);
      };
    };
    RETURN_IF_ERROR(Step("old build", load));
    RETURN_IF_ERROR(Step("rolling upgrade", roll_to(newer)));
    RETURN_IF_ERROR(Step("new build, old level", load));
    RETURN_IF_ERROR(Step("rolling downgrade", roll_to(older)));
    RETURN_IF_ERROR(Step("old build again", load));
    RETURN_IF_ERROR(Step("rolling upgrade again", roll_to(newer)));
    RETURN_IF_ERROR(Step("holdfast cluster upgrade", [this] { return RaiseLevel(); }));
    DurationProbes probes(cluster_->Addresses());
    RETURN_IF_ERROR(Step("new build, new level", load));
    if (CanPlace()) {
      RETURN_IF_ERROR(RequireNoPlacement());
      RETURN_IF_ERROR(Step("cluster set --replicas 3", [this] { return Place(); }));
      RETURN_IF_ERROR(Step("three replicas", load));
    }
    verdict_.durations = probes.Stop();
    if (!CanPlace()) return absl::OkStatus();
    return Step("rolling restart", [this] {
      RETURN_IF_ERROR(cluster_->RestartInTurn(cluster_->All(), kReadyWithin));
      return cluster_->placer()->AwaitSettled().status();
    });
  }

  bool CanPlace() const { return options_.nodes > kReplicas; }

  // Lets the clients work. Until the cluster is placed, no node may give up a shard meanwhile.
  absl::Status Load() {
    if (!CanPlace() || cluster_->placed()) return cluster_->Rest(options_.load);
    const std::vector<int> all = cluster_->All();
    const int shards = cluster_->options().shards;
    for (int shard = 0; shard < shards; ++shard) {
      RETURN_IF_ERROR(cluster_->Rest(options_.load / shards));
      // Retry covers a node that is slow to answer. A dropped replica would not come back.
      RETURN_IF_ERROR(cluster_->Retry("not every node has every shard", kEndsWithin, [&] {
        return cluster_->RequireShardOn(static_cast<uint32_t>(shard), {all.begin(), all.end()});
      }));
    }
    return absl::OkStatus();
  }

  // It is refused while a node does not answer, and the last one has only just restarted.
  absl::Status RaiseLevel() {
    return cluster_->Retry("the level does not rise", kEndsWithin,
                           [this] { return cluster_->RunCommand({"upgrade"}); });
  }

  absl::Status RequireNoPlacement() {
    // A node that answers the survey too late shows no copies.
    const auto has_all_reports = [](const PlacementView& view) {
      for (const auto& node : view.nodes()) {
        if (node.copies() == 0) return absl::UnavailableError("a node reports no copies");
      }
      return absl::OkStatus();
    };
    ASSIGN_OR_RETURN(const PlacementView view,
                     cluster_->placer()->Await("not every node answers", has_all_reports));
    bool is_untouched = !view.placed() && view.settings().replicas() == 0;
    for (const auto& node : view.nodes()) {
      if (static_cast<int>(node.copies()) != view.shards_size()) is_untouched = false;
    }
    if (!is_untouched) {
      verdict_.violations.push_back(
          {"nothing moves until the operator asks", view.ShortDebugString()});
    }
    return absl::OkStatus();
  }

  absl::Status Place() {
    RETURN_IF_ERROR(cluster_->SetReplicas(kReplicas));
    return cluster_->placer()->AwaitSettled().status();
  }

  absl::Status Step(const std::string& name, const std::function<absl::Status()>& run) {
    std::cout << name << std::endl;
    UpgradeStep step = {.name = name,
                        .length = {},
                        .acknowledged = shared_.acknowledged.load(),
                        .refused = shared_.refused.load(),
                        .unknown = shared_.unknown.load(),
                        .longest_gap = {}};
    const int64_t begin = NowMicros();
    cluster_->timeline()->BeginFault(name, begin);
    RETURN_IF_ERROR(run());
    step.length = absl::Microseconds(NowMicros() - begin);
    step.acknowledged = shared_.acknowledged.load() - step.acknowledged;
    step.refused = shared_.refused.load() - step.refused;
    step.unknown = shared_.unknown.load() - step.unknown;
    verdict_.steps.push_back(std::move(step));
    begins_.push_back(begin);
    return absl::OkStatus();
  }

  absl::Status Finish(Clients* clients) {
    ASSIGN_OR_RETURN(const auto connection, Connection::Open(cluster_->AddressOf(0)));
    clients->Settle(connection->stub());
    RETURN_IF_ERROR(Drain(&shared_, connection->stub(), kDrainWithin));
    RETURN_IF_ERROR(SampleCounts(&shared_, connection->stub()));
    return cluster_->AwaitEqualReplicas(kReadyWithin);
  }

  // A directory of the new level is refused by the old build, with what to do.
  absl::Status AskOldBuild() {
    const int node = 0;
    RETURN_IF_ERROR(cluster_->Stop(node));
    cluster_->Retire(node);
    cluster_->UseBinary(options_.old_binary);
    RETURN_IF_ERROR(cluster_->Start(node));
    ASSIGN_OR_RETURN(const Exit exit, cluster_->process(node)->Wait(kEndsWithin));
    verdict_.refusal = cluster_->process(node)->Log();
    const bool names_cause = absl::StrContains(verdict_.refusal, "has feature level");
    if (exit.signalled || exit.code == 0 || !names_cause) {
      verdict_.violations.push_back(
          {"the old build refuses a directory of the new level",
           absl::StrCat("it ended with ", exit.ToString(), ": ", verdict_.refusal)});
    }
    return absl::OkStatus();
  }

  void Judge() {
    for (const std::vector<Violation>& found :
         {CheckAllWithoutClockSteps(shared_.history), cluster_->violations(),
          verdict_.durations.Violations()}) {
      verdict_.violations.insert(verdict_.violations.end(), found.begin(), found.end());
    }
    const std::vector<int64_t> moments = AcknowledgedMicros(shared_.history.operations());
    for (size_t i = 0; i < begins_.size(); ++i) {
      UpgradeStep& step = verdict_.steps[i];
      const Timeline::Gaps gaps = cluster_->timeline()->LongestGaps(
          moments, begins_[i], begins_[i] + absl::ToInt64Microseconds(step.length));
      step.longest_gap = std::max(gaps.with_majority.length, gaps.without_majority.length);
    }
  }

  const UpgradeOptions& options_;
  Prng random_;
  SharedState shared_;
  std::unique_ptr<Cluster> cluster_;
  std::vector<int64_t> begins_;  // of the steps
  UpgradeVerdict verdict_;
};

}  // namespace

std::string UpgradeVerdict::Table() const {
  std::string table = absl::StrFormat("%-26s %8s %12s %8s %8s %12s\n", "step", "seconds",
                                      "acknowledged", "refused", "unknown", "longest gap");
  for (const UpgradeStep& step : steps) {
    absl::StrAppendFormat(&table, "%-26s %8.1f %12d %8d %8d %10.2f s\n", step.name,
                          absl::ToDoubleSeconds(step.length), step.acknowledged, step.refused,
                          step.unknown, absl::ToDoubleSeconds(step.longest_gap));
  }
  absl::StrAppend(&table, "delays and leases measured: ", durations.Text(), "\n",
                  "violations: ", violations.size(), "\n",
                  "the old build says of a directory of the new level: ", refusal, "\n");
  return table;
}

absl::StatusOr<UpgradeVerdict> RunUpgrade(const UpgradeOptions& options) {
  return UpgradeRun(options).Run();
}

}  // namespace holdfast::testing
