// Bulk tasks in the replicated catalog. The key is "task/ID", and the value is the encoded Task.
//
// An exclusive task also rewrites the row "exclusive-task", whose version it reads before it looks
// at the other tasks. So if two nodes start one at the same moment, one of them must look again.
//
// Bounds: 100 tasks, of which 32 run. Nodes that start tasks at the same
// moment can each exceed this by one. Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASK_STORE_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASK_STORE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/services/manage/blocking_engine.h"

namespace holdfast {

inline bool IsTaskRunning(const manage::v1::Task& task) {
  return task.state() == manage::v1::TASK_STATE_RUNNING;
}
void EndTask(manage::v1::TaskState state, manage::v1::Task* task);
Failure TaskNotFound();

class TaskStore {
 public:
  using Task = manage::v1::Task;
  enum class Read : uint8_t { kLatest, kStale };

  explicit TaskStore(BlockingEngine* engine) : engine_(engine) {}

  // Stores a new task, and drops the oldest ones that have ended. If its id exists, `task` becomes
  // the stored one.
  std::optional<Failure> Create(size_t running_per_creator_max, Task* task);
  std::optional<Failure> Get(const std::string& id, Task* task);
  // Newest first.
  std::optional<Failure> List(Read read, std::vector<Task>* tasks);
  // Reads the task, applies `change` and writes it back. Starts over if someone else wrote first.
  std::optional<Failure> Update(const std::string& id, absl::FunctionRef<void(Task*)> change,
                                Task* task);
  // Changes whenever a task changes on this node's replica. Cheap. 0: none exists, or an error.
  uint64_t Stamp();

 private:
  ExecuteResult Insert(const Task& task, const std::vector<Task>& tasks,
                       uint64_t exclusive_version);
  std::optional<Failure> GetRow(const std::string& id, Task* task, uint64_t* version);

  BlockingEngine* const engine_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASK_STORE_H_
