// The logs of running jobs, as their workers last sent them to this node (TouchRequest.log). This
// is soft state: it is not replicated, and a restart forgets it.
//
// Bounds: 8 KiB for a job and 16 MiB in all. The logs that were sent longest ago make room.
// Thread-safety: thread-safe. Ownership: it outlives the callbacks that it returns.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "server/engine/engine.h"

namespace holdfast {

class RunningLogs {
 public:
  static constexpr size_t kLogBytesMax = 8 << 10;
  static constexpr size_t kTotalBytesMax = 16 << 20;

  struct Log {
    JobId job;
    LeaseToken token;
    std::string text;
    MonotonicTime time;
  };

  // Returns `done`, extended to keep the log if the touch succeeds, which proves the lease.
  // REQUIRES: the request has one lease.
  ExecuteDone Watch(const v1::TouchRequest& request, ExecuteDone done);
  // nullopt: this node has no log of that lease.
  std::optional<Log> Find(JobId job, LeaseToken token) const;

 private:
  void Keep(Log log);
  void Drop(JobId job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable absl::Mutex mutex_;
  std::list<Log> logs_ ABSL_GUARDED_BY(mutex_);  // oldest first
  std::map<JobId, std::list<Log>::iterator> by_job_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_
