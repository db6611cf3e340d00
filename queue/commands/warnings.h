// Finds a command's warnings (command_warning.h) before it changes anything.
//
// A warning can reject its command, so all replicas must agree on it. These functions therefore
// read only the rows that NeedsOf names, and changing one of their results needs a feature level.

#ifndef HOLDFAST_QUEUE_COMMANDS_WARNINGS_H_
#define HOLDFAST_QUEUE_COMMANDS_WARNINGS_H_

#include <vector>

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/command_warning.h"
#include "queue/model/outcome.h"

namespace holdfast {

// At most one for each cause. REQUIRES: the shard has kLevelOfWarnings.
std::vector<CommandWarning> ForeseeWarnings(const Command& command, const MachineParts& machine);

// Adds the warnings that only a completion's outcome shows. They never reject it.
void WarnAfterComplete(const CompleteCommand& command, Outcome* outcome);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_WARNINGS_H_
