// Decides a due schedule's next step: which tick runs, how many are missed, and when it is due
// again. The leader puts the result into the log, so replicas need neither cron nor time zones.
//
// Two clocks are involved. Log time says when a schedule is due. It ignores steps of the wall
// clock, but "03:00" must follow them, so a cron tick also has a time of day: log time + shift.
//
// Thread-safety: functions without state. They read no clock.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_TICK_PLAN_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_TICK_PLAN_H_

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {

// The numbers are stored.
enum class MissedTicks : uint8_t { kOne = 0, kAll = 1, kNone = 2 };

// MissedTicks::kAll runs this many at most.
inline constexpr uint64_t kCatchUpTicksMax = 1000;
// A smaller step of the wall clock neither repeats nor drops a tick. A larger one corrects a wrong
// clock, and schedules follow it at once. cron(8) has the same limit.
inline constexpr LogDuration kClockCorrectionMin = LogDuration::Seconds(3 * 60 * 60);

struct OutagePolicy {
  MissedTicks missed = MissedTicks::kOne;
  // `missed` applies when the oldest due tick is later than this.
  LogDuration grace = LogDuration::Seconds(60);
};

// One moment on both clocks.
struct ShiftedTime {
  LogTime log_time;
  LogDuration shift = {};

  LogTime time_of_day() const { return log_time + shift; }
};

struct TickPlan {
  std::optional<LogTime> run;  // the time of day of the tick that gets a job
  uint64_t missed = 0;
  ShiftedTime next;  // its log time is after that of `due`
};

// The first tick of a new schedule. Its log time is Never() if there is none.
ShiftedTime FirstTick(const Timetable& timetable, ShiftedTime now);
// The same for a resumed or changed schedule whose latest job was for `last_tick`. The result is
// after that tick, unless the clock is behind it by kClockCorrectionMin or more.
ShiftedTime FirstTickAfter(const Timetable& timetable, LogTime last_tick, ShiftedTime now);

// REQUIRES: due.log_time <= now.log_time.
TickPlan PlanTick(const Timetable& timetable, const OutagePolicy& policy, ShiftedTime due,
                  ShiftedTime now);

// With no_overlap, a due tick finds an earlier job unfinished. True if the tick waits for that job
// instead of being skipped: it is part of a backlog that `policy` runs in full.
bool WaitsForTurn(const OutagePolicy& policy, LogTime job_created, ShiftedTime due, LogTime now);

// For a tick that a full queue has refused: only the latest due tick keeps waiting for room.
TickPlan PlanRefusedTick(const Timetable& timetable, ShiftedTime due, ShiftedTime now);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_TICK_PLAN_H_
