// `holdfast jobs send`: sends a message to a workflow.

#ifndef HOLDFAST_CLI_JOBS_SEND_COMMAND_H_
#define HOLDFAST_CLI_JOBS_SEND_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddJobsSendCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_SEND_COMMAND_H_
