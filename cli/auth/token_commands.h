// `holdfast token create`, `list`, `revoke` and `whoami`.

#ifndef HOLDFAST_CLI_AUTH_TOKEN_COMMANDS_H_
#define HOLDFAST_CLI_AUTH_TOKEN_COMMANDS_H_

#include "cli/cli.h"

namespace holdfast {

// For RunCli.
void AddTokenCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_AUTH_TOKEN_COMMANDS_H_
