// `holdfast token create`, `list`, `revoke` and `whoami`.

#ifndef HOLDFAST_SERVER_AUTH_CLI_TOKEN_COMMANDS_H_
#define HOLDFAST_SERVER_AUTH_CLI_TOKEN_COMMANDS_H_

#include "client/cli/cli.h"

namespace holdfast {

// For RunCli.
void AddTokenCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_AUTH_CLI_TOKEN_COMMANDS_H_
