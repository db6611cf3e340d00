#include "server/services/schedule/tick_plan.h"

#include <algorithm>

#include "base/mutant.h"

namespace holdfast {
namespace {

ShiftedTime OnClockOf(const Timetable& timetable, ShiftedTime now) {
  return timetable.follows_wall_clock() ? now : ShiftedTime{now.log_time};
}

// Places a tick in log time, after `previous` even if the wall clock has jumped ahead.
ShiftedTime PlaceTick(LogTime tick, ShiftedTime now, LogTime previous) {
  if (tick == LogTime::Never()) return {tick};
  const LogTime due =
      std::max(tick + (LogDuration() - now.shift), previous + LogDuration::Micros(1));
  return {due, tick - due};
}

uint64_t TicksToCatchUp(MissedTicks missed) {
  if (missed == MissedTicks::kAll) return kCatchUpTicksMax;
  return missed == MissedTicks::kOne && !MutantIs(Mutant::kMissedOneRunsNone) ? 1 : 0;
}

}  // namespace

ShiftedTime FirstTick(const Timetable& timetable, ShiftedTime now) {
  now = OnClockOf(timetable, now);
  return PlaceTick(timetable.After(now.time_of_day()), now, now.log_time);
}

ShiftedTime FirstTickAfter(const Timetable& timetable, LogTime last_tick, ShiftedTime now) {
  now = OnClockOf(timetable, now);
  const LogTime present = now.time_of_day();
  const bool was_set_back = present < last_tick && last_tick - present < kClockCorrectionMin;
  return PlaceTick(timetable.After(was_set_back ? last_tick : present), now, now.log_time);
}

TickPlan PlanTick(const Timetable& timetable, const OutagePolicy& policy, ShiftedTime due,
                  ShiftedTime now) {
  now = OnClockOf(timetable, now);
  const LogTime tick = due.time_of_day();
  const LogTime present = now.time_of_day();
  TickPlan plan;
  if (present < tick) {  // the wall clock was set back
    plan.next = tick - present < kClockCorrectionMin ? PlaceTick(tick, now, due.log_time)
                                                     : FirstTick(timetable, now);
    return plan;
  }
  plan.run = tick;
  if (now.log_time - due.log_time > policy.grace || now.shift - due.shift >= kClockCorrectionMin) {
    const uint64_t pending = 1 + timetable.Count(tick, present);
    const uint64_t kept = std::min(pending, TicksToCatchUp(policy.missed));
    plan.missed = pending - kept;
    if (kept == 0) {
      plan.run.reset();
    } else if (kept < pending) {
      plan.run = timetable.FirstOfLast(kept, tick, present);
    }
  }
  const LogTime done =
      MutantIs(Mutant::kScheduleNextFromNow) ? present : plan.run.value_or(present);
  plan.next = PlaceTick(timetable.After(done), now, due.log_time);
  return plan;
}

bool WaitsForTurn(const OutagePolicy& policy, LogTime job_created, ShiftedTime due, LogTime now) {
  // A backlog's last ticks are within the grace, but they were due before the job existed.
  return policy.missed == MissedTicks::kAll &&
         (now - due.log_time > policy.grace || due.log_time <= job_created);
}

TickPlan PlanRefusedTick(const Timetable& timetable, ShiftedTime due, ShiftedTime now) {
  TickPlan plan = PlanTick(timetable, {MissedTicks::kOne, LogDuration()}, due, now);
  if (plan.missed > 0 && plan.run.has_value()) {
    // A command without a job cannot be refused, so the count shows while the queue is still full.
    plan.next = PlaceTick(*plan.run, OnClockOf(timetable, now), due.log_time);
    plan.run.reset();
  }
  return plan;
}

}  // namespace holdfast
