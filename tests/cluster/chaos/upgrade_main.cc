// upgrade --old HOLDFAST --new HOLDFAST [--nodes N] [--seconds N] [--seed N]
//         [--clock-ahead HOURS]
//
// Rolls a cluster from one build to another and back, under load; tools/upgrade-test builds both
// and starts it. Exit code 0 when every promise was kept, 1 when not, 2 when the run could not be
// done.

#include <cstdint>
#include <iostream>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/time/clock.h"
#include "tests/cluster/chaos/sandbox.h"
#include "tests/cluster/chaos/upgrade_run.h"
#include "tests/support/process.h"

// An exception ends the program, as it should.
int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  holdfast::testing::UpgradeOptions options;
  options.seed = static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()));
  double seconds = 20;
  CLI::App app("Rolls a cluster from one build to another and back, under load.");
  app.add_option("--old", options.old_binary, "the older holdfast")->required();
  app.add_option("--new", options.new_binary, "the newer holdfast")->required();
  app.add_option("--nodes", options.nodes, "of the cluster; 1: a node alone")
      ->check(CLI::Range(1, 9));
  app.add_option("--seconds", seconds, "of load between restarts");
  app.add_option("--seed", options.seed, "of the random choices");
  app.add_option("--clock-ahead", options.clock_ahead_hours,
                 "hours by which the first node's wall clock is ahead")
      ->check(CLI::Range(0, 10000));
  CLI11_PARSE(app, argc, argv);
  options.load = absl::Seconds(seconds);
  if (const absl::Status entered = holdfast::testing::EnterSandbox(); !entered.ok()) {
    std::cout << "no network namespaces (" << entered << "): the nodes share loopback\n";
    options.network = holdfast::testing::NetworkKind::kLoopback;
  }
  holdfast::testing::TemporaryDirectory temporary;
  options.directory = temporary.path();
  std::cout << "seed " << options.seed << ", data in " << options.directory << std::endl;
  const auto verdict = holdfast::testing::RunUpgrade(options);
  if (!verdict.ok()) {
    temporary.Keep();
    std::cout << "seed " << options.seed << ": " << verdict.status() << "\n";
    return 2;
  }
  if (!verdict->violations.empty()) {
    temporary.Keep();
    std::cout << holdfast::testing::Describe(verdict->violations, 20) << "\n";
  }
  std::cout << verdict->Table() << std::endl;
  return verdict->violations.empty() ? 0 : 1;
}
