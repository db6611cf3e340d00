// fuzz --binary HOLDFAST --descriptors FILE... [--nodes N] [--minutes N] [--seed N] ...
//
// Sends valid and mutated calls of every public method to running nodes; tools/fuzz builds and
// starts it. Exit code 0 when no node ended, 1 when one did or did not serve afterwards, 2 when it
// could not be run.

#include <cstdint>
#include <iostream>
#include <string>

#include "CLI/CLI.hpp"
#include "absl/time/clock.h"
#include "tests/fuzz/fuzz_run.h"
#include "tests/support/process.h"

// An exception ends the program, as it should.
int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  holdfast::testing::FuzzOptions options;
  options.seed = static_cast<uint64_t>(absl::ToUnixSeconds(absl::Now()));
  double minutes = 1;
  CLI::App app("Sends valid and mutated calls of every public method to running nodes.");
  app.add_option("--binary", options.binary, "the holdfast binary")->required();
  app.add_option("--descriptors", options.descriptors, "the descriptor sets of the APIs")
      ->required();
  app.add_option("--nodes", options.nodes, "1, or a cluster of as many; default 1")
      ->check(CLI::Range(1, 7));
  app.add_option("--minutes", minutes, "default 1")->check(CLI::PositiveNumber);
  app.add_option("--rate", options.calls_per_second, "calls and messages a second; default 50")
      ->check(CLI::PositiveNumber);
  app.add_option("--callers", options.callers, "concurrent clients; default 8")
      ->check(CLI::Range(1, 100));
  app.add_option("--seed", options.seed, "of the random choices; default: the time");
  CLI11_PARSE(app, argc, argv);
  options.duration = absl::Minutes(1) * minutes;
  holdfast::testing::TemporaryDirectory directory;
  options.directory = directory.path();
  std::cout << "seed " << options.seed << ", data in " << options.directory << std::endl;
  const auto report = holdfast::testing::RunFuzz(options);
  if (!report.ok()) {
    std::cerr << report.status() << "\n";
    return 2;
  }
  std::cout << report->summary;
  if (report->problem.empty()) {
    std::cout << "No node ended." << std::endl;
    return 0;
  }
  directory.Keep();
  std::cout << "seed " << options.seed << ", data kept in " << options.directory << "\n"
            << report->problem << std::endl;
  return 1;
}
