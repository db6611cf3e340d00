// `holdfast cluster placement`, `set`, `drain`, `place` and `can-stop`, and `queue spread`.

#ifndef HOLDFAST_CLI_PLACEMENT_PLACEMENT_COMMANDS_H_
#define HOLDFAST_CLI_PLACEMENT_PLACEMENT_COMMANDS_H_

#include "cli/flags/context.h"

namespace holdfast {

// REQUIRES: `app` has the commands `cluster` and `queue`.
void AddPlacementCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_PLACEMENT_COMMANDS_H_
