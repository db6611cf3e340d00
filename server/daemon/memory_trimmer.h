// Returns freed memory to the system (malloc_trim(3)), so that a node does not keep its peak size.
//
// A trim locks the allocator, and a busy node would need the pages again at once. So it trims when
// the process has been nearly idle for a few seconds, and rarely otherwise.
//
// Thread-safety: owns a thread from construction to destruction. Construct it after signals are
// blocked.

#ifndef HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_
#define HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_

#include <thread>

#include "absl/synchronization/notification.h"

namespace holdfast {

class MemoryTrimmer {
 public:
  MemoryTrimmer();
  ~MemoryTrimmer();
  MemoryTrimmer(const MemoryTrimmer&) = delete;
  MemoryTrimmer& operator=(const MemoryTrimmer&) = delete;

 private:
  void Run();

  absl::Notification stop_;
  std::thread thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_MEMORY_TRIMMER_H_
