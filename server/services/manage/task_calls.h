// Starts, shows and cancels bulk tasks for a caller, whose permissions it checks. manage.proto has
// the rules and the errors.
//
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASK_CALLS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASK_CALLS_H_

#include <optional>
#include <string>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/services/manage/blocking_engine.h"
#include "server/services/manage/task_runner.h"
#include "server/services/manage/task_store.h"

namespace holdfast {

class Membership;

class TaskCalls {
 public:
  using Task = manage::v1::Task;

  TaskCalls(BlockingEngine* engine, const Membership* membership, TaskRunner* runner)
      : engine_(engine), membership_(membership), runner_(runner), store_(engine) {}

  // `peer` names the creator if the caller is anonymous.
  std::optional<Failure> Start(const auth::Caller& caller, const std::string& peer,
                               const manage::v1::StartTaskRequest& request, Task* task);
  std::optional<Failure> Get(const auth::Caller& caller, const std::string& id, Task* task);
  std::optional<Failure> List(const auth::Caller& caller, TaskStore::Read read,
                              manage::v1::ListTasksResponse* response);
  std::optional<Failure> Cancel(const auth::Caller& caller, const std::string& id, Task* task);

 private:
  std::optional<Failure> Create(const auth::Caller& caller, const std::string& peer,
                                const manage::v1::TaskSpec& spec, Task* task);

  BlockingEngine* const engine_;
  const Membership* const membership_;
  TaskRunner* const runner_;
  TaskStore store_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASK_CALLS_H_
