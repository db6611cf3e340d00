// `holdfast cluster switchover`: makes standbys the voters, and the other voters standbys.
//
// The command keeps no state. Each step is a change that the cluster finishes by itself, so a
// repeat continues from what it finds, and a run with the old voters goes back.

#ifndef HOLDFAST_CLI_PLACEMENT_SWITCHOVER_COMMAND_H_
#define HOLDFAST_CLI_PLACEMENT_SWITCHOVER_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddSwitchoverCommand(CLI::App* cluster, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_SWITCHOVER_COMMAND_H_
