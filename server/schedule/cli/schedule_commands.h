// `holdfast schedule set`, `get`, `list`, `preview`, `pause`, `resume`, `run` and `delete`.

#ifndef HOLDFAST_SERVER_SCHEDULE_CLI_SCHEDULE_COMMANDS_H_
#define HOLDFAST_SERVER_SCHEDULE_CLI_SCHEDULE_COMMANDS_H_

#include "client/cli/cli.h"

namespace holdfast {

// For RunCli.
void AddScheduleCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SCHEDULE_CLI_SCHEDULE_COMMANDS_H_
