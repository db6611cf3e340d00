// `holdfast backup create`, `verify`, `show` and `restore`.

#ifndef HOLDFAST_SERVER_BACKUP_CLI_BACKUP_COMMANDS_H_
#define HOLDFAST_SERVER_BACKUP_CLI_BACKUP_COMMANDS_H_

#include "client/cli/cli.h"

namespace holdfast {

// For RunCli.
void AddBackupCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_BACKUP_CLI_BACKUP_COMMANDS_H_
