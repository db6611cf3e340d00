// `holdfast jobs tree`: a workflow's steps, as a table for people and as JSON for programs.

#ifndef HOLDFAST_CLI_JOBS_TREE_COMMAND_H_
#define HOLDFAST_CLI_JOBS_TREE_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

// Also adds `jobs edit`, `jobs log` and, to the parent of `jobs`, `workflows`.
void AddJobsTreeCommand(CLI::App* jobs, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_TREE_COMMAND_H_
