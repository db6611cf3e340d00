// Foresees which cold rows a command reads.

#ifndef HOLDFAST_QUEUE_COMMANDS_NEEDS_H_
#define HOLDFAST_QUEUE_COMMANDS_NEEDS_H_

#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/paging/cold_rows.h"

namespace holdfast {

// What must be loaded before the command can be applied at `now`. Nothing for a request that will
// not be carried out.
Needs NeedsOf(const Command& command, LogTime now, const MachineParts& machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_NEEDS_H_
