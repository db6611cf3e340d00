// Message move tasks, which are bulk tasks that move a dead-letter queue's ready jobs.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/connection.h"
#include "server/api/failure.h"
#include "server/api/outcome_table.h"
#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/handles.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/services/calls/move_tasks.h"

namespace holdfast::sqs {
namespace {

constexpr int64_t kMovesPerSecondMax = 500;
constexpr int64_t kListedMovesMax = 10;

MoveTasks& MoveTasksOf(const CallPtr& call) { return *call->environment().options.move_tasks; }

MoveTasks::Requester MoveRequesterOf(const CallPtr& call) {
  const std::string_view invocation = call->request().Header("amz-sdk-invocation-id");
  return {.caller = &call->caller(),
          .peer = call->request().connection->peer,
          .request_id = IsFifoId(invocation) ? std::string(invocation) : ""};
}

void FailMove(const CallPtr& call, const Failure& failure) {
  if (failure.answer == &AnswerFor(Trouble::kTaskRunning)) {
    call->Fail(ErrorCode::kInvalidParameterValue,
               "There is already a task running. Only one active task is allowed for a source "
               "queue arn at a given time.");
  } else if (failure.answer == &AnswerFor(Trouble::kTaskNotFound)) {
    call->Fail(ErrorCode::kResourceNotFound, "Task does not exist.");
  } else if (failure.answer == &AnswerFor(OutcomeCode::kQueueNotFound)) {
    call->Fail(ErrorCode::kResourceNotFound, "A queue of this task does not exist.");
  } else {
    call->Fail(failure);
  }
}

// False once it has answered with a refusal. An absent or empty field leaves `queue` unchanged.
bool ReadQueueArn(const CallPtr& call, const char* parameter, std::string* queue) {
  const std::string_view arn = call->parameter(parameter).Text().value_or("");
  if (!call->CheckParameters()) return false;
  if (arn.empty()) return true;
  *queue = QueueOfArn(arn).value_or("");
  if (queue->empty()) call->Fail(InvalidParameter(parameter, arn, "It is not the ARN of a queue"));
  return !queue->empty();
}

bool AdmitMoveSource(const CallPtr& call) {
  std::string source;
  if (!ReadQueueArn(call, "SourceArn", &source)) return false;
  if (source.empty()) call->Fail(MissingParameter("SourceArn"));
  return !source.empty() && call->Admit(source);
}

void RequireResource(const CallPtr& call, const char* parameter, const std::string& name,
                     std::function<void()> then) {
  LookUpQueue(
      call, name,
      [call, parameter, then = std::move(then)](const QueueRecord* queue, const QueueContext&) {
        if (queue != nullptr && IsSqsQueue(*queue)) return then();
        call->Fail(ErrorCode::kResourceNotFound,
                   absl::StrCat("The resource that you specified for the ", parameter,
                                " parameter doesn't exist."));
      });
}

std::string TaskHandleOf(const CallPtr& call, const MoveTask& task) {
  return EncodeMoveHandle({.task = task.id, .source_arn = call->ArnOf(call->queue())});
}

void StartCheckedMove(const CallPtr& call, const MoveOrder& order) {
  MoveTasksOf(call).Start(MoveRequesterOf(call), order, [call](MoveTasks::Reply reply) {
    if (reply.failure) return FailMove(call, *reply.failure);
    const MoveTask& task = reply.tasks.front();
    const std::string& target = task.order.target;
    call->Audit(absl::StrCat("task ", task.id, " to ", target.empty() ? "each origin" : target));
    ResponseWriter out = call->NewResult();
    out.Text("TaskHandle", TaskHandleOf(call, task));
    call->Reply(std::move(out));
  });
}

void CheckMoveTarget(const CallPtr& call, const MoveOrder& order) {
  if (order.target.empty()) return StartCheckedMove(call, order);
  if (const auto refusal = call->caller().CheckTarget(order.target)) return call->Fail(*refusal);
  RequireResource(call, "DestinationArn", order.target, [call, order] {
    if (order.target == order.source || IsFifoName(order.target) != IsFifoName(order.source)) {
      return call->Fail(InvalidParameter("DestinationArn", call->ArnOf(order.target),
                                         "It must be another queue of the source's type"));
    }
    StartCheckedMove(call, order);
  });
}

std::string_view MoveStatusOf(const MoveTask& task) {
  if (task.state == MoveTask::State::kRunning) return "RUNNING";
  if (task.state == MoveTask::State::kDone) return "COMPLETED";
  return task.state == MoveTask::State::kCancelled ? "CANCELLED" : "FAILED";
}

std::string_view MoveFailureOf(const MoveTask& task) {
  switch (task.fault) {
    case MoveTask::Fault::kTargetMissing:
      return NamesOf(ErrorCode::kQueueDoesNotExist).query_code;
    case MoveTask::Fault::kNotPermitted:
      return NamesOf(ErrorCode::kAccessDenied).query_code;
    case MoveTask::Fault::kNoOrigin:
      return "CouldNotDetermineMessageSource";
    case MoveTask::Fault::kOther:
      break;
  }
  return task.error;
}

void WriteMoveTask(const CallPtr& call, const MoveTask& task, ResponseWriter* out) {
  const MoveOrder& order = task.order;
  out->BeginItem();
  if (task.state == MoveTask::State::kRunning) out->Text("TaskHandle", TaskHandleOf(call, task));
  out->Text("Status", MoveStatusOf(task));
  out->Text("SourceArn", call->ArnOf(order.source));
  if (!order.target.empty()) out->Text("DestinationArn", call->ArnOf(order.target));
  if (order.jobs_per_second > 0)
    out->Integer("MaxNumberOfMessagesPerSecond", order.jobs_per_second);
  out->Integer("ApproximateNumberOfMessagesMoved", static_cast<int64_t>(task.moved_jobs));
  out->Integer("ApproximateNumberOfMessagesToMove", static_cast<int64_t>(task.total_jobs));
  if (task.state == MoveTask::State::kFailed) out->Text("FailureReason", MoveFailureOf(task));
  out->Integer("StartedTimestamp", task.start_unix_ms);
  out->End();
}

}  // namespace

void StartMessageMoveTask(const CallPtr& call) {
  if (!AdmitMoveSource(call)) return;
  const auto rate = call->parameter("MaxNumberOfMessagesPerSecond").Integer(1, kMovesPerSecondMax);
  MoveOrder order = {.source = call->queue(),
                     .jobs_per_second = static_cast<uint32_t>(rate.value_or(0))};
  if (!ReadQueueArn(call, "DestinationArn", &order.target)) return;
  RequireResource(call, "SourceArn", order.source, [call, order] {
    const QueueScan scan = {.dead_letter_queue = order.source, .sees_all = true};
    ScanQueues(call, scan, [call, order](const std::vector<std::string>& origins) {
      if (!origins.empty()) return CheckMoveTarget(call, order);
      call->Fail(ErrorCode::kInvalidParameterValue,
                 "Source queue must be configured as a Dead Letter Queue.");
    });
  });
}

void ListMessageMoveTasks(const CallPtr& call) {
  if (!AdmitMoveSource(call)) return;
  const auto limit =
      static_cast<size_t>(call->parameter("MaxResults").Integer(1, kListedMovesMax).value_or(1));
  if (!call->CheckParameters()) return;
  const auto respond = [call, limit](const MoveTasks::Reply& reply) {
    if (reply.failure) return FailMove(call, *reply.failure);
    ResponseWriter out = call->NewResult();
    out.BeginList("Results", "ListMessageMoveTasksResultEntry");
    for (size_t i = 0; i < reply.tasks.size() && i < limit; ++i) {
      WriteMoveTask(call, reply.tasks[i], &out);
    }
    call->Reply(std::move(out));
  };
  RequireResource(call, "SourceArn", call->queue(), [call, respond] {
    MoveTasksOf(call).List(MoveRequesterOf(call), call->queue(), respond);
  });
}

void CancelMessageMoveTask(const CallPtr& call) {
  const auto handle = DecodeMoveHandle(call->parameter("TaskHandle").RequiredText());
  if (!call->CheckParameters()) return;
  if (!handle) {
    return call->Fail(ErrorCode::kInvalidParameterValue,
                      "Value for parameter TaskHandle is invalid.");
  }
  if (!call->Admit(QueueOfArn(handle->source_arn).value_or(""))) return;
  call->Audit(absl::StrCat("task ", handle->task));
  RequireResource(call, "SourceArn", call->queue(), [call, task = handle->task] {
    MoveTasksOf(call).Cancel(MoveRequesterOf(call), task, [call](const MoveTasks::Reply& reply) {
      if (reply.failure) return FailMove(call, *reply.failure);
      const MoveTask& ended = reply.tasks.front();
      // The task's own source has decided the permission, whichever queue the handle names.
      call->Audit(absl::StrCat("task ", ended.id, " from ", ended.order.source));
      ResponseWriter out = call->NewResult();
      out.Integer("ApproximateNumberOfMessagesMoved", static_cast<int64_t>(ended.moved_jobs));
      call->Reply(std::move(out));
    });
  });
}

}  // namespace holdfast::sqs
