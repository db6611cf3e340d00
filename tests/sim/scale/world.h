// Simulated time for many nodes, and the verdict of one run.
//
// Unlike EventQueue, a step costs the same however many loops there are. Tasks take no time. All
// timers of one moment run before the tasks that they post, as on a real loop.
//
// Thread-safety: thread-compatible. Ownership: the world outlives its loops.

#ifndef HOLDFAST_TESTS_SIM_SCALE_WORLD_H_
#define HOLDFAST_TESTS_SIM_SCALE_WORLD_H_

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/executor.h"
#include "base/prng.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim::scale {

// Times and spans are in microseconds.
inline constexpr int64_t kMillisecond = 1'000;
inline constexpr int64_t kSecond = 1'000'000;
inline constexpr int64_t kForGood = 10'000 * kSecond;  // longer than any run

// Uniform in [0, most].
inline int64_t DrawUpTo(Prng& random, int64_t most) {
  return static_cast<int64_t>(random.Below(static_cast<uint64_t>(most) + 1));
}

class Loop;

class World {
 public:
  // `trace` may be nullptr.
  explicit World(std::FILE* trace);

  int64_t now() const { return now_; }
  // Runs `task` outside of all loops.
  void After(int64_t span, Task task) { Schedule(now_ + span, nullptr, std::move(task)); }
  // Both return false, at once, when a rule is broken. AdvanceUntil asks `is_done` ten times a
  // second, and also returns false after `span`.
  bool Advance(int64_t span);
  bool AdvanceUntil(const std::function<bool()>& is_done, int64_t span);

  // Only the first violation counts.
  void Fail(std::string_view rule, const std::string& what);
  RunStats& stats() { return result_.stats; }
  // Adds to the hash of the run.
  void Note(uint64_t value);
  RunResult Result();

  bool traces() const { return trace_ != nullptr; }
  template <class... Parts>
  void Trace(const Parts&... parts) {
    if (traces()) Print(absl::StrCat(parts...));
  }

 private:
  friend class Loop;
  struct Event {
    Loop* loop = nullptr;
    Task task = nullptr;  // nullptr: its loop has ended
  };
  using Timer = std::tuple<int64_t, uint64_t, size_t>;  // when, number, place in waiting_

  void Schedule(int64_t at, Loop* loop, Task task);
  void RunDue();
  void Forget(const Loop* loop);
  void Print(const std::string& line);

  std::FILE* const trace_;
  RunResult result_;
  int64_t now_ = 0;
  uint64_t numbers_ = 0;
  const Loop* current_ = nullptr;
  std::deque<Event> due_;
  std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers_;
  std::vector<Event> waiting_;
  std::vector<size_t> free_places_;
};

// One thread of a node.
class Loop final : public Executor {
 public:
  // A posted task waits up to `lag`, as it does on a thread that reads from the disk.
  Loop(World* world, uint64_t seed, int64_t lag) : world_(world), random_(seed), lag_(lag) {}
  ~Loop() override { End(); }

  void Post(Task task) override;
  void RunAt(int64_t at_micros, Task task) override;
  bool IsCurrent() const override { return world_->current_ == this; }
  int64_t MonotonicMicros() const override { return kUptime + world_->now(); }
  int64_t WallMicros() const override { return kEpoch + world_->now(); }

  // From anywhere.
  void PostAfter(int64_t span, Task task);
  // It runs nothing for `span`, while its clocks go on.
  void Stall(int64_t span);
  // Destroys the tasks that have not run, and all later ones.
  void End();

 private:
  friend class World;
  static constexpr int64_t kUptime = 1'000 * kSecond;
  static constexpr int64_t kEpoch = 1'700'000'000 * kSecond;

  World* const world_;
  Prng random_;
  const int64_t lag_;
  int64_t busy_until_ = 0;
  int64_t stalled_until_ = 0;
  std::vector<Task> held_;  // came due during the stall
  bool has_ended_ = false;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_WORLD_H_
