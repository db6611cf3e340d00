// Writes and syncs DATA_DIR/probe for the DiskCheck, on a thread that nothing else waits for.
//
// A lone node never asks, and so has neither the file nor the thread.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_
#define HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_

#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "server/net/event_loop.h"

namespace holdfast {

class DiskProbe {
 public:
  explicit DiskProbe(const std::string& data_dir) : path_(data_dir + "/probe") {}

  // Also calls `done` after an error: only the time counts, and the stores report their own errors.
  void Sync(Task done);
  // Waits for the sync in flight. Later calls are dropped.
  void Stop();

 private:
  const std::string path_;
  absl::Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<EventLoop> loop_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_
