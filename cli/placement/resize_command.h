// `holdfast cluster resize`: makes the nodes 1 to N the members, as a StatefulSet numbers its pods.
//
// Standbys stay as they are, whatever their ids.
//
// The command keeps no state. Each step is a change that the cluster finishes by itself, and a
// repeat continues from what it finds.

#ifndef HOLDFAST_CLI_PLACEMENT_RESIZE_COMMAND_H_
#define HOLDFAST_CLI_PLACEMENT_RESIZE_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddResizeCommand(CLI::App* cluster, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_RESIZE_COMMAND_H_
