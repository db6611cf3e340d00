#include "server/services/manage/task_runner.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "server/services/manage/task_batch.h"

namespace holdfast {
namespace {

constexpr int64_t kTaskPollMicros = 500'000;
constexpr absl::Duration kTaskRetryPause = absl::Seconds(1);
constexpr absl::Duration kTaskArrivalPause = absl::Milliseconds(100);
constexpr absl::Duration kTaskRestPerScannedJob = absl::Microseconds(10);

// A full target, a full disk or a missing leader only delays a task.
bool EndsTask(const Failure& failure) {
  return failure.answer->status == absl::StatusCode::kInvalidArgument ||
         failure.answer->status == absl::StatusCode::kInternal;
}

void RecordBatch(const TaskBatch& batch, const std::string& began_at, manage::v1::Task* task) {
  // These count even if the task was cancelled, or another node advanced it, in the meantime.
  task->set_changed_jobs(task->changed_jobs() + batch.changed);
  const bool is_current = IsTaskRunning(*task) && task->cursor() == began_at;
  if (!is_current || batch.failure.has_value()) {
    if (task->spec().job_ids().empty())
      task->set_scanned_jobs(task->scanned_jobs() + batch.changed);
    if (!is_current) return;
    const Failure& failure = *batch.failure;
    task->set_error(failure.message.empty() ? std::string(failure.answer->sentence)
                                            : failure.message);
    if (batch.ends_strict_move) task->set_error_reason(std::string(failure.answer->reason));
    if (batch.ends_strict_move || EndsTask(failure)) EndTask(manage::v1::TASK_STATE_FAILED, task);
    return;
  }
  task->clear_error();
  task->set_scanned_jobs(task->scanned_jobs() + batch.scanned);
  task->set_skipped_jobs(task->skipped_jobs() + batch.skipped + batch.ineligible);
  task->set_cursor(batch.cursor);
  if (batch.is_last) EndTask(manage::v1::TASK_STATE_DONE, task);
}

}  // namespace

void TaskRunner::Start() {
  loop_.Post([this] { Poll(); });
}

void TaskRunner::Wake() {
  loop_.Post([this] { AdoptTasks(); });
}

void TaskRunner::Poll() {
  AdoptTasks();
  loop_.RunAt(loop_.MonotonicMicros() + kTaskPollMicros, [this] { Poll(); });
}

void TaskRunner::AdoptTasks() {
  if (!leads_()) return;
  const uint64_t stamp = store_.Stamp();
  std::vector<manage::v1::Task> tasks;
  if (stamp == stamp_ || store_.List(TaskStore::Read::kStale, &tasks).has_value()) return;
  stamp_ = stamp;
  for (const manage::v1::Task& task : tasks) {
    if (IsTaskRunning(task) && adopted_.insert(task.id()).second) {
      loop_.Post([this, id = task.id()] { Step(id); });
    }
  }
}

void TaskRunner::Step(const std::string& id) {
  const int64_t began = loop_.MonotonicMicros();
  if (const std::optional<absl::Duration> period = leads_() ? Advance(id) : std::nullopt) {
    // A time in the past would let a busy task starve the others, and Stop.
    const int64_t next =
        std::max(began + absl::ToInt64Microseconds(*period), loop_.MonotonicMicros() + 1000);
    return loop_.RunAt(next, [this, id] { Step(id); });
  }
  adopted_.erase(id);
  stamp_ = 0;  // This node may lead again before any task changes.
}

std::optional<absl::Duration> TaskRunner::Advance(const std::string& id) {
  manage::v1::Task task;
  if (const std::optional<Failure> failure = store_.Get(id, &task)) {
    if (failure->answer == TaskNotFound().answer) return std::nullopt;
    return kTaskRetryPause;
  }
  if (IsTaskRunning(task)) {
    const TaskBatch batch = RunTaskBatch(engine_, task);
    const auto record = [&batch, cursor = task.cursor()](manage::v1::Task* stored) {
      RecordBatch(batch, cursor, stored);
    };
    if (store_.Update(id, record, &task).has_value()) return kTaskRetryPause;
    if (IsTaskRunning(task)) {
      if (batch.failure.has_value()) return kTaskRetryPause;
      if (batch.awaits_arrivals) return kTaskArrivalPause;
      return std::max(absl::Seconds(batch.changed + batch.skipped) /
                          std::max(task.spec().jobs_per_second(), 1u),
                      kTaskRestPerScannedJob * batch.scanned);
    }
  }
  LogEvent(task.state() == manage::v1::TASK_STATE_FAILED ? Severity::kWarning : Severity::kInfo,
           "task_ended",
           absl::StrCat("task ", id, " has ended after changing ", task.changed_jobs(), " jobs"),
           {{"task", id},
            {"queue", task.spec().queue()},
            {"action", manage::v1::TaskAction_Name(task.spec().action())},
            {"state", manage::v1::TaskState_Name(task.state())},
            {"creator", task.creator()}});
  return std::nullopt;
}

}  // namespace holdfast
