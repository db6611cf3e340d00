#include "server/services/schedule/schedule_messages.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_job.h"
#include "server/api/validation.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/time_zones.h"

namespace holdfast {
namespace {

constexpr SpanRange kEveryRange = {LogDuration::Seconds(1), LogDuration::Seconds(366LL * 86'400),
                                   false};
constexpr SpanRange kGraceRange = {LogDuration::Seconds(1), kDay};
constexpr size_t kZoneBytesShown = 64;

// The API's enums are ours plus one, because they begin with UNSPECIFIED.
template <class Wire, class Own>
constexpr Wire WireEnumOf(Own value) {
  return static_cast<Wire>(static_cast<int>(value) + 1);
}
static_assert(WireEnumOf<schedule::v1::MissedTicks>(MissedTicks::kNone) ==
              schedule::v1::MISSED_TICKS_NONE);
static_assert(WireEnumOf<v1::DedupScope>(DedupScope::kDone) == v1::DEDUP_SCOPE_DONE);

Violation CheckInterval(const schedule::v1::Timing& timing, ScheduleSpec* spec) {
  if (!timing.time_zone().empty()) {
    return MakeViolation("timing.time_zone", "applies only to a cron expression");
  }
  if (Violation violation = CheckSpan("timing.every", timing.every(), kEveryRange, &spec->every)) {
    return violation;
  }
  if (spec->every.micros() % 1000 != 0) {
    return MakeViolation("timing.every", "must be a whole number of milliseconds");
  }
  Violation violation = CheckTimeOfDay("timing.start_time", timing.start_time(), &spec->start);
  spec->start = LogDuration::Millis(spec->start.micros() / 1000);
  return violation;
}

std::string UnknownZoneText(std::string_view name) {
  return absl::StrCat("'", absl::CHexEscape(std::string(name.substr(0, kZoneBytesShown))),
                      "', which is not an IANA time zone such as Europe/Berlin or UTC");
}

Violation CheckCron(const schedule::v1::Timing& timing, ScheduleSpec* spec) {
  if (timing.has_start_time()) {
    return MakeViolation("timing.start_time", "applies only to an interval");
  }
  const absl::StatusOr<CronLine> line = ReadCronLine(timing.cron());
  if (!line.ok()) return MakeViolation("timing.cron", std::string(line.status().message()));
  const std::optional<NamedTimeZone> zone = FindTimeZone(timing.time_zone());
  if (!zone.has_value()) {
    return MakeViolation("timing.time_zone", "is " + UnknownZoneText(timing.time_zone()));
  }
  spec->cron = line->expression;
  spec->time_zone = zone->name;
  if (line->zone.empty()) return nullptr;

  const std::optional<NamedTimeZone> own = FindTimeZone(line->zone);
  if (!own.has_value()) {
    return MakeViolation("timing.cron", "has the zone " + UnknownZoneText(line->zone));
  }
  if (!absl::StripAsciiWhitespace(timing.time_zone()).empty() && own->name != zone->name) {
    return MakeViolation("timing.time_zone",
                         absl::StrCat("is ", std::string(zone->name), ", but the expression names ",
                                      std::string(own->name), "; remove one of them"));
  }
  spec->time_zone = own->name;
  return nullptr;
}

Violation CheckScheduledJob(const v1::JobSpec& job, size_t body_bytes_max, ScheduleSpec* spec) {
  if (job.has_run_at()) {
    return MakeViolation("job.run_at", "is not allowed in a schedule; use timing.start_time");
  }
  // Generated from queue/model/job_fields.toml (schedule rejections). Do not edit.
  if (job.has_envelope()) {
    return MakeViolation("job.envelope", "is not allowed in a schedule");
  }
  if (!job.typed_attributes().empty()) {
    return MakeViolation("job.typed_attributes", "is not allowed in a schedule");
  }
  // End of generated code.
  if (Violation violation = CheckJob(job, std::min(body_bytes_max, kScheduleBodyBytesMax),
                                     &spec->job, &spec->payload)) {
    violation->field.insert(0, "job.");
    return violation;
  }
  if (!HasRoomForTickAttributes(spec->payload)) {
    return MakeViolation("job.attributes",
                         absl::StrCat("exceeds a schedule's limit of ", kScheduleAttributesMax,
                                      " pairs and ", kScheduleAttributeBytesMax, " bytes"));
  }
  for (const Attribute& attribute : spec->payload.attributes) {
    if (attribute.name != kScheduleAttribute && attribute.name != kTickAttribute) continue;
    return MakeViolation("job.attributes",
                         "has the key " + std::string(attribute.name) + ", which the server sets");
  }
  if (!spec->no_overlap) return nullptr;
  if (!job.dedup_key().empty()) {
    return MakeViolation("job.dedup_key", "cannot be combined with no_overlap, which sets the key");
  }
  spec->job.dedup_window = LogDuration();
  return nullptr;
}

void FillScheduledJob(const ScheduleSpec& spec, v1::JobSpec* out) {
  const JobSpec& job = spec.job;
  out->set_body(std::string(spec.payload.body));
  for (const Attribute& attribute : spec.payload.attributes) {
    (*out->mutable_attributes())[std::string(attribute.name)] = attribute.value;
  }
  // Generated from queue/model/job_fields.toml (schedule fields). Do not edit.
  out->set_priority(job.priority);
  if (job.delay != LogDuration()) FillSpan(job.delay, out->mutable_delay());
  if (job.lease != LogDuration()) FillSpan(job.lease, out->mutable_lease());
  if (job.ttl != LogDuration()) FillSpan(job.ttl, out->mutable_ttl());
  out->set_buried(job.buried);
  out->set_group(std::string(job.group));
  if (job.keep_seconds != 0) out->mutable_keep_finished()->set_seconds(job.keep_seconds);
  if (job.max_delay != LogDuration()) FillSpan(job.max_delay, out->mutable_max_delay());
  // End of generated code.
  if (job.dedup_key.empty()) return;
  out->set_dedup_key(std::string(job.dedup_key));
  if (job.dedup_window != LogDuration()) FillSpan(job.dedup_window, out->mutable_dedup_window());
  // Released programs expect a scope. Their `apply` would otherwise see a change on every run.
  out->set_dedup_scope(job.dedup_scope == DedupScope::kNaming
                           ? v1::DEDUP_SCOPE_WINDOW
                           : WireEnumOf<v1::DedupScope>(job.dedup_scope));
  out->set_on_repeat(WireEnumOf<v1::OnRepeat>(job.on_repeat));
}

}  // namespace

Violation CheckTiming(const schedule::v1::Timing& timing, ScheduleSpec* spec) {
  if (timing.cron().empty() != timing.has_every()) {
    return MakeViolation("timing", "needs either cron or every");
  }
  return timing.has_every() ? CheckInterval(timing, spec) : CheckCron(timing, spec);
}

Violation CheckScheduleSpec(const schedule::v1::PutScheduleRequest& request, size_t body_bytes_max,
                            ScheduleSpec* spec) {
  if (Violation violation = CheckTiming(request.timing(), spec)) return violation;
  if (!schedule::v1::MissedTicks_IsValid(request.missed())) {
    return MakeViolation("missed", absl::StrCat("has the unknown value ", request.missed()));
  }
  if (request.missed() != schedule::v1::MISSED_TICKS_UNSPECIFIED) {
    spec->outage.missed = static_cast<MissedTicks>(request.missed() - 1);
  }
  LogDuration grace;
  if (Violation violation = CheckSpan("grace", request.grace(), kGraceRange, &grace))
    return violation;
  if (grace != LogDuration()) spec->outage.grace = grace;
  spec->no_overlap = request.no_overlap();
  return CheckScheduledJob(request.job(), body_bytes_max, spec);
}

absl::Status FillSchedule(const ScheduleView& view, ScheduleParts parts, LogDuration shift,
                          schedule::v1::Schedule* out, TickMessages* ticks) {
  const ScheduleRow& row = view.row;
  ASSIGN_OR_RETURN(const ScheduleSpec spec, DecodeScheduleSpec(row.spec));
  out->set_queue(view.key.queue);
  out->set_name(view.key.name);
  if (spec.cron.empty()) {
    FillSpan(spec.every, out->mutable_timing()->mutable_every());
    if (spec.start != LogDuration()) {
      FillTime(LogTime(), spec.start, out->mutable_timing()->mutable_start_time());
    }
  } else {
    out->mutable_timing()->set_cron(std::string(spec.cron));
    out->mutable_timing()->set_time_zone(std::string(spec.time_zone));
    shift = LogDuration();  // its ticks are times of day already
  }
  if (parts == ScheduleParts::kWithJob) FillScheduledJob(spec, out->mutable_job());
  out->set_missed(WireEnumOf<schedule::v1::MissedTicks>(spec.outage.missed));
  FillSpan(spec.outage.grace, out->mutable_grace());
  out->set_no_overlap(spec.no_overlap);
  out->set_dedup_scope_omitted(spec.job.dedup_scope == DedupScope::kNaming);
  out->set_paused(row.next == LogTime::Never());
  if (!out->paused()) FillTime(row.next + row.shift, shift, out->mutable_next_time());
  if (row.last_job != JobId()) FillTime(row.last_tick, shift, out->mutable_last_time());
  out->set_last_job_id(row.last_job.value());
  out->set_run_count(row.runs);
  out->set_missed_count(row.missed);
  out->set_skipped_count(row.skipped);
  if (ticks == nullptr) return absl::OkStatus();
  if (const absl::StatusOr<Timetable> timetable = TimetableOf(spec); timetable.ok()) {
    FillTicks(*timetable, {row.next, row.shift}, kTicksShownByDefault, shift, ticks);
  }
  return absl::OkStatus();
}

void FillTicks(const Timetable& timetable, ShiftedTime first, uint32_t count, LogDuration shift,
               TickMessages* out) {
  if (timetable.follows_wall_clock()) shift = LogDuration();
  for (LogTime tick = first.time_of_day(); count > 0 && tick != LogTime::Never(); --count) {
    schedule::v1::Tick* const message = out->Add();
    FillTime(tick, shift, message->mutable_time());
    message->set_local_time(timetable.LocalText(tick + shift));
    tick = timetable.After(tick);
  }
}

}  // namespace holdfast
