// `holdfast jobs edit`: replaces a failed job by a changed copy that runs again.

#ifndef HOLDFAST_CLI_JOBS_EDIT_COMMAND_H_
#define HOLDFAST_CLI_JOBS_EDIT_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddJobsEditCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_EDIT_COMMAND_H_
