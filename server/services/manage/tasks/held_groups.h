// Keeps a move from taking a group's later jobs and leaving an earlier one behind.
//
// A move passes over a job that someone has reserved since it began, for example to look at a dead
// letter. In a queue with group_runs, the rest of that group then stays too.
//
// Bounds: it looks at 5,000 reserved and 5,000 ready jobs for each batch.
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_HELD_GROUPS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_HELD_GROUPS_H_

#include <set>
#include <span>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/engine/engine.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

// Those of a batch's jobs that must stay. Empty unless the move is strict, has as_new, and selects
// all ready jobs. REQUIRES: the jobs are in the order of their list.
absl::StatusOr<std::set<JobId>> FindJobsOfHeldGroups(BlockingEngine* engine,
                                                     const manage::v1::TaskSpec& spec,
                                                     std::span<const JobView> jobs);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_HELD_GROUPS_H_
