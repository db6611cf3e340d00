// `holdfast queue groups`.

#ifndef HOLDFAST_CLI_QUEUES_GROUP_COMMAND_H_
#define HOLDFAST_CLI_QUEUES_GROUP_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddGroupsCommand(CLI::App* queue, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_GROUP_COMMAND_H_
