// Warns of follow-ups that do not suit their target queue. That queue may be in another shard, so
// the shard that completes the job cannot tell.
//
// The options of a target are read while the completion is being logged, and are kept for a second.
// A completion never waits for that read. If it is late, the next completion gets the warning.
//
// Bounds: 10,000 targets, with one read in flight for each. 32 different follow-ups of a
// completion. Thread-safety: thread-safe. Ownership: shared with its callbacks. The engine outlives
// its calls.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_WARNINGS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {

class FollowUpWarnings : public std::enable_shared_from_this<FollowUpWarnings> {
 public:
  explicit FollowUpWarnings(Engine* engine) : engine_(engine) {}

  // Returns `done`, extended to add the warnings to a successful outcome, and to count them.
  // `now_micros`: of a monotonic clock.
  ExecuteDone Watch(const CompleteCommand& command, int64_t now_micros, ExecuteDone done);

 private:
  struct Suspect {
    std::string queue;
    FirstWait wait;
    bool lacks_group = false;
  };
  struct Target {
    LogDuration ttl;
    bool is_ordered = false;
    bool is_being_read = false;
    int64_t stale_micros = INT64_MIN;
  };

  void Refresh(const std::string& queue, int64_t now_micros);
  Target Find(const std::string& queue);
  void AddWarnings(const std::vector<Suspect>& suspects, Outcome* outcome);

  Engine* const engine_;

  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, Target> targets_ ABSL_GUARDED_BY(mutex_);
  int64_t next_sweep_micros_ ABSL_GUARDED_BY(mutex_) = INT64_MIN;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_WARNINGS_H_
