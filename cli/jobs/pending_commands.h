// `holdfast enqueue --pending` and `holdfast pending`: jobs that wait for a transaction.

#ifndef HOLDFAST_CLI_JOBS_PENDING_COMMANDS_H_
#define HOLDFAST_CLI_JOBS_PENDING_COMMANDS_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Prints JOB_ID:TOKEN for each job.
void EnqueuePendingJobs(CliContext* context, const v1::EnqueuePendingRequest& request);
void AddPendingCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_PENDING_COMMANDS_H_
