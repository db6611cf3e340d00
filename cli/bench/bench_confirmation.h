// Keeps `holdfast bench` from deleting real jobs.
//
// Thread-safety: call it from one thread.

#ifndef HOLDFAST_CLI_BENCH_BENCH_CONFIRMATION_H_
#define HOLDFAST_CLI_BENCH_BENCH_CONFIRMATION_H_

#include "cli/bench/bench_run.h"

namespace holdfast {

// For a scenario that deletes every job that it can reserve. The queues `bench` and `bench-*`
// belong to the benchmark. For any other, this asks at a terminal. Without a terminal, it agrees
// only if the queues have no jobs. False, after a message: do not run.
bool ConfirmBenchDeletions(const BenchOptions& options);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BENCH_BENCH_CONFIRMATION_H_
