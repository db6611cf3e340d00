// `holdfast workflows`: lists workflows by their state.

#ifndef HOLDFAST_CLI_JOBS_WORKFLOWS_COMMAND_H_
#define HOLDFAST_CLI_JOBS_WORKFLOWS_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddWorkflowsCommand(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_WORKFLOWS_COMMAND_H_
