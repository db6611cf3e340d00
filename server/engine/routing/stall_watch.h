// Remembers that a shard does not respond, so that only the first caller has to find that out.
//
//   moving ──Report──▶ stalled ──a probe succeeds──▶ moving
//
// It also runs the timers with which reserves over several shards notice a stall. They all have one
// length, so one timer of the loop serves them all.
//
// Bounds: one probe at a time. The callers bound the timers and the waiters.
// Thread-safety: loop-bound with its shard. Ownership: it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_STALL_WATCH_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_STALL_WATCH_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "server/engine/engine.h"

namespace holdfast {

class StallWatch {
 public:
  static constexpr int64_t kPatienceMicros = 1'000'000;

  // Called on the loop.
  using ProbeDone = absl::AnyInvocable<void(const absl::Status&) &&>;

  StallWatch(Executor* executor, std::function<void(ProbeDone)> probe)
      : executor_(executor), probe_(std::move(probe)) {}

  // The shard has not responded in time.
  void Report();
  void OnNewLeader();
  // A probe has committed its command, or has failed to. Its read may still be behind.
  void NoteCommit(const absl::Status& status) { commits_ = status.ok(); }
  // Wakes the waiters, and probes no more.
  void Stop();

  bool IsStalledFor(int64_t micros) const;
  // The same for its commits. The time before its latest election does not count.
  bool CommitsNothingFor(int64_t micros) const;

  // Calls `wake` once: when the shard moves again, at once if it does now, or on Cancel.
  void AwaitRecovery(ReserveId id, Task wake);
  // False: this reserve does not wait here.
  bool Cancel(ReserveId id);

  // Calls `late` after kPatienceMicros, unless the timer is stopped. Returns its number, never 0.
  uint64_t StartTimer(Task late);
  void StopTimer(uint64_t number) { timers_.erase(number); }

 private:
  struct Timer {
    int64_t due_micros = 0;
    Task late = nullptr;
  };

  void Probe();
  void Recover();
  void ScheduleTimers();

  Executor* const executor_;
  const std::function<void(ProbeDone)> probe_;
  bool is_stopped_ = false;
  std::optional<int64_t> since_micros_;  // nullopt: it moves
  int64_t elected_micros_ = 0;
  bool commits_ = false;  // while it is stalled
  std::map<ReserveId, Task> waiters_;

  std::map<uint64_t, Timer> timers_;  // by number, and so by time
  uint64_t timers_made_ = 0;
  bool is_scheduled_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_STALL_WATCH_H_
