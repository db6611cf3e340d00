// Writes and syncs DATA_DIR/probe for the DiskCheck, on a thread that nothing else waits for.
//
// A lone node never asks, and so has neither the file nor the thread.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_
#define HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_

#include <string>

#include "base/executor.h"
#include "server/net/lazy_loop.h"

namespace holdfast {

class DiskProbe {
 public:
  explicit DiskProbe(const std::string& data_dir) : path_(data_dir + "/probe") {}

  // Also calls `done` after an error: only the time counts, and the stores report their own errors.
  void Sync(Task done);
  // Waits for the sync in flight. Later calls are dropped.
  void Stop() { loop_.Stop(); }

 private:
  const std::string path_;
  LazyLoop loop_{"disk_check"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_DISK_PROBE_H_
