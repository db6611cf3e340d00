// Whether a node takes new jobs: it does not while they would not fit on a disk.
//
// Thread-safety: thread-safe; asking takes no lock while the gate is open.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_ENQUEUE_GATE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_ENQUEUE_GATE_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"

namespace holdfast {

class EnqueueGate {
 public:
  // Each opens and closes the gate for itself; it is open when none keeps it closed.
  enum class Keeper : uint8_t { kFlusher, kReserve, kOtherNodes };

  // `why`: what enqueues are refused with; OK opens.
  void Set(Keeper keeper, const absl::Status& why) {
    absl::MutexLock lock(&mutex_);
    reasons_[static_cast<size_t>(keeper)] = why;
    is_open_.store(Reason().ok(), std::memory_order_relaxed);
  }

  // OK, or why enqueues are refused.
  absl::Status Check() const {
    if (is_open_.load(std::memory_order_relaxed)) return absl::OkStatus();
    absl::MutexLock lock(&mutex_);
    return Reason();
  }

 private:
  absl::Status Reason() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    for (const absl::Status& reason : reasons_) {
      if (!reason.ok()) return reason;
    }
    return absl::OkStatus();
  }

  std::atomic<bool> is_open_{true};
  mutable absl::Mutex mutex_;
  std::array<absl::Status, 3> reasons_ ABSL_GUARDED_BY(mutex_);  // by Keeper
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_ENQUEUE_GATE_H_
