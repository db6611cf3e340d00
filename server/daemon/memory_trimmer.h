// Returns freed memory to the system (malloc_trim(3)), so that a node does not keep its peak size.
//
// A trim locks the allocator, and a busy node would need the pages again at once. So it trims when
// the process has been nearly idle for a few seconds, and rarely otherwise. Near the node's memory
// limit, it trims for up to a twentieth of the time, and warns if that does not help.
//
// Thread-safety: owns a thread from construction to destruction. Construct it after signals are
// blocked.

#ifndef HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_
#define HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_

#include <cstdint>
#include <thread>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"

namespace holdfast {

class MemoryTrimmer {
 public:
  // 0: there is no limit.
  explicit MemoryTrimmer(uint64_t limit_bytes);
  ~MemoryTrimmer();
  MemoryTrimmer(const MemoryTrimmer&) = delete;
  MemoryTrimmer& operator=(const MemoryTrimmer&) = delete;

 private:
  void Run();
  // Watches the limit for about that long. False: the trimmer stops.
  bool WatchFor(absl::Duration duration);
  // Returns the time until the next look.
  absl::Duration TrimNearLimit();

  const uint64_t limit_bytes_;
  bool has_warned_ = false;
  absl::Notification stop_;
  std::thread thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_
