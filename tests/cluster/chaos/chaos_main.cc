// chaos --binary HOLDFAST --preload LIBRARY [--minutes N] [--seed N] [--profile KIND,...] ...
//
// Clusters of real processes under faults at length; tools/chaos builds and starts it. Prints each
// fault and, at the end, a table. Exit code 0 when the promises were kept (with --control: when
// losses were found), 1 when not, 2 when the run could not be done.

#include <algorithm>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "tests/cluster/chaos/chaos_run.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/chaos/faults.h"
#include "tests/cluster/chaos/sandbox.h"
#include "tests/support/process.h"

namespace {

using holdfast::testing::ChaosOptions;

void AddFlags(CLI::App* app, ChaosOptions* options) {
  app->add_option("--seed", options->seed, "of the random choices");
  CLI::Option* const profile =
      app->add_option("--profile", options->kinds, "kinds of faults; default all")
          ->delimiter(',')
          ->check(CLI::IsMember(holdfast::testing::FaultKinds()));
  CLI::Option* const control = app->add_flag(
      "--control", options->control, "ignore syncs and cut the power of all: losses must be found");
  app->add_flag("--one-attempt", options->one_attempt,
                "one attempt per job and only gentle faults: no job may be stranded or charged")
      ->excludes(control);
  app->add_option("--rolling-restarts", options->rolling_restarts,
                  "like --one-attempt, with this many restarts of every node and no other fault")
      ->check(CLI::PositiveNumber)
      ->excludes(control, profile);
  app->add_option("--nodes", options->nodes, "of a cluster")->check(CLI::Range(3, 9));
  app->add_option("--shards", options->shards, "of a cluster")->check(CLI::Range(1, 64));
  app->add_option("--replicas", options->replicas, "of each shard, in three zones; default all")
      ->check(CLI::IsMember({3, 5}))
      ->excludes(control);
  holdfast::testing::ClientCounts& clients = options->clients;
  app->add_option("--producers", clients.producers, "clients that enqueue");
  app->add_option("--workers", clients.workers, "clients that reserve and delete");
  app->add_option("--stream-workers", clients.stream_workers, "clients on Work streams");
  app->add_option("--beanstalk-producers", clients.beanstalk_producers, "clients that put");
  app->add_option("--beanstalk-workers", clients.beanstalk_workers,
                  "clients that reserve and delete over beanstalkd's protocol");
  app->add_option("--binary", options->binary, "the holdfast binary")->required();
  app->add_option("--preload", options->preload, "libpowercut.so, for power cuts");
  app->add_option("--lasting", options->faults_library, "libfaults.so: only faults that last")
      ->excludes(control, profile, "--one-attempt", "--rolling-restarts");
}

// Empty: the flags fit together.
std::string ConflictIn(const ChaosOptions& options) {
  if (!options.faults_library.empty()) {
    return options.replicas > options.nodes ? "--replicas needs as many nodes" : "";
  }
  if (options.replicas > 0 && options.nodes < 2 * holdfast::testing::Cluster::kZones) {
    return "--replicas needs at least 6 nodes, so that a drain leaves every zone a node";
  }
  for (const std::string& kind : options.kinds) {
    if (options.replicas > 0 || (kind != "move" && kind != "drain" && kind != "zone")) continue;
    return "--profile " + kind + " needs --replicas";
  }
  if (!options.one_attempt && options.rolling_restarts == 0) {
    return options.preload.empty() ? "--preload is required" : "";
  }
  const std::vector<std::string> gentle = holdfast::testing::GentleFaultKinds();
  for (const std::string& kind : options.kinds) {
    if (std::find(gentle.begin(), gentle.end(), kind) != gentle.end()) continue;
    return "--one-attempt allows only the profiles " + absl::StrJoin(gentle, ", ");
  }
  return "";
}

}  // namespace

int main(int argc, char** argv) {
  ChaosOptions options;
  options.seed = static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()));
  options.small_disk_bytes = 768 << 20;
  options.clock_library = holdfast::testing::kClockLibrary;
  double minutes = 10;
  double cluster_minutes = 0;
  std::string directory;
  CLI::App app("Does everything to clusters of Holdfast nodes that a cluster must survive.");
  app.add_option("--minutes", minutes, "how long; 0: until each fault has come once");
  app.add_option("--cluster-minutes", cluster_minutes, "how long each cluster lives at most");
  AddFlags(&app, &options);
  app.add_option("--directory", directory, "an empty one, kept; default: a temporary one");
  CLI11_PARSE(app, argc, argv);
  if (const std::string conflict = ConflictIn(options); !conflict.empty()) {
    std::cerr << conflict << "\n";
    return 2;
  }
  // The target of a move must keep six disk reserves of 128 MiB free.
  if (options.replicas > 0) options.small_disk_bytes = 1280 << 20;
  options.length = absl::Minutes(minutes);
  // A cluster must live through all lasting faults.
  if (cluster_minutes == 0) cluster_minutes = options.faults_library.empty() ? 4 : 8;
  options.cluster_length = absl::Minutes(cluster_minutes);
  if (const absl::Status entered = holdfast::testing::EnterSandbox(); !entered.ok()) {
    std::cout << "SKIPPED: partitions, clock steps and full disks: " << entered << std::endl;
    options.network = holdfast::testing::NetworkKind::kLoopback;
    options.small_disk_bytes = 0;
    options.clock_library.clear();
  }
  holdfast::testing::TemporaryDirectory temporary;
  options.directory = directory.empty() ? temporary.path() : directory;
  std::cout << "seed " << options.seed << ", data in " << options.directory << std::endl;
  const auto verdict = holdfast::testing::RunChaos(options);
  if (!verdict.ok()) {
    temporary.Keep();
    std::cout << "seed " << options.seed << ": " << verdict.status() << "\n";
    return 2;
  }
  const bool lost = verdict->CountOf("nothing acknowledged is lost") > 0;
  const bool good = options.control ? lost : verdict->violations.empty();
  if (!options.control) std::cout << verdict->BrokenRules();
  std::cout << verdict->Table() << (good ? "as it must be" : "NOT as it must be") << std::endl;
  if (!good) temporary.Keep();
  return good ? 0 : 1;
}
