// Changes a stored schedule: reads it, works out its next tick, and writes it back with a
// compare-and-set. So a change that races with a tick neither repeats nor drops that tick.
//
// Thread-safety: thread-safe. `done` runs on a thread of the engine, or within the call.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_EDITOR_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_EDITOR_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/schedule/tick_plan.h"

namespace holdfast {

struct EditedSchedule;
using ScheduleVerdict = std::function<void(std::optional<Failure>)>;

struct ScheduleEdit {
  enum class Kind : uint8_t { kPut, kPause, kResume };

  Kind kind;
  ScheduleKey key;
  std::string spec = {};  // for kPut
  // Sees each valid draft before it is written, unless it changes nothing. A failure ends the edit.
  std::function<void(const EditedSchedule&, ScheduleVerdict)> review = nullptr;
};

struct EditedSchedule {
  std::optional<Failure> failure = std::nullopt;
  ScheduleView schedule = {};
  bool created = false;
  std::string old_spec = {};  // empty if it is created
};
using ScheduleEditDone = std::function<void(const EditedSchedule&)>;

// For a valid expression that has no tick in its time zone.
Failure NeverTicksFailure();

// Applies the edit to `row`, which starts as a copy of `old`. `old` has version 0 if the schedule
// is new. A put fails for a cron line from AWS, unless the schedule already has that timing.
std::optional<Failure> ApplyScheduleEdit(const ScheduleEdit& edit, const ScheduleRow& old,
                                         ShiftedTime now, ScheduleRow* row);

// An edit that changes nothing writes nothing. After 16 conflicts in a row it fails with
// UNAVAILABLE. `engine` must live until `done` is called.
void EditSchedule(Engine* engine, ScheduleEdit edit, ScheduleEditDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_EDITOR_H_
