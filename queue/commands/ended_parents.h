// Jobs that have ended, and wait as Travel::kEnding for the leader or their children (workflow.h).
//
//   ──▶ lane "!" ── CancelChildrenCommand::parents ──▶ its parent, or its history
//        │   ▲
//    waits   the last end of a child
//        ▼   │
//       lane "!!"

#ifndef HOLDFAST_QUEUE_COMMANDS_ENDED_PARENTS_H_
#define HOLDFAST_QUEUE_COMMANDS_ENDED_PARENTS_H_

#include <string_view>

#include "queue/machine_parts.h"
#include "queue/tables/job_table.h"

namespace holdfast {

// Appends a child's end. REQUIRES: the job is hidden, and has FlowMarks::awaits_descendants.
void DeliverToEndedParent(std::string_view step, JobNode* node, MachineParts* machine);
// Ends the job's wait for its descendants. False unless it is in the command's scope, and has
// waited for kStoppingKickableAfter.
bool KickEndedParent(JobId id, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_ENDED_PARENTS_H_
