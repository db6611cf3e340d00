// `queue group pause --all-queues` and its `resume`.
//
// Bounds: one call for each 1,000 queues, one for the workers, and up to two for each queue.
// Thread-safety: as the context.

#ifndef HOLDFAST_CLI_QUEUES_PAUSE_EVERYWHERE_H_
#define HOLDFAST_CLI_QUEUES_PAUSE_EVERYWHERE_H_

#include "cli/flags/context.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

// Sends `request`, whose queue is ignored, to each queue. A failure does not stop the others.
void PauseInAllQueues(CliContext* context, v1::UpdateGroupRequest request);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_PAUSE_EVERYWHERE_H_
