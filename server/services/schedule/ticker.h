// Proposes the due ticks of one shard while this node leads it.
//
// Correctness does not depend on the ticker's memory: a TickCommand compares and sets the stored
// schedule, so a repeat or a tick from a former leader changes nothing.
//
// With no_overlap and MissedTicks::kAll, an overdue tick stays due until the earlier job has ended
// (WaitsForTurn). The ticker polls that job, and logs nothing meanwhile.
//
// Bounds: 1024 ticks and 1 MiB in flight, and one tick per schedule. Without schedules it never
// sets a timer. Waiting ticks cause about 1,000 reads a second at most.
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: the loop must have run or dropped all its tasks before the ticker is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_TICKER_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_TICKER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "base/earliest_timer.h"
#include "base/executor.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/schedule/tick_plan.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {

class EnqueueGate;
struct ScheduleSpec;
class ShardQueries;

class Ticker final : private LeaderWork {
 public:
  // Reports a schedule that this build cannot run, once. It stays due for another leader.
  using OnUnreadable = std::function<void(const ScheduleKey&, const absl::Status&)>;

  Ticker(LeaderWorkHost* host, ShardQueries* queries, const EnqueueGate* gate, WallShift wall_shift,
         OnUnreadable on_unreadable);

  void Start();
  // No further scan begins. Ticks in flight may still commit. REQUIRES: Start was called.
  void Stop() { host_->Remove(this); }
  // False if each due tick is known to wait for an earlier job.
  bool HasDueTick() const;

 private:
  // A queue that refused a tick. All its schedules wait together, so that they cannot fill the log
  // with refused commands.
  struct Backoff {
    int64_t until_micros = 0;  // monotonic
    bool is_full = false;
  };
  struct Sent {
    std::string queue;
    uint64_t version = 0;
    size_t bytes = 0;
  };
  // A tick that waits for an earlier job. The times are monotonic.
  struct Turn {
    JobId job = {};
    int64_t since_micros = 0;
    int64_t poll_micros = 0;
  };
  enum class TurnCheck : uint8_t { kPending, kPassed };

  void OnLeaderStart() override;
  void OnApplied() override;
  void OnLeaderStop() override { leading_ = false; }

  void ScanIn(int64_t micros);
  void Scan();
  void Propose(const ScheduleKey& key, const ScheduleRow& row, ShiftedTime now, TurnCheck check);
  // Monotonic. 0: nothing holds the schedule back.
  int64_t BlockedUntil(const ScheduleKey& key, uint64_t version) const;
  void FindEarlierJob(const ScheduleKey& key, const ScheduleRow& row, const ScheduleSpec& spec);
  void OnEarlierJob(const ScheduleView& asked, const OutagePolicy& policy,
                    const QueryResult& found);
  void AwaitTurn(uint64_t version, JobId job);
  absl::Status LoadTimetable(const ScheduleSpec& spec);
  void Submit(const TickCommand& tick);
  void OnAnswer(const Sent& sent, const ExecuteResult& result);

  LeaderWorkHost* const host_;
  ShardQueries* const queries_;
  Executor* const loop_;
  const EnqueueGate* const gate_;
  const WallShift wall_shift_;
  const OnUnreadable on_unreadable_;

  bool leading_ = false;
  uint64_t schedules_hash_ = 0;  // after the last entry
  EarliestTimer timer_;
  int64_t rest_until_micros_ = 0;
  absl::flat_hash_set<uint64_t> in_flight_;  // versions of schedules
  size_t in_flight_bytes_ = 0;
  absl::flat_hash_set<uint64_t> unreadable_;  // versions of schedules
  absl::flat_hash_map<std::string, Backoff> backoffs_;
  // By version: the schedules whose group is full, and until when they rest (monotonic). They must
  // not hold up the other schedules of their queue.
  absl::flat_hash_map<uint64_t, int64_t> full_groups_;
  absl::flat_hash_map<uint64_t, Turn> turns_;  // by version

  // The last timetable. Schedules that are due together tend to share it.
  std::optional<Timetable> timetable_;
  std::string cron_;
  std::string time_zone_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_TICKER_H_
