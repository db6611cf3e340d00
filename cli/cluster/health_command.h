// `holdfast health`: whether a node or a cluster serves, for scripts.

#ifndef HOLDFAST_CLI_CLUSTER_HEALTH_COMMAND_H_
#define HOLDFAST_CLI_CLUSTER_HEALTH_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddHealthCommand(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_HEALTH_COMMAND_H_
