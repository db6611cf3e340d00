#include "server/services/manage/tasks/task_runner.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "queue/tables/catalog.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/manage/tasks/task_batch.h"

namespace holdfast {
namespace {

constexpr int64_t kTaskAdoptionsApartMicros = 100'000;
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
  if (batch.left_behind.has_value() &&
      (task->warning().empty() || task->warning() == kCopyingMoveWarning)) {
    absl::StrAppend(task->mutable_warning(), task->warning().empty() ? "" : " ",
                    batch.left_behind->message);
    if (task->spec().strict())
      task->set_error_reason(std::string(batch.left_behind->answer->reason));
  }
  if (!batch.is_last) return;
  if (task->error_reason().empty()) return EndTask(manage::v1::TASK_STATE_DONE, task);
  task->mutable_error()->swap(*task->mutable_warning());
  EndTask(manage::v1::TASK_STATE_FAILED, task);
}

}  // namespace

// Has the runner look for new tasks when a term begins, and when the shard's tasks change.
class TaskRunner::ShardWatch final : public LeaderWork {
 public:
  ShardWatch(TaskRunner* runner, ShardId shard, LeaderWorkHost* host)
      : runner_(runner), shard_(shard), host_(host) {}

  void OnLeaderStart() override {
    leads_ = true;
    hash_ = 0;
    OnApplied();
  }
  void OnApplied() override {
    const Catalog& catalog = host_->machine().catalog();
    if (catalog.hash() == hash_) return;
    hash_ = catalog.hash();
    if (catalog.StampOf(kTaskKeyPrefix) != 0) AskForAdoption();
  }
  void OnLeaderStop() override { leads_ = false; }

  // From any thread. Each batch changes its task, so adoptions keep some time apart.
  void AskForAdoption() {
    if (is_asked_.exchange(true)) return;
    EventLoop* const loop = &runner_->loop_;
    loop->Post([this, loop] {
      loop->RunAt(adopted_micros_ + kTaskAdoptionsApartMicros, [this, loop] {
        is_asked_ = false;
        runner_->AdoptTasks(this);
        adopted_micros_ = loop->MonotonicMicros();
      });
    });
  }
  ShardId shard() const { return shard_; }
  bool leads() const { return leads_; }

 private:
  TaskRunner* const runner_;
  const ShardId shard_;
  LeaderWorkHost* const host_;
  uint64_t hash_ = 0;           // on the shard's loop
  int64_t adopted_micros_ = 0;  // on the runner's loop
  std::atomic<bool> leads_{false};
  std::atomic<bool> is_asked_{false};
};

TaskRunner::TaskRunner(BlockingEngine* engine, const Membership* membership)
    : engine_(engine), store_(engine, membership) {}

TaskRunner::~TaskRunner() { Stop(); }

void TaskRunner::Watch(ShardId shard, LeaderWorkHost* host) {
  watches_.push_back(std::make_unique<ShardWatch>(this, shard, host));
  host->loop()->Post([host, watch = watches_.back().get()] { host->Add(watch); });
}

void TaskRunner::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    if (std::exchange(is_stopped_, true)) return;
  }
  loop_.Stop();
  retry_loop_.Stop();
}

void TaskRunner::AdoptTasks(ShardWatch* watch) {
  if (!watch->leads()) return;
  std::vector<manage::v1::Task> tasks;
  if (store_.ListIn(watch->shard(), TaskStore::Read::kStale, &tasks).has_value())
    return watch->AskForAdoption();
  const absl::MutexLock lock(&mutex_);
  for (const manage::v1::Task& task : tasks) {
    if (IsTaskRunning(task) && adopted_.insert(task.id()).second) {
      loop_.Post([this, watch, id = task.id()] { Step(watch, id); });
    }
  }
}

void TaskRunner::Step(ShardWatch* watch, const std::string& id) {
  const int64_t began = loop_.MonotonicMicros();
  const bool leads = watch->leads();
  const std::optional<Pause> pause = leads ? Advance(watch->shard(), id) : std::nullopt;
  const absl::MutexLock lock(&mutex_);
  if (is_stopped_) return;
  if (!pause.has_value()) {
    adopted_.erase(id);
    if (!leads) watch->AskForAdoption();  // The next term may have begun meanwhile.
    return;
  }
  EventLoop* const loop = pause->has_failed ? retry_loop_.Get() : &loop_;
  // A time in the past would let a busy task starve the others, and Stop.
  const int64_t next =
      std::max(began + absl::ToInt64Microseconds(pause->period), loop_.MonotonicMicros() + 1000);
  loop->Post([=, this] { loop->RunAt(next, [=, this] { Step(watch, id); }); });
}

std::optional<TaskRunner::Pause> TaskRunner::Advance(ShardId shard, const std::string& id) {
  constexpr Pause kRetry = {.period = kTaskRetryPause, .has_failed = true};
  manage::v1::Task task;
  if (const std::optional<Failure> failure = store_.Get(shard, id, &task)) {
    if (failure->answer == TaskNotFound().answer) return std::nullopt;
    return kRetry;
  }
  if (IsTaskRunning(task)) {
    const TaskBatch batch = RunTaskBatch(engine_, task);
    const auto record = [&batch, cursor = task.cursor()](manage::v1::Task* stored) {
      RecordBatch(batch, cursor, stored);
    };
    if (store_.Update(shard, id, record, &task).has_value()) return kRetry;
    if (IsTaskRunning(task)) {
      if (batch.failure.has_value()) return kRetry;
      if (batch.awaits_arrivals) return Pause{kTaskArrivalPause};
      return Pause{std::max(absl::Seconds(batch.changed + batch.skipped) /
                                std::max(task.spec().jobs_per_second(), 1u),
                            kTaskRestPerScannedJob * batch.scanned)};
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
