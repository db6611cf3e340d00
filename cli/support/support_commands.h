// `holdfast support-bundle` and `holdfast cluster tune`.

#ifndef HOLDFAST_CLI_SUPPORT_SUPPORT_COMMANDS_H_
#define HOLDFAST_CLI_SUPPORT_SUPPORT_COMMANDS_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddBundleCommand(CLI::App* app, CliContext* context);
// REQUIRES: `app` has the command `cluster`.
void AddTuneCommand(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SUPPORT_SUPPORT_COMMANDS_H_
