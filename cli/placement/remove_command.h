// `holdfast cluster remove`, with its dry run and its question.

#ifndef HOLDFAST_CLI_PLACEMENT_REMOVE_COMMAND_H_
#define HOLDFAST_CLI_PLACEMENT_REMOVE_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddRemoveCommand(CLI::App* cluster, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_REMOVE_COMMAND_H_
