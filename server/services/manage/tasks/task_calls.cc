#include "server/services/manage/tasks/task_calls.h"

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/monotonic_time.h"
#include "base/warnings/warning_table.h"
#include "server/api/request_identity.h"
#include "server/cluster/members/membership.h"
#include "server/services/manage/inspection/wall_time.h"
#include "server/services/manage/tasks/task_batch.h"
#include "server/services/manage/tasks/task_warnings.h"

namespace holdfast {
namespace {

// For an identity that manages only some queues.
constexpr size_t kRunningTasksPerTenantMax = 4;

// A move or a filter reveals the jobs' contents, so each needs more than the permission to manage.
std::optional<Failure> CheckMayStart(const auth::Caller& caller, const manage::v1::TaskSpec& spec) {
  if (auto failure = caller.Check(auth::Permission::kManage, spec.queue())) return failure;
  const bool moves = spec.action() == manage::v1::TASK_ACTION_MOVE;
  if (!moves && spec.filter().ByteSizeLong() == 0) return std::nullopt;
  if (auto failure = caller.Check(auth::Permission::kInspect, spec.queue())) return failure;
  if (spec.to_origin()) return caller.CheckAny(auth::Permission::kEnqueue);
  return moves ? caller.Check(auth::Permission::kEnqueue, spec.target_queue()) : std::nullopt;
}

bool MaySeeTask(const auth::Caller& caller, const manage::v1::Task& task) {
  return caller.May(auth::Permission::kInspect, task.spec().queue()) ||
         caller.May(auth::Permission::kManage, task.spec().queue());
}

// A request id determines the task's id, so a repeat finds the first task on any node.
Violation ChooseTaskNumber(const std::string& caller, const manage::v1::StartTaskRequest& request,
                           uint64_t* number) {
  RequestIdentity identity;
  if (auto violation =
          ReadRequestIdentity("StartTask " + caller, request.spec().queue(), request, &identity))
    return violation;
  std::random_device random;
  *number = identity.has_digest() ? identity.digest_low : uint64_t{random()} << 32 | random();
  return nullptr;
}

// It names the creator's queues, which others may not see.
void HideOriginScope(manage::v1::Task* task) { task->mutable_spec()->clear_origin_scope(); }

}  // namespace

std::optional<Failure> TaskCalls::Start(const auth::Caller& caller, const std::string& peer,
                                        const manage::v1::StartTaskRequest& request,
                                        CallWarnings warnings, Task* task) {
  if (auto violation = CheckTaskSpec(request.spec())) return FailureOf(*violation);
  if (auto failure = CheckMayStart(caller, request.spec())) return failure;
  uint64_t number = 0;
  if (auto violation = ChooseTaskNumber(caller.name(), request, &number))
    return FailureOf(*violation);
  task->set_id(store_.IdFor(number, request.spec().queue()));
  // A repeat must succeed even if the first task has emptied the queue and it is gone.
  std::optional<Failure> failure = TaskNotFound();
  if (!request.request_id().empty())
    failure = store_.FindEarlier(number, request.spec().queue(), task);
  if (failure.has_value() && failure->answer == TaskNotFound().answer)
    failure = Create(caller, peer, request.spec(), &warnings, task);
  HideOriginScope(task);
  if (failure.has_value() || task->spec().queue() == request.spec().queue()) return failure;
  // The digest is not cryptographic, so the id may be that of a task the caller must not see.
  return FailureOf(FieldError{"request_id", "was used before; choose another"});
}

std::optional<Failure> TaskCalls::Create(const auth::Caller& caller, const std::string& peer,
                                         const manage::v1::TaskSpec& spec, CallWarnings* warnings,
                                         Task* task) {
  *task->mutable_spec() = spec;
  task->mutable_spec()->set_origin_scope(
      spec.to_origin() ? caller.permissions().ScopeOf(auth::Permission::kEnqueue) : "");
  // A move task of SQS has no guards.
  const bool takes_doubles = spec.action() == manage::v1::TASK_ACTION_RETRY
                                 ? warnings->Accepts(kWarnKickDoublesJob)
                                 : spec.to_origin() && !warnings->Guards(kWarnKickDoublesJob);
  task->mutable_spec()->set_kicks_doubles(takes_doubles &&
                                          membership_->Get()->level >= kLevelOfLiveKeys);
  task->set_state(manage::v1::TASK_STATE_RUNNING);
  task->set_creator(caller.name().empty() ? peer : caller.name());
  FillWallTime(MonotonicTime::Now(), task->mutable_create_time());
  if (auto failure = PlanTask(engine_, task)) return failure;
  if (auto failure = FindTaskWarnings(engine_, &letters_, caller, spec, warnings)) return failure;
  if (auto failure = warnings->Rejection()) return failure;
  const size_t share =
      caller.MayAll(auth::Permission::kManage) ? SIZE_MAX : kRunningTasksPerTenantMax;
  if (auto failure = store_.Create(share, task)) return failure;
  warnings->Report(task->mutable_warnings());
  return std::nullopt;
}

std::optional<Failure> TaskCalls::Get(const auth::Caller& caller, const std::string& id,
                                      Task* task) {
  ShardId shard;
  return Find(caller, id, task, &shard);
}

std::optional<Failure> TaskCalls::Find(const auth::Caller& caller, const std::string& id,
                                       Task* task, ShardId* shard) {
  if (id.size() != 16) return FailureOf(FieldError{"id", "must have 16 hexadecimal digits"});
  if (auto failure = store_.Find(id, task, shard)) return failure;
  HideOriginScope(task);
  if (MaySeeTask(caller, *task)) return std::nullopt;
  return TaskNotFound();
}

std::optional<Failure> TaskCalls::List(const auth::Caller& caller,
                                       const manage::v1::ListTasksRequest& request,
                                       manage::v1::ListTasksResponse* response) {
  std::vector<Task> tasks;
  std::vector<ShardId> missing;
  const auto read = request.stale() ? TaskStore::Read::kStale : TaskStore::Read::kLatest;
  if (auto failure = store_.List(read, &tasks, request.allow_partial() ? &missing : nullptr))
    return failure;
  for (const ShardId shard : missing) response->add_missing_shards(shard.value());
  for (Task& task : tasks) {
    HideOriginScope(&task);
    if (MaySeeTask(caller, task)) *response->add_tasks() = std::move(task);
  }
  return std::nullopt;
}

std::optional<Failure> TaskCalls::Cancel(const auth::Caller& caller, const std::string& id,
                                         Task* task) {
  ShardId shard;
  if (auto failure = Find(caller, id, task, &shard)) return failure;
  if (auto failure = caller.Check(auth::Permission::kManage, task->spec().queue())) return failure;
  const auto cancel = [](Task* stored) {
    if (!IsTaskRunning(*stored)) return;
    EndTask(manage::v1::TASK_STATE_CANCELLED, stored);
    if (SendsThroughOutbox(*stored))
      stored->set_warning("Jobs that have already left the queue still arrive in their target.");
  };
  std::optional<Failure> failure = store_.Update(shard, id, cancel, task);
  HideOriginScope(task);
  return failure;
}

}  // namespace holdfast
