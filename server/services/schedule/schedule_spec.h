// A schedule's definition, which the state machine stores as opaque bytes. See FORMAT.md.
//
// Thread-safety: functions without state. Ownership: views point into the caller's bytes.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SPEC_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SPEC_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/records.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/schedule/tick_plan.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {

// Every scheduled job gets these attributes, so the limits leave room for them.
inline constexpr std::string_view kScheduleAttribute = "holdfast.schedule";
inline constexpr std::string_view kTickAttribute = "holdfast.tick";
inline constexpr size_t kScheduleAttributesMax = kAttributesMax - 2;
inline constexpr size_t kScheduleAttributeBytesMax = kAttributeBytesMax - 1024;
inline constexpr size_t kScheduleBodyBytesMax = 64 << 10;

struct ScheduleSpec {
  std::string_view cron;  // empty: `every` applies
  std::string_view time_zone;
  LogDuration every;
  LogDuration start;   // Timing.start_time, since 1970
  LogTime first_tick;  // `start` in log time; see PlaceScheduleStart
  OutagePolicy outage;
  bool no_overlap = false;
  JobSpec job;
  PayloadView payload;
};

bool HasRoomForTickAttributes(const PayloadView& payload);

// Sets `first_tick`. `shift` is WallShift::Now(). An interval ignores later steps of the wall
// clock.
void PlaceScheduleStart(LogDuration shift, ScheduleSpec* spec);

// REQUIRES: CheckPayload(spec.payload).ok().
std::string EncodeScheduleSpec(const ScheduleSpec& spec);
// DATA_LOSS if the bytes are not exactly one definition.
absl::StatusOr<ScheduleSpec> DecodeScheduleSpec(std::string_view bytes);

// Fails if this build cannot read the expression or lacks the zone.
absl::StatusOr<Timetable> TimetableOf(const ScheduleSpec& spec);

// The job of one tick. The bytes behind `spec` must outlive it.
class ScheduledJob {
 public:
  ScheduledJob(const ScheduleSpec& spec, std::string_view name, LogTime tick);
  ScheduledJob(const ScheduledJob&) = delete;
  ScheduledJob& operator=(const ScheduledJob&) = delete;

  const JobSpec& spec() const { return spec_; }
  std::string_view payload() const { return payload_; }

 private:
  std::string overlap_key_;
  JobSpec spec_;
  std::string payload_;  // encoded
};

// The command that carries out `plan`. It points into `key` and `job`, which this fills.
TickCommand MakeTickCommand(const ScheduleKey& key, const ScheduleRow& row,
                            const ScheduleSpec& spec, const TickPlan& plan,
                            std::optional<ScheduledJob>* job);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SPEC_H_
