// Waiting for a job's result: `holdfast jobs wait`, and the second half of `enqueue --wait`.

#ifndef HOLDFAST_CLI_JOBS_WAIT_COMMAND_H_
#define HOLDFAST_CLI_JOBS_WAIT_COMMAND_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "cli/flags/context.h"

namespace holdfast {

// They follow those of context.h and cluster_health.h. Documented in docs/cli.md.
enum WaitExitCode : int {
  kExitJobFailed = 8,    // it is buried, failed as a child, or became a dead letter
  kExitJobRemoved = 9,   // it was cancelled, moved or purged, or it expired
  kExitJobPending = 10,  // the time limit passed first
};

// Prints the result of the job, or of the job that replaces it, and sets the exit code. `limit` may
// be infinite. The job's `key` lets the wait find a successor that no record names. `queue` is
// empty if it is unknown.
void AwaitJobResult(CliContext* context, uint64_t id, const std::string& queue,
                    absl::Duration limit, const std::optional<v1::JobKey>& key = std::nullopt);

// "it is in transit from a to b", and how to go on. Empty: it is not, or the node cannot say. The
// calls for jobs in queues do not find such a job.
std::string TransitNoteOfJob(CliContext* context, uint64_t id);

// Says that there is no such job and how to keep records, and sets the exit code.
void SayJobIsUnknown(CliContext* context, uint64_t id);
// If the job is in transit: says so, sets the same exit code, and returns true.
bool SayIfJobIsInTransit(CliContext* context, uint64_t id);

void AddJobsWaitCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_WAIT_COMMAND_H_
