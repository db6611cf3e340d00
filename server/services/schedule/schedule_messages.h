// Converts between the messages of holdfast.schedule.v1 and stored schedules.
//
// Thread-safety: functions without state. Ownership: a checked spec points into its request.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_MESSAGES_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_MESSAGES_H_

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/schedule/schedule_spec.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {

inline constexpr uint32_t kTicksShownByDefault = 5;
using TickMessages = google::protobuf::RepeatedPtrField<schedule::v1::Tick>;

// After either of these has passed, TimetableOf(*spec) succeeds. They let a line from AWS pass if
// it is also a valid expression, because a stored schedule may have it (AwsLineFault).
Violation CheckTiming(const schedule::v1::Timing& timing, ScheduleSpec* spec);
Violation CheckScheduleSpec(const schedule::v1::PutScheduleRequest& request, size_t body_bytes_max,
                            ScheduleSpec* spec);

enum class ScheduleParts : uint8_t { kWithoutJob, kWithJob };

// `shift` is WallShift::Now(). `ticks` may be nullptr. Errors: those of DecodeScheduleSpec.
absl::Status FillSchedule(const ScheduleView& view, ScheduleParts parts, LogDuration shift,
                          schedule::v1::Schedule* out, TickMessages* ticks);
// Adds up to `count` ticks, starting with `first`.
void FillTicks(const Timetable& timetable, ShiftedTime first, uint32_t count, LogDuration shift,
               TickMessages* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_MESSAGES_H_
