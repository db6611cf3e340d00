// Plans a bulk task, and carries it out one batch at a time.
//
// A batch is safe to repeat, which is how a task survives a failover. A job that was changed has
// left the set, and the bound keeps it out if it returns.
//
// A move goes through the outbox (outbox_move.h), or copies and deletes (copying_move.h). It keeps
// its way after an upgrade: the outbox would send a job again whose copy has already arrived.
//
// Bounds: a batch examines 5,000 jobs, changes 1,000, and copies 2 MiB or one job.
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_BATCH_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_BATCH_H_

#include <cstdint>
#include <optional>
#include <string>

#include "base/types.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

inline constexpr uint32_t kTaskRateDefault = 5000;  // jobs per second

// An earlier version stored this text with such a task, so it must not change.
inline constexpr char kCopyingMoveWarning[] =
    "The move began below feature level 6, so it copies each job and then deletes it. A crash, a "
    "worker or a delete between these steps can leave an extra copy, and a backup can miss jobs. "
    "Moves that begin after holdfast cluster upgrade are exactly once.";

Violation CheckTaskSpec(const manage::v1::TaskSpec& spec);

// Fixes the task's bound, rate and cursor. REQUIRES: its spec passed CheckTaskSpec.
std::optional<Failure> PlanTask(BlockingEngine* engine, manage::v1::Task* task);

// Whether jobs of the task may be on their way.
bool SendsThroughOutbox(const manage::v1::Task& task);

struct TaskBatch {
  uint64_t scanned = 0;
  uint64_t changed = 0;
  uint64_t skipped = 0;
  uint64_t ineligible = 0;  // skipped without a command, so the rate does not apply
  std::string cursor;       // after this batch
  bool is_last = false;
  bool awaits_arrivals = false;
  // If set, the batch must be repeated, and only `changed` counts.
  std::optional<Failure> failure;
  bool ends_strict_move = false;  // then the failure is final
  // Why the task has left one of the jobs in its queue. A strict move fails with that at its end.
  std::optional<Failure> left_behind;
};
TaskBatch RunTaskBatch(BlockingEngine* engine, const manage::v1::Task& task);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_BATCH_H_
