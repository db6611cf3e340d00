// `holdfast push`, with `show`, `status`, `rotate`, `ack` and `off`.

#ifndef HOLDFAST_CLI_PUSH_PUSH_COMMANDS_H_
#define HOLDFAST_CLI_PUSH_PUSH_COMMANDS_H_

#include "cli/cli.h"

namespace holdfast {

// For RunCli.
void AddPushCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_PUSH_COMMANDS_H_
