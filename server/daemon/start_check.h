// Remembers whether the node could start again with its files as they are now.
//
// The files are read on another thread, so a hung file system blocks only that thread. They are
// read on request, and otherwise about once a minute, or more often while they are unusable.
//
// Bounds: one read at a time. No caller waits longer than kPatienceMicros.
// Thread-safety: loop-bound. Ownership: it outlives the tasks of both threads.

#ifndef HOLDFAST_SERVER_DAEMON_START_CHECK_H_
#define HOLDFAST_SERVER_DAEMON_START_CHECK_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/executor.h"

namespace holdfast {

class StartCheck {
 public:
  // Other nodes wait one second for a report.
  static constexpr int64_t kPatienceMicros = 700'000;

  struct Parts {
    Executor* loop = nullptr;
    // Runs a task on the thread that may block.
    std::function<void(Task)> post_to_reader;
    // Reads the files, and returns the finding. Empty: the node would start.
    std::function<std::string()> read;
  };

  // The node has just started, so its files count as usable.
  explicit StartCheck(Parts parts);

  // Calls `done` after a read that begins later than this call, or when the patience is over.
  void AfterCheck(Task done);
  // The result of the last read, or that the present one hangs. Begins a read if one is due.
  std::string Finding();

 private:
  struct Waiter {
    uint64_t read = 0;  // the number of the read that it waits for
    int64_t deadline_micros = 0;
    Task done;
  };

  bool Hangs() const;
  void BeginRead();
  void EndRead(std::string finding);
  void WakeWaiters();

  const Parts parts_;
  std::string finding_;
  uint64_t reads_ended_ = 0;
  int64_t ended_micros_;
  std::optional<int64_t> began_micros_;  // of the read in flight
  std::deque<Waiter> waiters_;           // oldest first
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_START_CHECK_H_
