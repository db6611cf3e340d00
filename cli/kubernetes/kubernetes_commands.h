// `holdfast kubernetes`: the hooks of the Helm chart, whose image has no shell and no kubectl.

#ifndef HOLDFAST_CLI_KUBERNETES_KUBERNETES_COMMANDS_H_
#define HOLDFAST_CLI_KUBERNETES_KUBERNETES_COMMANDS_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddKubernetesCommands(CLI::App* app, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_KUBERNETES_KUBERNETES_COMMANDS_H_
