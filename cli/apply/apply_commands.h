// `holdfast apply` and `holdfast export`. docs/apply.md describes the file.

#ifndef HOLDFAST_CLI_APPLY_APPLY_COMMANDS_H_
#define HOLDFAST_CLI_APPLY_APPLY_COMMANDS_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddApplyCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_APPLY_COMMANDS_H_
