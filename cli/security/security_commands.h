// `holdfast cert create`, `cluster prepare`, `cluster check`, and the flags `--libraries` and
// `--sbom` of `holdfast version`.

#ifndef HOLDFAST_CLI_SECURITY_SECURITY_COMMANDS_H_
#define HOLDFAST_CLI_SECURITY_SECURITY_COMMANDS_H_

#include "cli/cli.h"

namespace holdfast {

// For RunCli. REQUIRES: `app` has the commands `cluster` and `version`.
void AddSecurityCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SECURITY_SECURITY_COMMANDS_H_
