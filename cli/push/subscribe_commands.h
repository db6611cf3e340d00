// `holdfast push subscribe` and `unsubscribe`, which change one subscriber and leave the others.

#ifndef HOLDFAST_CLI_PUSH_SUBSCRIBE_COMMANDS_H_
#define HOLDFAST_CLI_PUSH_SUBSCRIBE_COMMANDS_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddSubscribeCommands(CLI::App* parent, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_SUBSCRIBE_COMMANDS_H_
