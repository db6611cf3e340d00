// A run of the fuzzer: nodes are started, callers make calls of every public method, and no node
// may end. Every five minutes and at the end nodes are asked to stop, one after the other and under
// load: each must stop with exit code 0, start again with what it stored, and answer.

#ifndef HOLDFAST_TESTS_FUZZ_FUZZ_RUN_H_
#define HOLDFAST_TESTS_FUZZ_FUZZ_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace holdfast::testing {

struct FuzzOptions {
  std::string binary;                    // holdfast
  std::vector<std::string> descriptors;  // descriptor sets, with imports and comments
  std::string directory;                 // an empty one, for data and logs
  int nodes = 1;
  int callers = 8;
  double calls_per_second = 50;
  absl::Duration duration = absl::Minutes(1);
  // The run lasts up to two minutes longer, until this many items are done and as many refused.
  uint64_t items_min = 0;
  uint64_t takeovers_min = 0;  // likewise
  uint64_t seed = 1;  // of all choices; what callers learn from each other depends on timing too
};

struct FuzzReport {
  std::string problem;  // "": none. Otherwise with the end of the log and the last calls.
  std::string summary;  // how the calls ended, by method
  uint64_t calls = 0;
  uint64_t items_done = 0;     // jobs, leases and messages
  uint64_t items_refused = 0;  // each with an error of its own
  uint64_t takeovers = 0;  // basic Reserve calls that were admitted with a previous call and leases
};

// Prints a line a minute. An error: it could not be run.
absl::StatusOr<FuzzReport> RunFuzz(const FuzzOptions& options);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_FUZZ_FUZZ_RUN_H_
