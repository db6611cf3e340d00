// `holdfast jobs log`: the log of a running job, or the one in a job's last failure.

#ifndef HOLDFAST_CLI_JOBS_LOG_COMMAND_H_
#define HOLDFAST_CLI_JOBS_LOG_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddJobsLogCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_LOG_COMMAND_H_
