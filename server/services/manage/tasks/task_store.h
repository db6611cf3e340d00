// Bulk tasks in the shards' catalogs. The key is "task/ID", and the value is the encoded Task.
//
// A task is stored in the shard of its queue, which is its id modulo the number of shards. So it
// needs no other shard. Those that began below kLevelOfShardedTasks are all in shard 0.
//
// An exclusive task also rewrites the row "exclusive-task", whose version it reads before it looks
// at the other tasks. So if two nodes start one at the same moment, one of them must look again.
//
// Bounds: it lists 100 tasks, of which 32 run, and stores at most 100 in a shard. Nodes that start
// tasks at the same moment can each exceed this by one, and stopped shards are not counted.
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_STORE_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_STORE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

class Membership;

inline constexpr char kTaskKeyPrefix[] = "task/";

inline bool IsTaskRunning(const manage::v1::Task& task) {
  return task.state() == manage::v1::TASK_STATE_RUNNING;
}
void EndTask(manage::v1::TaskState state, manage::v1::Task* task);
Failure TaskNotFound();

class TaskStore {
 public:
  using Task = manage::v1::Task;
  enum class Read : uint8_t { kLatest, kStale };

  TaskStore(BlockingEngine* engine, const Membership* membership)
      : engine_(engine), membership_(membership) {}

  // The id of a new task. Nearly all of `number` goes into it.
  std::string IdFor(uint64_t number, const std::string& queue) const;
  // Finds the task that was started with this number before.
  std::optional<Failure> FindEarlier(uint64_t number, const std::string& queue, Task* task);
  // Stores a new task, and drops the oldest ones that have ended. If its id exists, `task` becomes
  // the stored one.
  std::optional<Failure> Create(size_t running_per_creator_max, Task* task);
  // Also tells the shard that stores it.
  std::optional<Failure> Find(const std::string& id, Task* task, ShardId* shard);
  std::optional<Failure> Get(ShardId shard, const std::string& id, Task* task);
  // Newest first. Unavailable shards are added to `missing`, unless all are, or it is nullptr.
  std::optional<Failure> List(Read read, std::vector<Task>* tasks, std::vector<ShardId>* missing);
  // Includes all tasks of the queue, but only needs its shard.
  std::optional<Failure> ListAround(const std::string& queue, std::vector<Task>* tasks);
  // In no order.
  std::optional<Failure> ListIn(ShardId shard, Read read, std::vector<Task>* tasks);
  // Reads the task, applies `change` and writes it back. Starts over if someone else wrote first.
  std::optional<Failure> Update(ShardId shard, const std::string& id,
                                absl::FunctionRef<void(Task*)> change, Task* task);

 private:
  bool IsSharded() const;
  ShardId ShardOfId(const std::string& id) const;
  // Adds the tasks of all shards but `except`. Returns each shard's failure.
  std::map<ShardId, absl::Status> AddTasks(Read read, std::optional<ShardId> except,
                                           std::vector<Task>* tasks);
  absl::Status AddPages(CatalogQuery query, CatalogResult page, std::vector<Task>* tasks);
  ExecuteResult Insert(const Task& task, const std::vector<std::string>& dropped,
                       uint64_t exclusive_version);
  std::optional<Failure> GetRow(ShardId shard, Read read, const std::string& id, Task* task,
                                uint64_t* version);

  BlockingEngine* const engine_;
  const Membership* const membership_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_STORE_H_
