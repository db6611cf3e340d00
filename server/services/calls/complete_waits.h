// The Completes that this node keeps rejecting for lack of room. Their workers hold the leases and
// try again, which no log shows. This is soft state, and works with any client.
//
// Bounds: 10,000 jobs. A job is forgotten 15 s after its last rejection.
// Thread-safety: thread-safe. Ownership: it outlives the callbacks that it returns.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_COMPLETE_WAITS_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_COMPLETE_WAITS_H_

#include <atomic>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

class CompleteWaits {
 public:
  // Returns `done`, extended to note the result. At a job's first rejection, it first reads the job
  // through `engine`. REQUIRES: the command is a Complete.
  ExecuteDone Watch(Engine* engine, const Command& command, ExecuteDone done);

  // One for each queue and limit, at most 1000. An empty `queue` or a `job` of 0 matches any.
  std::vector<CompleteWait> List(const std::string& queue, JobId job, MonotonicTime now) const;

  // Notes a rejection of `wait.job`. False if it has no queue, and the job is not known yet.
  bool Note(CompleteWait wait, MonotonicTime now);
  void Forget(JobId job);

 private:
  struct Entry {
    CompleteWait wait;
    MonotonicTime since;
    MonotonicTime last;
  };

  mutable absl::Mutex mutex_;
  std::map<JobId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> is_empty_{true};  // so that a Complete that succeeds takes no lock
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_COMPLETE_WAITS_H_
