#include "server/daemon/test_clock.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/time/time.h"
#include "base/skipped_time.h"
#include "base/status_macros.h"
#include "queue/machine.h"
#include "queue/model/workflow.h"
#include "queue/tables/schedule_table.h"
#include "queue/travel_queries.h"
#include "server/engine/node/system_clocks.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/shard.h"

namespace holdfast {
namespace {

constexpr int64_t kSkippedMicrosMax = int64_t{100} * 365 * 24 * 3600 * 1'000'000;
constexpr int kTestClockPausesMax = 1000;
constexpr absl::Duration kTestClockCallWithin = absl::Minutes(1);
// A full queue can block a tick or an outbox entry without end.
constexpr absl::Duration kTestClockTransfersWithin = absl::Seconds(5);

class SkippingMachineClocks final : public MachineClocks {
 public:
  int64_t BootMicros() const override { return system_.BootMicros() + skipped_micros.load(); }
  int64_t WallMicros() const override { return system_.WallMicros() + skipped_micros.load(); }
  std::string BootId() const override { return system_.BootId(); }

 private:
  const SystemClocks system_;
};

absl::Status CheckSkippable(LogDuration span) {
  if (span.micros() >= 0 && span.micros() <= kSkippedMicrosMax - skipped_micros.load()) {
    return absl::OkStatus();
  }
  return absl::OutOfRangeError("the test clock only moves forward, and by 100 years at most");
}

}  // namespace

const MachineClocks* SkippingClocks() {
  static const MachineClocks* const clocks = new SkippingMachineClocks;
  return clocks;
}

struct TestClock::Look {
  uint64_t applied = 0;  // the sum of the shards' indexes
  bool has_due = false;
  bool has_transfers = false;  // due ticks, outbox entries, dead letters or ended batches
  LogDuration until_tick = LogDuration::Max();
  // Of the queues of Step.
  Progress progress;
  bool needs_worker = false;
  LogDuration until_deadline = LogDuration::Max();
};

void TestClock::LookAtQueue(const QueueRecord& queue, LogTime now, Look* look) {
  const auto count = [&queue](JobState state) { return queue.counts[static_cast<size_t>(state)]; };
  const uint64_t waiting = count(JobState::kReady) + count(JobState::kDelayed);
  look->progress.left += waiting + count(JobState::kReserved);
  look->progress.buried += count(JobState::kBuried);
  if (count(JobState::kReserved) > 0) look->needs_worker = true;
  // Only a timer ends a suspension, so the test can answer an approval first.
  const bool ends_by_time =
      queue.deadline < now + LogDuration::Micros(kSuspensionSpan.micros() / 4 * 3);
  const uint64_t untimed =
      queue.flow->suspended - queue.flow->timed + queue.flow->set_aside + queue.flow->pending;
  if (waiting > untimed && queue.paused_until != LogTime::Never() && ends_by_time) {
    look->until_deadline = std::min(look->until_deadline, std::max(queue.deadline, now) - now);
  }
}

void TestClock::LookAtShard(ShardId shard, Look* look) {
  Shard* const replica = engine_->shard(shard);
  const Machine& machine = replica->machine();
  const LogTime now = replica->works()->Now();
  const TravelQueries travel(machine);
  look->applied += replica->applied().index.value();
  if (machine.NextDeadline() <= now || machine.HasGarbage()) look->has_due = true;
  if (schedules_->HasDueTick(shard) || !travel.outbox().busy_lanes().empty() ||
      !travel.outbox().ending_lanes().empty() || !travel.letter_queues().empty() ||
      !travel.batches().ended().empty()) {
    look->has_transfers = true;
  }
  for (const auto& schedule : machine.schedules().by_time()) {
    const auto [due, version] = schedule.first;
    if (due <= now) continue;
    if (due != LogTime::Never()) look->until_tick = std::min(look->until_tick, due - now);
    break;
  }
  for (const std::string& name : queues_) {
    const QueueRecord* const queue = machine.FindQueue(name);
    if (queue == nullptr) continue;
    LookAtQueue(*queue, now, look);
    if (MayFindJob(machine, name)) look->needs_worker = true;
  }
}

TestClock::Look TestClock::LookAtShards() {
  Look look;
  // One loop at a time, so that `look` needs no lock.
  for (size_t loop = 0; loop < engine_->loop_count(); ++loop) {
    absl::Notification looked;
    engine_->loop(loop)->Post([&] {
      for (uint32_t shard = 0; shard < engine_->options().shards; ++shard) {
        if (engine_->LoopIndexOf(ShardId(shard)) == loop) LookAtShard(ShardId(shard), &look);
      }
      looked.Notify();
    });
    looked.WaitForNotification();
  }
  return look;
}

void TestClock::BeginCall(std::vector<std::string> queues) {
  queues_ = std::move(queues);
  call_deadline_ = MonotonicTime::Now() + kTestClockCallWithin;
  awaits_transfers_ = true;
}

absl::Status TestClock::Pause() {
  if (stopped_.WaitForNotificationWithTimeout(absl::Milliseconds(1))) {
    return absl::CancelledError("the node is stopping");
  }
  if (MonotonicTime::Now() < call_deadline_) return absl::OkStatus();
  return absl::DeadlineExceededError("the node did not apply all that was due within a minute");
}

absl::StatusOr<TestClock::Look> TestClock::Settle() {
  const MonotonicTime blocked_at = MonotonicTime::Now() + kTestClockTransfersWithin;
  while (true) {
    const Look look = LookAtShards();
    if (MonotonicTime::Now() > blocked_at) awaits_transfers_ = false;
    if (!look.has_due && !(look.has_transfers && awaits_transfers_)) return look;
    RETURN_IF_ERROR(Pause());
  }
}

absl::StatusOr<TestClock::Look> TestClock::Jump(LogDuration span) {
  RETURN_IF_ERROR(CheckSkippable(span));
  skipped_micros += span.micros();
  // Their timers are monotonic. Asking for a level that it has makes a shard check its deadlines.
  engine_->RaiseTo(kFirstLevel);
  schedules_->ScanNow();
  return Settle();
}

absl::Status TestClock::Advance(LogDuration span) {
  RETURN_IF_ERROR(CheckSkippable(span));
  BeginCall({});
  ASSIGN_OR_RETURN(Look look, Settle());
  for (int pauses = 0; pauses < kTestClockPausesMax && look.until_tick < span; ++pauses) {
    span = span - look.until_tick;
    ASSIGN_OR_RETURN(look, Jump(look.until_tick));
  }
  return Jump(span).status();
}

absl::StatusOr<TestClock::Progress> TestClock::Step(std::vector<std::string> queues, Waits waits) {
  BeginCall(std::move(queues));
  // A job may move between two shards during one look. Two equal looks show a single moment.
  ASSIGN_OR_RETURN(const Look first, Settle());
  Look look = LookAtShards();
  const bool is_busy = look.needs_worker || look.has_due || look.applied != first.applied;
  const bool skips = waits == Waits::kSkip && look.until_deadline != LogDuration::Max();
  if (is_busy) {
    RETURN_IF_ERROR(Pause());
  } else if (skips) {
    RETURN_IF_ERROR(Jump(std::min(look.until_deadline, look.until_tick)).status());
  }
  look.progress.has_work = is_busy || skips;
  return look.progress;
}

}  // namespace holdfast
