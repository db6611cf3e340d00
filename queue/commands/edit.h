// An edit is an enqueue of one job that replaces a failed job of its queue (IsEditable). A payload
// never changes under its id, so the corrected job needs a new one.
//
// The new job takes over the old one's dedup key, its place in a batch as after a kick, and
// Job::is_letter. Its spec supplies the rest, and must not have a key or a past, or be buried. The
// number of jobs stays the same, so only the cap on bytes applies.
//
// Codes, without items: kJobNotFound, kNotKickable, kQueueFullBytes, kInvalidArgument. An edit
// without a job is kJobNotFound. It asks for the remembered outcome after the old job has gone.

#ifndef HOLDFAST_QUEUE_COMMANDS_EDIT_H_
#define HOLDFAST_QUEUE_COMMANDS_EDIT_H_

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"

namespace holdfast {

// REQUIRES: command.edits is not 0.
Outcome ExecuteEdit(const EnqueueCommand& command, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_EDIT_H_
