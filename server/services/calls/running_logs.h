// The logs of running jobs, as their workers last sent them to this node (TouchRequest.log). This
// is soft state: it is not replicated, and a restart forgets it.
//
// Bounds: 8 KiB for a job and 16 MiB in all. The queue that holds the most bytes makes room, with
// its oldest log. Logs older than an hour go first: a log outlasts its job, so idle queues would
// otherwise keep their shares.
// Thread-safety: thread-safe. Ownership: it outlives the callbacks that it returns.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "server/engine/engine.h"

namespace holdfast {

class RunningLogs {
 public:
  static constexpr size_t kLogBytesMax = 8 << 10;
  static constexpr size_t kTotalBytesMax = 16 << 20;
  static constexpr absl::Duration kProtectedFor = absl::Hours(1);

  struct Log {
    JobId job;
    LeaseToken token;
    std::string text;
    MonotonicTime time;
    std::string queue = {};  // empty: unknown. Such logs count as one queue
  };

  // Returns `done`, extended to keep the log if the touch succeeds, which proves the lease.
  // A touch does not name its queue, so `done` waits for a stale read at a lease's first log.
  // REQUIRES: the request has one lease, and `engine` lasts until `done` is called.
  ExecuteDone Watch(Engine* engine, const v1::TouchRequest& request, MonotonicTime now,
                    ExecuteDone done);
  // nullopt: this node has no log of that lease.
  std::optional<Log> Find(JobId job, LeaseToken token) const;

 private:
  struct Share {
    size_t bytes = 0;
    std::set<std::pair<MonotonicTime, JobId>> jobs;  // oldest first
  };

  void Keep(Log log);
  JobId NextToDrop(MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Drop(JobId job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable absl::Mutex mutex_;
  std::list<Log> logs_ ABSL_GUARDED_BY(mutex_);  // oldest first
  std::map<JobId, std::list<Log>::iterator> by_job_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Share> shares_ ABSL_GUARDED_BY(mutex_);  // by queue; none is empty
  std::set<std::pair<size_t, std::string>> queues_by_bytes_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_RUNNING_LOGS_H_
