// Runs the cluster's bulk tasks while this node leads shard 0, which holds the catalog.
//
//   read the task ──▶ run a batch ──▶ store its progress ──▶ rest, to keep to its rate ─┐
//         ▲                                                                             │
//         └─────────────────────────────────────────────────────────────────────────────┘
//
// A former leader may finish one batch while the new one repeats it. Batches allow that.
//
// Bounds: one batch at a time. A task examines at most 100,000 jobs per second.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASK_RUNNER_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASK_RUNNER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "server/net/event_loop.h"
#include "server/services/manage/blocking_engine.h"
#include "server/services/manage/task_store.h"

namespace holdfast {

class TaskRunner {
 public:
  // `leads`: whether this node leads shard 0. Called on the runner's thread.
  TaskRunner(BlockingEngine* engine, std::function<bool()> leads)
      : engine_(engine), store_(engine), leads_(std::move(leads)) {}

  void Start();
  // Looks for new tasks now, instead of within half a second.
  void Wake();
  // Waits for the batch in flight. Cancel the engine first, so that it cannot take long.
  void Stop() { loop_.Stop(); }

 private:
  void Poll();
  void AdoptTasks();
  void Step(const std::string& id);
  // Returns the time from this batch's start to the next. nullopt: the task has ended.
  std::optional<absl::Duration> Advance(const std::string& id);

  BlockingEngine* const engine_;
  TaskStore store_;
  const std::function<bool()> leads_;

  // On the loop.
  uint64_t stamp_ = 0;
  std::set<std::string> adopted_;  // each has one Step scheduled

  EventLoop loop_{"tasks"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASK_RUNNER_H_
