// `holdfast queue spread`.

#ifndef HOLDFAST_CLI_PLACEMENT_SPREAD_COMMAND_H_
#define HOLDFAST_CLI_PLACEMENT_SPREAD_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddSpreadCommand(CLI::App* queue, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_SPREAD_COMMAND_H_
