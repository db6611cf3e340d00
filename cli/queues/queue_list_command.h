// `holdfast queue list`.

#ifndef HOLDFAST_CLI_QUEUES_QUEUE_LIST_COMMAND_H_
#define HOLDFAST_CLI_QUEUES_QUEUE_LIST_COMMAND_H_

#include "cli/flags/context.h"

namespace holdfast {

void AddQueueListCommand(CLI::App* queue, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_QUEUE_LIST_COMMAND_H_
