#include "server/services/manage/task_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/monotonic_time.h"
#include "server/api/outcome_table.h"
#include "server/services/manage/wall_time.h"

namespace holdfast {
namespace {

constexpr char kTaskKeyPrefix[] = "task/";
constexpr char kExclusiveTaskKey[] = "exclusive-task";
constexpr size_t kTasksKeptMax = 100;
constexpr size_t kTasksRunningMax = 32;
constexpr int kTaskUpdateTries = 100;

std::optional<Failure> CheckRoomForTask(const manage::v1::Task& task,
                                        const std::vector<manage::v1::Task>& others,
                                        size_t running_per_creator_max) {
  size_t running = 0;
  size_t own = 0;
  for (const manage::v1::Task& other : others) {
    if (!IsTaskRunning(other)) continue;
    if (task.spec().exclusive() && other.spec().queue() == task.spec().queue() &&
        other.spec().action() == manage::v1::TASK_ACTION_MOVE) {
      return Failure{.answer = &AnswerFor(Trouble::kTaskRunning)};
    }
    ++running;
    if (other.creator() == task.creator()) ++own;
  }
  if (running < kTasksRunningMax && own < running_per_creator_max) return std::nullopt;
  return Failure{.answer = &AnswerFor(Trouble::kTooManyTasks)};
}

}  // namespace

void EndTask(manage::v1::TaskState state, manage::v1::Task* task) {
  task->set_state(state);
  FillWallTime(MonotonicTime::Now(), task->mutable_end_time());
}

Failure TaskNotFound() { return {.answer = &AnswerFor(Trouble::kTaskNotFound)}; }

std::optional<Failure> TaskStore::Create(size_t running_per_creator_max, Task* task) {
  for (int i = 0; i < kTaskUpdateTries; ++i) {
    uint64_t exclusive_version = 0;
    if (task->spec().exclusive()) {
      const QueryResult found = engine_->Ask(CatalogQuery{.prefix = kExclusiveTaskKey, .limit = 1});
      if (!found.status.ok()) return FailureOf(found.status);
      if (!found.catalog.empty()) exclusive_version = found.catalog.front().version;
    }
    std::vector<Task> tasks;
    if (auto failure = List(Read::kLatest, &tasks)) return failure;
    for (const Task& other : tasks) {
      if (other.id() == task->id()) return Get(other.id(), task);
    }
    if (auto failure = CheckRoomForTask(*task, tasks, running_per_creator_max)) return failure;
    const ExecuteResult result = Insert(*task, tasks, exclusive_version);
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kRecordChanged)
      return WholeFailure(result, 0);
  }
  return FailureOf(absl::UnavailableError("Other tasks kept starting; nothing was done."));
}

ExecuteResult TaskStore::Insert(const Task& task, const std::vector<Task>& tasks,
                                uint64_t exclusive_version) {
  std::vector<std::string> dropped;
  for (auto old = tasks.rbegin(); old != tasks.rend(); ++old) {
    if (tasks.size() - dropped.size() < kTasksKeptMax || dropped.size() + 2 == kCatalogWritesMax)
      break;
    if (!IsTaskRunning(*old)) dropped.push_back(kTaskKeyPrefix + old->id());
  }
  const std::string key = kTaskKeyPrefix + task.id();
  const std::string value = task.SerializeAsString();
  Command command;
  auto& writes = command.body.emplace<PutCatalogCommand>().writes;
  writes.push_back({.key = key, .value = value, .version = 0});
  for (const std::string& old : dropped) writes.push_back({.key = old});
  if (task.spec().exclusive()) {
    writes.push_back({.key = kExclusiveTaskKey, .value = task.id(), .version = exclusive_version});
  }
  return engine_->Execute(command);
}

std::optional<Failure> TaskStore::GetRow(const std::string& id, Task* task, uint64_t* version) {
  const std::string key = kTaskKeyPrefix + id;
  const QueryResult result = engine_->Ask(CatalogQuery{.prefix = key, .limit = 1});
  if (!result.status.ok()) return FailureOf(result.status);
  if (result.catalog.empty()) return TaskNotFound();
  const CatalogEntry& row = result.catalog.front();
  if (row.key != key || !task->ParseFromString(row.value)) return TaskNotFound();
  *version = row.version;
  return std::nullopt;
}

std::optional<Failure> TaskStore::Get(const std::string& id, Task* task) {
  uint64_t version = 0;
  return GetRow(id, task, &version);
}

std::optional<Failure> TaskStore::List(Read read, std::vector<Task>* tasks) {
  CatalogQuery query = {.prefix = kTaskKeyPrefix, .stale = read == Read::kStale};
  for (bool more = true; more;) {
    const QueryResult page = engine_->Ask(query);
    if (!page.status.ok()) return FailureOf(page.status);
    for (const CatalogEntry& row : page.catalog) {
      if (!tasks->emplace_back().ParseFromString(row.value)) tasks->pop_back();
      query.after = row.key;
    }
    more = page.more;
  }
  const auto time = [](const Task& task) {
    return std::pair(task.create_time().seconds(), task.create_time().nanos());
  };
  std::sort(tasks->begin(), tasks->end(),
            [&](const Task& a, const Task& b) { return time(a) > time(b); });
  return std::nullopt;
}

std::optional<Failure> TaskStore::Update(const std::string& id,
                                         absl::FunctionRef<void(Task*)> change, Task* task) {
  const std::string key = kTaskKeyPrefix + id;
  for (int i = 0; i < kTaskUpdateTries; ++i) {
    uint64_t version = 0;
    if (auto failure = GetRow(id, task, &version)) return failure;
    const std::string before = task->SerializeAsString();
    change(task);
    const std::string value = task->SerializeAsString();
    if (value == before) return std::nullopt;
    Command command;
    command.body.emplace<PutCatalogCommand>().writes.push_back({key, value, version});
    const ExecuteResult result = engine_->Execute(command);
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kRecordChanged)
      return WholeFailure(result, 0);
  }
  return FailureOf(absl::UnavailableError("The task kept changing; nothing was done."));
}

uint64_t TaskStore::Stamp() {
  return engine_->Ask(CatalogQuery{.prefix = kTaskKeyPrefix, .limit = 0, .stale = true})
      .catalog_stamp;
}

}  // namespace holdfast
