// The batches of a move that sends its jobs through the outbox.
//
// A job that has left is no longer in its queue, so a repeated batch cannot send it twice. A batch
// may take effect without its cursor being stored. So a new target gets into the cursor first, and
// only the next batch sends jobs there.
//
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_OUTBOX_MOVE_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_OUTBOX_MOVE_H_

#include <optional>
#include <string>
#include <string_view>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/inspection/job_scan.h"
#include "server/services/manage/tasks/task_batch.h"
#include "server/services/manage/tasks/task_cursor.h"

namespace holdfast {

// For TaskBatch::left_behind.
Failure WhyWorkflowJobStays(const JobView& view);

// QUEUE_NOT_FOUND if the move is strict, and `target` is neither empty nor an existing queue.
std::optional<Failure> CheckStrictTarget(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                         const std::string& target);

// Sends the jobs of `scan`, which has led from the task's stored cursor to `next`.
// REQUIRES: the scan has the notes, and with to_origin the payloads.
TaskBatch SendThroughOutbox(BlockingEngine* engine, const manage::v1::Task& task,
                            const JobScan& scan, TaskCursor next);

// The last batch, once all jobs have arrived. REQUIRES: the stage is kArriving.
TaskBatch CheckArrivals(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                        const TaskCursor& cursor);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_OUTBOX_MOVE_H_
