// `holdfast status`.

#ifndef HOLDFAST_CLI_CLUSTER_STATUS_COMMAND_H_
#define HOLDFAST_CLI_CLUSTER_STATUS_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddStatusCommand(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_STATUS_COMMAND_H_
