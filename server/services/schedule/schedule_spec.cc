#include "server/services/schedule/schedule_spec.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/naming_key_levels.h"
#include "server/services/schedule/cron.h"
#include "server/services/schedule/time_zones.h"

namespace holdfast {
namespace {

constexpr uint8_t kPlainSpecVersion = 1;
// The command codec recognizes these two bytes, and makes the command need that feature level.
constexpr uint8_t kExtendedSpecVersion = 2;
constexpr uint8_t kExtendedSpecLevel = 6;
// About 35 years, which is beyond every limit of the API.
constexpr uint64_t kScheduleSpanMicrosMax = uint64_t{1} << 50;
// Beyond the year 2200.
constexpr uint64_t kScheduleTimeMicrosMax = uint64_t{1} << 53;
// In the byte "on repeat".
constexpr uint8_t kScheduleHasExtras = 2;

bool ReadScheduleVersion(ByteReader* reader) {
  uint8_t version = 0;
  uint8_t level = 0;
  if (!reader->Fixed8(&version)) return false;
  if (version == kPlainSpecVersion) return true;
  return version == kExtendedSpecVersion && reader->Fixed8(&level) && level == kExtendedSpecLevel;
}

bool ReadScheduleSpan(ByteReader* reader, LogDuration* out) {
  uint64_t micros = 0;
  if (!reader->Varint(&micros) || micros > kScheduleSpanMicrosMax) return false;
  *out = LogDuration::Micros(static_cast<int64_t>(micros));
  return true;
}

template <class Choice>
bool ReadScheduleChoice(ByteReader* reader, Choice last, Choice* out) {
  uint8_t value = 0;
  if (!reader->Fixed8(&value) || value > static_cast<uint8_t>(last)) return false;
  *out = static_cast<Choice>(value);
  return true;
}

bool HasScheduleExtras(const ScheduleSpec& spec) {
  return spec.start != LogDuration() || spec.job.keep_seconds != 0 ||
         spec.job.max_delay != LogDuration();
}

void PutScheduleExtras(const ScheduleSpec& spec, std::string* out) {
  PutVarint(out, static_cast<uint64_t>(spec.start.micros()));
  PutVarint(out, spec.first_tick.micros());
  PutVarint(out, spec.job.keep_seconds);
  PutVarint(out, static_cast<uint64_t>(spec.job.max_delay.micros()));
}

bool ReadScheduleExtras(ByteReader* reader, ScheduleSpec* spec) {
  uint64_t start = 0;
  uint64_t first_tick = 0;
  if (!reader->Varint(&start) || !reader->Varint(&first_tick) ||
      std::max(start, first_tick) > kScheduleTimeMicrosMax) {
    return false;
  }
  spec->start = LogDuration::Micros(static_cast<int64_t>(start));
  spec->first_tick = LogTime::FromMicros(first_tick);
  return reader->Varint32(&spec->job.keep_seconds) &&
         LogDuration::Seconds(spec->job.keep_seconds) <= kKeepFinishedMax &&
         ReadScheduleSpan(reader, &spec->job.max_delay) && HasScheduleExtras(*spec);
}

bool HasExtendedCron(const ScheduleSpec& spec) {
  if (spec.cron.empty()) return false;
  const absl::StatusOr<Cron> cron = Cron::Parse(spec.cron);
  return cron.ok() && cron->is_extended();
}

}  // namespace

void PlaceScheduleStart(LogDuration shift, ScheduleSpec* spec) {
  if (spec->start == LogDuration()) return;
  int64_t first = (spec->start - shift).micros();
  if (first < 0) first = first % spec->every.micros() + spec->every.micros();
  spec->first_tick = LogTime::FromMicros(static_cast<uint64_t>(first));
}

bool HasRoomForTickAttributes(const PayloadView& payload) {
  size_t bytes = 0;
  for (const Attribute& attribute : payload.attributes) {
    bytes += attribute.name.size() + attribute.value.size();
  }
  return payload.attributes.size() <= kScheduleAttributesMax && bytes <= kScheduleAttributeBytesMax;
}

std::string EncodeScheduleSpec(const ScheduleSpec& spec) {
  const JobSpec& job = spec.job;
  const bool is_naming = job.dedup_scope == DedupScope::kNaming;
  std::string out(is_naming ? kNamingSchedulePrefix : std::string_view());
  const bool has_extras = HasScheduleExtras(spec);
  const bool is_extended = has_extras || HasExtendedCron(spec) || !spec.payload.group.empty();
  PutFixed8(&out, is_extended ? kExtendedSpecVersion : kPlainSpecVersion);
  if (is_extended) PutFixed8(&out, kExtendedSpecLevel);
  PutBytes(&out, spec.cron);
  PutBytes(&out, spec.time_zone);
  for (const LogDuration span :
       {spec.every, spec.outage.grace, job.delay, job.lease, job.ttl, job.dedup_window}) {
    PutVarint(&out, static_cast<uint64_t>(span.micros()));
  }
  PutVarint(&out, job.priority);
  PutFixed8(&out, static_cast<uint8_t>(spec.outage.missed));
  PutFixed8(&out, static_cast<uint8_t>(spec.no_overlap));
  PutFixed8(&out, static_cast<uint8_t>(job.buried));
  PutFixed8(&out, static_cast<uint8_t>(is_naming ? DedupScope::kWindow : job.dedup_scope));
  PutFixed8(&out, static_cast<uint8_t>(static_cast<int>(job.on_repeat) +
                                       (has_extras ? kScheduleHasExtras : 0)));
  if (has_extras) PutScheduleExtras(spec, &out);
  AppendPayload(&out, spec.payload);
  return out;
}

absl::StatusOr<ScheduleSpec> DecodeScheduleSpec(std::string_view bytes) {
  const bool is_naming = bytes.starts_with(kNamingSchedulePrefix);
  if (is_naming) bytes.remove_prefix(kNamingSchedulePrefix.size());
  ByteReader reader(bytes);
  ScheduleSpec spec;
  JobSpec& job = spec.job;
  bool ok =
      ReadScheduleVersion(&reader) && reader.Bytes(&spec.cron) && reader.Bytes(&spec.time_zone);
  for (LogDuration* const span :
       {&spec.every, &spec.outage.grace, &job.delay, &job.lease, &job.ttl, &job.dedup_window}) {
    ok = ok && ReadScheduleSpan(&reader, span);
  }
  uint8_t repeat = 0;
  ok = ok && reader.Varint32(&job.priority) &&
       ReadScheduleChoice(&reader, MissedTicks::kNone, &spec.outage.missed) &&
       ReadScheduleChoice(&reader, true, &spec.no_overlap) &&
       ReadScheduleChoice(&reader, true, &job.buried) &&
       ReadScheduleChoice(&reader, DedupScope::kDone, &job.dedup_scope) &&
       ReadScheduleChoice<uint8_t>(&reader, kScheduleHasExtras + 1, &repeat);
  job.on_repeat = static_cast<OnRepeat>(repeat % kScheduleHasExtras);
  if (ok && repeat >= kScheduleHasExtras) {
    ok = bytes.front() == kExtendedSpecVersion && ReadScheduleExtras(&reader, &spec);
  }
  if (!ok || spec.cron.empty() == (spec.every == LogDuration())) {
    return absl::DataLossError("the schedule's stored definition is malformed");
  }
  ASSIGN_OR_RETURN(spec.payload, DecodePayload(bytes.substr(bytes.size() - reader.remaining())));
  if (!HasRoomForTickAttributes(spec.payload)) {
    return absl::DataLossError("the schedule's stored job has too many attributes");
  }
  job.dedup_key = spec.payload.dedup_key;
  if (is_naming) job.dedup_scope = DedupScope::kNaming;
  job.group = spec.payload.group;
  return spec;
}

absl::StatusOr<Timetable> TimetableOf(const ScheduleSpec& spec) {
  if (spec.cron.empty()) return Timetable(spec.every, spec.first_tick);
  ASSIGN_OR_RETURN(const Cron cron, Cron::Parse(spec.cron));
  const std::optional<NamedTimeZone> zone = FindTimeZone(spec.time_zone);
  if (zone.has_value()) return Timetable(cron, zone->rules);
  return absl::UnimplementedError("this build lacks the time zone " + std::string(spec.time_zone) +
                                  "; upgrade this node");
}

ScheduledJob::ScheduledJob(const ScheduleSpec& spec, std::string_view name, LogTime tick)
    : spec_(spec.job) {
  PayloadView payload = spec.payload;
  if (spec.no_overlap) {
    overlap_key_.append(kScheduleAttribute).append(":").append(name);
    spec_.dedup_key = payload.dedup_key = overlap_key_;
    spec_.dedup_scope = DedupScope::kDone;
  }
  const std::string time = absl::FormatTime(
      "%Y-%m-%d%ET%H:%M:%E*SZ", absl::FromUnixMicros(static_cast<int64_t>(tick.micros())),
      absl::UTCTimeZone());
  payload.attributes.push_back({kScheduleAttribute, name});
  payload.attributes.push_back({kTickAttribute, time});
  payload_.reserve(PayloadSize(payload));
  AppendPayload(&payload_, payload);
}

TickCommand MakeTickCommand(const ScheduleKey& key, const ScheduleRow& row,
                            const ScheduleSpec& spec, const TickPlan& plan,
                            std::optional<ScheduledJob>* job) {
  TickCommand tick = {.queue = key.queue,
                      .name = key.name,
                      .version = row.version,
                      .expected = row.next,
                      .next = plan.next.log_time,
                      .shift = plan.next.shift,
                      .missed = plan.missed};
  if (plan.run.has_value()) {
    const ScheduledJob& made = job->emplace(spec, key.name, *plan.run);
    tick.tick = *plan.run;
    tick.job = made.spec();
    tick.payload = made.payload();
  }
  return tick;
}

}  // namespace holdfast
