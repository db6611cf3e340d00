// Finds the suspended jobs that wait for a child or a result that a recovery or a restore has lost
// (lost_children.h).
//
// Only such an event loses children, and each one makes job ids jump. So the watch reads no job
// until it sees a jump, and then passes once through the jobs that are suspended at that time. It
// keeps those that are stranded or unclear, and looks at them again in each round. A round begins
// only when asked, and runs to its end on a thread that starts with the first round.
//
// A job with FlowMarks::needs_waits keeps its open children while it is awake, so a later
// suspension may wait for a lost one too. The pass is repeated for those suspensions, so rarely
// that it lists less than one page for each round.
//
// Bounds: a long round reads for a tenth of the time. The watch keeps 100,000 jobs, and 200
// more for each queue. Beyond that, the pass waits until some have been resumed.
// Thread-safety: thread-safe. Ownership: the engine outlives Stop.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_STRANDED_WATCH_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_STRANDED_WATCH_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/net/lazy_loop.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/problems/lost_children.h"

namespace holdfast {

// Those of one queue.
struct StrandedJobs {
  static constexpr size_t kIdsMax = 10;

  std::string queue = {};
  uint64_t jobs = 0;
  bool may_be_more = false;
  std::vector<JobId> ids = {};  // of all, ascending; empty if there are more than kIdsMax
  MonotonicTime since = {};     // when this node found the first
};

class StrandedWatch {
 public:
  explicit StrandedWatch(BlockingEngine* engine) : engine_(engine) {}
  ~StrandedWatch() { Stop(); }

  // `queues`: all that have suspended jobs. Starts a round unless one is running, and waits for its
  // end until it is `patience` old. Returns what is known by then, for at most 1,000 queues.
  std::vector<StrandedJobs> Find(const std::vector<std::string>& queues, absl::Duration patience);
  // Waits for the running queries, and starts no more.
  void Stop();

 private:
  // Through the suspended jobs of one queue.
  struct Pass {
    std::optional<SetKey> after;  // nullopt: it has not begun
    LogTime recovered;            // later jobs were created after the recovery
    // It looks at the suspensions that began in this span. `from` is 0 unless it is a repeat.
    LogTime from;
    LogTime until;
    size_t rounds_to_repeat = 0;
    bool is_listed = false;   // to its end
    bool has_failed = false;  // in this round
    std::deque<SuspendedParent> listed;
    std::deque<SuspendedParent> kept;
    size_t kept_to_judge = 0;  // in this round
    std::optional<MonotonicTime> stranded_since;
  };

  void RunRound();
  // False if no job can be stranded.
  bool BeginRound();
  // Returns whether the round has more to do in this queue.
  bool TakeTurn(const std::string& queue, Pass* pass);
  void BeginPass(const std::string& queue, Pass* pass);
  static bool IsCandidate(const Job& job, const Pass& pass);
  void ListPage(const std::string& queue, Pass* pass);
  // Takes the first parents of `from`, and keeps those that may not resume. Returns how many it
  // took.
  size_t JudgeFirst(std::deque<SuspendedParent>* from, Pass* pass);
  // False after Stop.
  bool RestIfDue();
  void Publish();

  BlockingEngine* const engine_;

  // On the loop.
  uint64_t ids_at_jump_ = 0;  // 0: they have never jumped
  std::map<std::string, Pass> passes_;
  size_t kept_ = 0;  // of all passes
  MonotonicTime busy_since_;

  absl::Mutex mutex_;
  std::vector<std::string> queues_ ABSL_GUARDED_BY(mutex_);
  std::vector<StrandedJobs> found_ ABSL_GUARDED_BY(mutex_);
  bool is_idle_ ABSL_GUARDED_BY(mutex_) = true;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime started_ ABSL_GUARDED_BY(mutex_);
  LazyLoop loop_{"stranded"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_STRANDED_WATCH_H_
