#include "server/services/manage/tasks/task_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/monotonic_time.h"
#include "base/mutant.h"
#include "queue/model/feature_level.h"
#include "server/api/outcome_table.h"
#include "server/cluster/members/membership.h"
#include "server/services/manage/inspection/wall_time.h"

namespace holdfast {
namespace {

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

std::string TaskIdText(uint64_t number) {
  return absl::StrCat(absl::Hex(number, absl::kZeroPad16));
}

bool IsTaskMissing(const std::optional<Failure>& failure) {
  return failure.has_value() && failure->answer == TaskNotFound().answer;
}

void SortNewestFirst(std::vector<manage::v1::Task>* tasks) {
  std::ranges::sort(*tasks, std::greater(), [](const manage::v1::Task& task) {
    return std::pair(task.create_time().seconds(), task.create_time().nanos());
  });
}

// Sorts them, and takes out the oldest that have ended until `count` are left. Returns their ids.
std::set<std::string> TrimTasks(size_t count, std::vector<manage::v1::Task>* tasks) {
  SortNewestFirst(tasks);
  std::set<std::string> ids;
  for (auto old = tasks->rbegin(); old != tasks->rend() && tasks->size() - ids.size() > count;
       ++old) {
    if (!IsTaskRunning(*old)) ids.insert(old->id());
  }
  std::erase_if(*tasks, [&ids](const manage::v1::Task& task) { return ids.contains(task.id()); });
  return ids;
}

}  // namespace

void EndTask(manage::v1::TaskState state, manage::v1::Task* task) {
  task->set_state(state);
  FillWallTime(MonotonicTime::Now(), task->mutable_end_time());
}

Failure TaskNotFound() { return {.answer = &AnswerFor(Trouble::kTaskNotFound)}; }

bool TaskStore::IsSharded() const {
  return membership_->Get()->level >= kLevelOfShardedTasks &&
         !MutantIs(Mutant::kTasksNeedFirstShard);
}

ShardId TaskStore::ShardOfId(const std::string& id) const {
  if (!IsSharded()) return ShardId(0);
  return ShardId(static_cast<uint32_t>(std::strtoull(id.c_str(), nullptr, 16) % engine_->shards()));
}

std::string TaskStore::IdFor(uint64_t number, const std::string& queue) const {
  if (!IsSharded()) return TaskIdText(number);
  const uint32_t shards = engine_->shards();
  return TaskIdText(number % (UINT64_MAX / shards) * shards + ShardOfQueue(queue, shards).value());
}

std::optional<Failure> TaskStore::FindEarlier(uint64_t number, const std::string& queue,
                                              Task* task) {
  const std::string id = IdFor(number, queue);
  std::optional<Failure> failure = Get(ShardOfId(id), id, task);
  if (!IsTaskMissing(failure) || !IsSharded()) return failure;
  // The first request may have come before the upgrade.
  uint64_t version = 0;
  if (GetRow(ShardId(0), Read::kStale, TaskIdText(number), task, &version)) return failure;
  return std::nullopt;
}

std::optional<Failure> TaskStore::Create(size_t running_per_creator_max, Task* task) {
  const ShardId shard = ShardOfId(task->id());
  std::vector<Task> elsewhere;
  AddTasks(Read::kStale, shard, &elsewhere);
  for (int i = 0; i < kTaskUpdateTries; ++i) {
    uint64_t exclusive_version = 0;
    if (task->spec().exclusive()) {
      const CatalogResult found =
          engine_->Ask(CatalogQuery{.prefix = kExclusiveTaskKey, .limit = 1, .shard = shard});
      if (!found.status.ok()) return FailureOf(found.status);
      if (!found.catalog.empty()) exclusive_version = found.catalog.front().version;
    }
    std::vector<Task> here;
    if (auto failure = ListIn(shard, Read::kLatest, &here)) return failure;
    for (const Task& other : here) {
      if (other.id() == task->id()) return Get(shard, other.id(), task);
    }
    std::vector<Task> all = elsewhere;
    all.insert(all.end(), here.begin(), here.end());
    if (auto failure = CheckRoomForTask(*task, all, running_per_creator_max)) return failure;
    const std::set<std::string> too_old = TrimTasks(kTasksKeptMax - 1, &all);
    std::vector<std::string> dropped;
    for (const Task& other : here) {
      if (too_old.contains(other.id()) && dropped.size() + 2 < kCatalogWritesMax)
        dropped.push_back(kTaskKeyPrefix + other.id());
    }
    const ExecuteResult result = Insert(*task, dropped, exclusive_version);
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kRecordChanged)
      return WholeFailure(result, 0);
  }
  return FailureOf(absl::UnavailableError("Other tasks kept starting; nothing was done."));
}

ExecuteResult TaskStore::Insert(const Task& task, const std::vector<std::string>& dropped,
                                uint64_t exclusive_version) {
  const std::string key = kTaskKeyPrefix + task.id();
  const std::string value = task.SerializeAsString();
  PutCatalogCommand put = {.writes = {{.key = key, .value = value, .version = 0}},
                           .shard = ShardOfId(task.id())};
  for (const std::string& old : dropped) put.writes.push_back({.key = old});
  if (task.spec().exclusive()) {
    put.writes.push_back(
        {.key = kExclusiveTaskKey, .value = task.id(), .version = exclusive_version});
  }
  return engine_->Execute({.request = {}, .body = std::move(put)});
}

std::optional<Failure> TaskStore::GetRow(ShardId shard, Read read, const std::string& id,
                                         Task* task, uint64_t* version) {
  const std::string key = kTaskKeyPrefix + id;
  const CatalogResult result = engine_->Ask(
      CatalogQuery{.prefix = key, .limit = 1, .stale = read == Read::kStale, .shard = shard});
  if (!result.status.ok()) return FailureOf(result.status);
  if (result.catalog.empty()) return TaskNotFound();
  const CatalogEntry& row = result.catalog.front();
  if (row.key != key || !task->ParseFromString(row.value)) return TaskNotFound();
  *version = row.version;
  return std::nullopt;
}

std::optional<Failure> TaskStore::Get(ShardId shard, const std::string& id, Task* task) {
  uint64_t version = 0;
  return GetRow(shard, Read::kLatest, id, task, &version);
}

std::optional<Failure> TaskStore::Find(const std::string& id, Task* task, ShardId* shard) {
  *shard = ShardOfId(id);
  std::optional<Failure> failure = Get(*shard, id, task);
  if (!failure.has_value() || *shard == ShardId(0)) return failure;
  *shard = ShardId(0);
  std::optional<Failure> in_first = Get(*shard, id, task);
  return IsTaskMissing(in_first) ? failure : in_first;
}

absl::Status TaskStore::AddPages(CatalogQuery query, CatalogResult page, std::vector<Task>* tasks) {
  for (;; page = engine_->Ask(query)) {
    for (const CatalogEntry& row : page.catalog) {
      if (!tasks->emplace_back().ParseFromString(row.value)) tasks->pop_back();
      query.after = row.key;
    }
    if (!page.status.ok() || !page.more) return page.status;
  }
}

std::optional<Failure> TaskStore::ListIn(ShardId shard, Read read, std::vector<Task>* tasks) {
  const CatalogQuery query = {
      .prefix = kTaskKeyPrefix, .stale = read == Read::kStale, .shard = shard};
  const absl::Status status = AddPages(query, engine_->Ask(query), tasks);
  return status.ok() ? std::nullopt : std::optional(FailureOf(status));
}

std::map<ShardId, absl::Status> TaskStore::AddTasks(Read read, std::optional<ShardId> except,
                                                    std::vector<Task>* tasks) {
  std::vector<CatalogQuery> queries;
  for (uint32_t shard = 0, end = IsSharded() ? engine_->shards() : 1; shard < end; ++shard) {
    if (ShardId(shard) == except) continue;
    queries.emplace_back(CatalogQuery{
        .prefix = kTaskKeyPrefix, .stale = read == Read::kStale, .shard = ShardId(shard)});
  }
  std::vector<CatalogResult> pages = engine_->AskAll(queries);
  std::map<ShardId, absl::Status> failures;
  for (size_t i = 0; i < pages.size(); ++i) {
    const absl::Status status = AddPages(queries[i], std::move(pages[i]), tasks);
    if (!status.ok()) failures.emplace(queries[i].shard, status);
  }
  return failures;
}

std::optional<Failure> TaskStore::List(Read read, std::vector<Task>* tasks,
                                       std::vector<ShardId>* missing) {
  const std::map<ShardId, absl::Status> failures = AddTasks(read, std::nullopt, tasks);
  const bool has_some = failures.size() < (IsSharded() ? engine_->shards() : 1);
  for (const auto& [shard, status] : failures) {
    if (missing == nullptr || !has_some || !absl::IsUnavailable(status)) return FailureOf(status);
    missing->push_back(shard);
  }
  TrimTasks(kTasksKeptMax, tasks);
  return std::nullopt;
}

std::optional<Failure> TaskStore::ListAround(const std::string& queue, std::vector<Task>* tasks) {
  const ShardId shard = ShardOfId(IdFor(0, queue));
  if (auto failure = ListIn(shard, Read::kLatest, tasks)) return failure;
  if (shard != ShardId(0)) ListIn(ShardId(0), Read::kStale, tasks);
  SortNewestFirst(tasks);
  return std::nullopt;
}

std::optional<Failure> TaskStore::Update(ShardId shard, const std::string& id,
                                         absl::FunctionRef<void(Task*)> change, Task* task) {
  const std::string key = kTaskKeyPrefix + id;
  for (int i = 0; i < kTaskUpdateTries; ++i) {
    uint64_t version = 0;
    if (auto failure = GetRow(shard, Read::kLatest, id, task, &version)) return failure;
    const std::string before = task->SerializeAsString();
    change(task);
    const std::string value = task->SerializeAsString();
    if (value == before) return std::nullopt;
    const ExecuteResult result = engine_->Execute(
        {.request = {},
         .body = PutCatalogCommand{.writes = {{key, value, version}}, .shard = shard}});
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kRecordChanged)
      return WholeFailure(result, 0);
  }
  return FailureOf(absl::UnavailableError("The task kept changing; nothing was done."));
}

}  // namespace holdfast
