// Runs the bulk tasks that are stored in the shards that this node leads.
//
//   read the task ──▶ run a batch ──▶ store its progress ──▶ rest, to keep to its rate ─┐
//         ▲                                                                             │
//         └─────────────────────────────────────────────────────────────────────────────┘
//
// A former leader may finish one batch while the new one repeats it. Batches allow that. A task
// whose batch has failed retries on a second thread, so it cannot hold up the others.
//
// Bounds: one batch at a time on each thread. A task examines at most 100,000 jobs per second.
// Thread-safety: thread-safe, but Watch and Stop from one thread.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_RUNNER_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_RUNNER_H_

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "server/net/event_loop.h"
#include "server/net/lazy_loop.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/tasks/task_store.h"

namespace holdfast {

class LeaderWorkHost;

class TaskRunner {
 public:
  TaskRunner(BlockingEngine* engine, const Membership* membership);
  ~TaskRunner();

  // Once for each shard. REQUIRES: the runner outlives the tasks of the host's loop.
  void Watch(ShardId shard, LeaderWorkHost* host);
  // Waits for the batches in flight. Cancel the engine first, so that it cannot take long.
  void Stop();

 private:
  class ShardWatch;
  struct Pause {
    absl::Duration period;  // from this batch's start to the next
    bool has_failed = false;
  };

  void AdoptTasks(ShardWatch* watch);
  void Step(ShardWatch* watch, const std::string& id);
  // nullopt: the task has ended.
  std::optional<Pause> Advance(ShardId shard, const std::string& id);

  BlockingEngine* const engine_;
  TaskStore store_;
  std::vector<std::unique_ptr<ShardWatch>> watches_;

  absl::Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::set<std::string> adopted_ ABSL_GUARDED_BY(mutex_);  // each has one Step scheduled

  LazyLoop retry_loop_{"task-retries"};
  EventLoop loop_{"tasks"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_RUNNER_H_
