// Names the jobs that a command has left out, because it got no --state.
//
// Bounds: one call for the queue. With a filter, one more for each state that has jobs, which
// examines up to 100,000 of them. Thread-safety: as the context.

#ifndef HOLDFAST_CLI_JOBS_OTHER_STATES_H_
#define HOLDFAST_CLI_JOBS_OTHER_STATES_H_

#include "cli/flags/context.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Says on standard error how many jobs match `selection` in the other states, if there are any.
// It ignores errors, and never changes the exit code.
void SayIfOtherStatesMatch(CliContext* context, const v1::ListJobsRequest& selection);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_OTHER_STATES_H_
