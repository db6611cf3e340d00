#include "server/services/manage/tasks/move_calls.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/message_filter.h"
#include "server/api/outcome_table.h"
#include "server/api/validation.h"
#include "server/services/manage/tasks/task_batch.h"

namespace holdfast {
namespace {

MoveTask::State StateOfMoveTask(manage::v1::TaskState state) {
  if (state == manage::v1::TASK_STATE_DONE) return MoveTask::State::kDone;
  if (state == manage::v1::TASK_STATE_CANCELLED) return MoveTask::State::kCancelled;
  return state == manage::v1::TASK_STATE_FAILED ? MoveTask::State::kFailed
                                                : MoveTask::State::kRunning;
}

MoveTask::Fault FaultOfMoveTask(const manage::v1::Task& task) {
  const std::string& reason = task.error_reason();
  if (reason == AnswerFor(OutcomeCode::kQueueNotFound).reason)
    return MoveTask::Fault::kTargetMissing;
  if (reason == AnswerFor(Trouble::kInvalidField).reason && task.spec().to_origin())
    return MoveTask::Fault::kNoOrigin;
  if (reason == AnswerFor(Trouble::kNotPermitted).reason) return MoveTask::Fault::kNotPermitted;
  return MoveTask::Fault::kOther;
}

MoveTask ToMoveTask(const manage::v1::Task& task) {
  const manage::v1::TaskSpec& spec = task.spec();
  const uint32_t rate = spec.jobs_per_second();
  return {
      .id = task.id(),
      .order = {.source = spec.queue(),
                .target = spec.target_queue(),
                .jobs_per_second = rate == kTaskRateDefault ? 0 : rate},
      .state = StateOfMoveTask(task.state()),
      .moved_jobs = task.changed_jobs(),
      .total_jobs = task.total_jobs(),
      .start_unix_ms = task.create_time().seconds() * 1000 + task.create_time().nanos() / 1'000'000,
      .fault = FaultOfMoveTask(task),
      .error = task.state() == manage::v1::TASK_STATE_FAILED ? task.error() : ""};
}

// False for the tasks of an earlier queue with the same name. The bound tells them apart, because
// it has the log time of the queue's shard, while create_time follows some node's wall clock.
bool IsMoveOutOf(const QueueRecord& queue, const manage::v1::TaskSpec& spec) {
  JobMatcher matcher;
  return spec.action() == manage::v1::TASK_ACTION_MOVE && spec.queue() == queue.name &&
         JobMatcher::Parse(spec.filter(), queue.name, &matcher) == nullptr &&
         matcher.bound().value_or(JobBound()).time >= queue.created;
}

}  // namespace

void MoveCalls::Run(const Requester& requester, const Done& done, std::function<Reply()> work) {
  thread_->Run(
      requester.caller->name(), [done, work = std::move(work)] { done(work()); },
      [done](const Failure& failure) { done({.failure = failure}); });
}

void MoveCalls::Start(Requester requester, MoveOrder order, Done done) {
  Run(requester, done, [this, requester, order = std::move(order)]() -> Reply {
    manage::v1::StartTaskRequest request;
    request.set_request_id(requester.request_id);
    manage::v1::TaskSpec* const spec = request.mutable_spec();
    spec->set_action(manage::v1::TASK_ACTION_MOVE);
    spec->set_queue(order.source);
    spec->set_state(v1::JOB_STATE_READY);
    spec->set_target_queue(order.target);
    spec->set_to_origin(order.target.empty());
    spec->set_jobs_per_second(order.jobs_per_second);
    spec->set_as_new(true);
    spec->set_exclusive(true);
    spec->set_strict(true);
    manage::v1::Task task;
    if (auto failure =
            tasks_->Start(*requester.caller, requester.peer, request, CallWarnings(), &task)) {
      return {.failure = failure};
    }
    return {.tasks = {ToMoveTask(task)}};
  });
}

void MoveCalls::List(Requester requester, std::string source, Done done) {
  Run(requester, done, [this, caller = requester.caller, source = std::move(source)]() -> Reply {
    if (auto violation = CheckQueueName("source", source))
      return {.failure = FailureOf(*violation)};
    if (!caller->May(auth::Permission::kManage, source)) {
      if (auto failure = caller->Check(auth::Permission::kInspect, source))
        return {.failure = failure};
    }
    const QueueResult found = engine_->Ask(QueueQuery{source});
    if (!found.status.ok()) return {.failure = FailureOf(found.status)};
    if (found.queues.empty()) return {.failure = FailureOf(OutcomeCode::kQueueNotFound)};
    std::vector<manage::v1::Task> all;
    Reply reply = {.failure = tasks_->ListAround(source, &all)};
    for (const manage::v1::Task& task : all) {
      if (IsMoveOutOf(found.queues.front(), task.spec())) reply.tasks.push_back(ToMoveTask(task));
    }
    return reply;
  });
}

void MoveCalls::Cancel(Requester requester, std::string id, Done done) {
  Run(requester, done, [this, caller = requester.caller, id = std::move(id)]() -> Reply {
    if (id.size() != 16) return {.failure = TaskNotFound()};
    manage::v1::Task task;
    if (auto failure = tasks_->Get(*caller, id, &task)) return {.failure = failure};
    if (!IsTaskRunning(task) || task.spec().action() != manage::v1::TASK_ACTION_MOVE) {
      return {.failure = TaskNotFound()};
    }
    if (auto failure = tasks_->Cancel(*caller, id, &task)) return {.failure = failure};
    return {.tasks = {ToMoveTask(task)}};
  });
}

}  // namespace holdfast
