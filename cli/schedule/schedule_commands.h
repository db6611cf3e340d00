// `holdfast schedule set`, `get`, `list`, `preview`, `pause`, `resume`, `run` and `delete`.

#ifndef HOLDFAST_CLI_SCHEDULE_SCHEDULE_COMMANDS_H_
#define HOLDFAST_CLI_SCHEDULE_SCHEDULE_COMMANDS_H_

#include "cli/cli.h"

namespace holdfast {

// For RunCli.
void AddScheduleCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SCHEDULE_SCHEDULE_COMMANDS_H_
