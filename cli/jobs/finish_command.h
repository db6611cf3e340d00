// `holdfast jobs finish`: ends a job as done without a lease, for example to answer an approval.

#ifndef HOLDFAST_CLI_JOBS_FINISH_COMMAND_H_
#define HOLDFAST_CLI_JOBS_FINISH_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddJobsFinishCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_FINISH_COMMAND_H_
