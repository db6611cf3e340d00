// `holdfast backup create`, `verify`, `show` and `restore`.

#ifndef HOLDFAST_CLI_BACKUP_BACKUP_COMMANDS_H_
#define HOLDFAST_CLI_BACKUP_BACKUP_COMMANDS_H_

#include "cli/cli.h"

namespace holdfast {

// For RunCli.
void AddBackupCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_BACKUP_COMMANDS_H_
