// Moves the time of a node that was started with --test-clock.
//
// Log time and the time of day jump together, so everything in the queue's state follows: delays,
// backoffs, leases, ttls, dedup windows, rates, schedules and remembered request ids. Monotonic
// timers and server/auth/calendar.h do not, so connections, waiting calls, tokens and certificates
// stay on real time.
//
// Bounds: a call takes at most a minute, and the clock skips at most 100 years in all.
// Thread-safety: Stop from any thread; the rest from one thread that is not a loop.
// Ownership: the engine and the schedules outlive it, and the engine runs during every call.

#ifndef HOLDFAST_SERVER_DAEMON_TEST_CLOCK_H_
#define HOLDFAST_SERVER_DAEMON_TEST_CLOCK_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "server/engine/node/node_engine.h"
#include "server/services/schedule/recurring_jobs.h"

namespace holdfast {

// The system's clocks plus the skipped time. They live as long as the process.
const MachineClocks* SkippingClocks();

class TestClock {
 public:
  struct Progress {
    bool has_work = false;
    uint64_t left = 0;  // jobs that are ready, delayed or reserved
    uint64_t buried = 0;
  };
  enum class Waits : uint8_t { kSkip, kKeep };

  TestClock(NodeEngine* engine, RecurringJobs* schedules)
      : engine_(engine), schedules_(schedules) {}

  // Returns once all that became due is applied. The clock pauses at each of the first 1,000 ticks
  // of schedules, so that they do not count as missed.
  // Errors: OUT_OF_RANGE (nothing has changed), DEADLINE_EXCEEDED, CANCELLED.
  absl::Status Advance(LogDuration span);

  // One step of draining these queues. With kSkip, if their jobs wait only for time to pass, it
  // advances to the next deadline or tick. So it never ends a lease in one of these queues.
  // Errors: as for Advance.
  absl::StatusOr<Progress> Step(std::vector<std::string> queues, Waits waits);

  // Ends the call in progress, and all later ones, with CANCELLED.
  void Stop() { stopped_.Notify(); }

 private:
  struct Look;

  void BeginCall(std::vector<std::string> queues);
  Look LookAtShards();
  // On the shard's loop.
  void LookAtShard(ShardId shard, Look* look);
  static void LookAtQueue(const QueueRecord& queue, LogTime now, Look* look);
  absl::StatusOr<Look> Settle();
  absl::StatusOr<Look> Jump(LogDuration span);
  absl::Status Pause();

  NodeEngine* const engine_;
  RecurringJobs* const schedules_;
  absl::Notification stopped_;
  MonotonicTime call_deadline_;
  bool awaits_transfers_ = true;     // false once they have seemed blocked during this call
  std::vector<std::string> queues_;  // of this call
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_TEST_CLOCK_H_
