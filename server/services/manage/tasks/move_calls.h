// Implements MoveTasks by running TaskCalls on a thread.
//
// Thread-safety: thread-safe. Ownership: stop the thread before destroying this.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_MOVE_CALLS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_MOVE_CALLS_H_

#include <functional>
#include <string>

#include "server/services/calls/blocking_engine.h"
#include "server/services/calls/call_thread.h"
#include "server/services/calls/move_tasks.h"
#include "server/services/manage/tasks/task_calls.h"

namespace holdfast {

class MoveCalls final : public MoveTasks {
 public:
  MoveCalls(BlockingEngine* engine, TaskCalls* tasks, CallThread* thread)
      : engine_(engine), tasks_(tasks), thread_(thread) {}

  void Start(Requester requester, MoveOrder order, Done done) override;
  void List(Requester requester, std::string source, Done done) override;
  void Cancel(Requester requester, std::string id, Done done) override;

 private:
  void Run(const Requester& requester, const Done& done, std::function<Reply()> work);

  BlockingEngine* const engine_;
  TaskCalls* const tasks_;
  CallThread* const thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_MOVE_CALLS_H_
