// `holdfast backup key`, which prints a new key for encrypted backups.

#ifndef HOLDFAST_CLI_BACKUP_KEY_COMMAND_H_
#define HOLDFAST_CLI_BACKUP_KEY_COMMAND_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddBackupKeyCommand(CLI::App* group, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_KEY_COMMAND_H_
