// Starts, shows and cancels bulk tasks for a caller, whose permissions it checks. manage.proto has
// the rules and the errors.
//
// Thread-safety: thread-compatible, on a thread that may block. Any such thread may call List.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CALLS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CALLS_H_

#include <optional>
#include <string>
#include <vector>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/inspection/dead_letter_census.h"
#include "server/services/manage/tasks/task_store.h"

namespace holdfast {

class TaskCalls {
 public:
  using Task = manage::v1::Task;

  TaskCalls(BlockingEngine* engine, const Membership* membership)
      : engine_(engine), membership_(membership), store_(engine, membership) {}

  // `peer` names the creator if the caller is anonymous.
  std::optional<Failure> Start(const auth::Caller& caller, const std::string& peer,
                               const manage::v1::StartTaskRequest& request, CallWarnings warnings,
                               Task* task);
  std::optional<Failure> Get(const auth::Caller& caller, const std::string& id, Task* task);
  std::optional<Failure> List(const auth::Caller& caller,
                              const manage::v1::ListTasksRequest& request,
                              manage::v1::ListTasksResponse* response);
  // As TaskStore::ListAround. The caller has checked the permission for the queue.
  std::optional<Failure> ListAround(const std::string& queue, std::vector<Task>* tasks) {
    return store_.ListAround(queue, tasks);
  }
  std::optional<Failure> Cancel(const auth::Caller& caller, const std::string& id, Task* task);

 private:
  std::optional<Failure> Find(const auth::Caller& caller, const std::string& id, Task* task,
                              ShardId* shard);
  std::optional<Failure> Create(const auth::Caller& caller, const std::string& peer,
                                const manage::v1::TaskSpec& spec, CallWarnings* warnings,
                                Task* task);

  BlockingEngine* const engine_;
  const Membership* const membership_;
  TaskStore store_;
  DeadLetterCensus letters_{engine_};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CALLS_H_
