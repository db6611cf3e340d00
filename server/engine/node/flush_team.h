// The threads that share the work of one flush: the caller, and helpers named flusher/N.
//
// Thread-safety: one thread at a time calls ForEach.
// Ownership: the destructor joins the helpers.

#ifndef HOLDFAST_SERVER_ENGINE_NODE_FLUSH_TEAM_H_
#define HOLDFAST_SERVER_ENGINE_NODE_FLUSH_TEAM_H_

#include <cstddef>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"

namespace holdfast {

class FlushTeam {
 public:
  // `size` includes the caller, so 1 starts no thread. REQUIRES: size >= 1.
  explicit FlushTeam(size_t size);
  ~FlushTeam();
  FlushTeam(const FlushTeam&) = delete;
  FlushTeam& operator=(const FlushTeam&) = delete;

  size_t size() const { return helpers_.size() + 1; }

  // Calls `step(i)` once for each i in [0, count), up to size() of them at a time. Returns when all
  // calls have returned. REQUIRES: `step` does not call ForEach.
  void ForEach(size_t count, absl::FunctionRef<void(size_t)> step);

 private:
  void Help();
  // Runs steps until all have been taken. Releases the mutex during each.
  void RunSteps() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool NeedsHelper() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return stopping_ || taken_ < count_;
  }
  bool IsDone() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return done_ == count_; }

  absl::Mutex mutex_;
  const absl::FunctionRef<void(size_t)>* step_ ABSL_GUARDED_BY(mutex_) = nullptr;
  size_t count_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t done_ ABSL_GUARDED_BY(mutex_) = 0;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;

  std::vector<std::thread> helpers_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_NODE_FLUSH_TEAM_H_
