#include "cli/schedule/schedule_output.h"

#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/values.h"
#include "cli/output/span_text.h"

namespace holdfast {
namespace {

std::string MissedTicksText(const schedule::v1::Schedule& schedule) {
  return EnumWord(MissedTicks_Name(schedule.missed()), "MISSED_TICKS_");
}

std::string TimingText(const schedule::v1::Timing& timing) {
  if (timing.has_every()) {
    return absl::StrCat("every ", SpanText(timing.every()),
                        TimeText(timing.start_time()).empty() ? "" : " from ",
                        TimeText(timing.start_time()));
  }
  return Printable(absl::StrCat(timing.cron(), " (", timing.time_zone(), ")"));
}

nlohmann::json ScheduledJobJson(const v1::JobSpec& job) {
  nlohmann::json out = {{"priority", job.priority()}};
  if (IsUtf8(job.body())) {
    out["body"] = job.body();
  } else {
    out["body_base64"] = absl::Base64Escape(job.body());
  }
  for (const auto& [name, value] : job.attributes()) out["attributes"][name] = value;
  // Generated from queue/model/job_fields.toml (schedule output). Do not edit.
  if (job.has_delay()) out["delay"] = SpanText(job.delay());
  if (job.has_lease()) out["lease"] = SpanText(job.lease());
  if (job.has_ttl()) out["ttl"] = SpanText(job.ttl());
  if (job.buried()) out["buried"] = true;
  if (!job.group().empty()) out["group"] = job.group();
  if (job.has_keep_finished()) out["keep_finished"] = SpanText(job.keep_finished());
  if (job.has_max_delay()) out["max_delay"] = SpanText(job.max_delay());
  // End of generated code.
  if (job.dedup_key().empty()) return out;
  out["dedup_key"] = job.dedup_key();
  out["dedup_scope"] = EnumWord(DedupScope_Name(job.dedup_scope()), "DEDUP_SCOPE_");
  out["on_repeat"] = EnumWord(OnRepeat_Name(job.on_repeat()), "ON_REPEAT_");
  if (job.has_dedup_window()) out["dedup_window"] = SpanText(job.dedup_window());
  return out;
}

bool IsCatchingUpInTurn(const schedule::v1::Schedule& schedule) {
  return schedule.no_overlap() && schedule.missed() == schedule::v1::MISSED_TICKS_ALL &&
         schedule.has_next_time() && schedule.has_last_time() &&
         schedule.next_time().seconds() + 1 < absl::ToUnixSeconds(absl::Now());
}

}  // namespace

nlohmann::json ScheduleJson(const schedule::v1::Schedule& schedule) {
  nlohmann::json out = {{"queue", schedule.queue()},
                        {"name", schedule.name()},
                        {"missed", MissedTicksText(schedule)},
                        {"grace", SpanText(schedule.grace())},
                        {"no_overlap", schedule.no_overlap()},
                        {"paused", schedule.paused()},
                        {"run_count", schedule.run_count()},
                        {"missed_count", schedule.missed_count()},
                        {"skipped_count", schedule.skipped_count()}};
  const schedule::v1::Timing& timing = schedule.timing();
  if (timing.has_every()) {
    out["timing"]["every"] = SpanText(timing.every());
    if (timing.has_start_time()) out["timing"]["start_time"] = TimeText(timing.start_time());
  } else {
    out["timing"] = {{"cron", timing.cron()}, {"time_zone", timing.time_zone()}};
  }
  if (schedule.has_job()) out["job"] = ScheduledJobJson(schedule.job());
  if (schedule.has_next_time()) out["next_time"] = TimeText(schedule.next_time());
  if (schedule.has_last_time()) {
    out["last_time"] = TimeText(schedule.last_time());
    out["last_job_id"] = schedule.last_job_id();
  }
  return out;
}

nlohmann::json TicksJson(const google::protobuf::RepeatedPtrField<schedule::v1::Tick>& ticks) {
  nlohmann::json out = nlohmann::json::array();
  for (const schedule::v1::Tick& tick : ticks) {
    out.push_back({{"time", TimeText(tick.time())}, {"local_time", tick.local_time()}});
  }
  return out;
}

std::string ScheduleText(const schedule::v1::Schedule& schedule,
                         const google::protobuf::RepeatedPtrField<schedule::v1::Tick>& ticks) {
  std::vector<TableRow> rows = {
      {"schedule:", Printable(schedule.name())},
      {"queue:", Printable(schedule.queue())},
      {"timing:", TimingText(schedule.timing())},
      {"missed:", absl::StrCat("run ", MissedTicksText(schedule), " if over ",
                               SpanText(schedule.grace()), " late")},
      {"overlap:", schedule.no_overlap() ? "skipped" : "allowed"}};
  if (schedule.has_job()) {
    const nlohmann::json job = ScheduledJobJson(schedule.job());
    for (auto field = job.begin(); field != job.end(); ++field) {
      rows.push_back({field.key() + ":",
                      Printable(field->is_string() ? field->get<std::string>() : field->dump())});
    }
  }
  rows.push_back({"ticks:", absl::StrCat(schedule.run_count(), " ran, ", schedule.missed_count(),
                                         " missed, ", schedule.skipped_count(), " skipped")});
  if (schedule.has_last_time()) {
    rows.push_back({"last run:", absl::StrCat(TimeText(schedule.last_time()), ", job ",
                                              schedule.last_job_id())});
  }
  if (IsCatchingUpInTurn(schedule)) {
    rows.push_back(
        {"waiting:", absl::StrCat("the tick of ", TimeText(schedule.next_time()), " runs once job ",
                                  schedule.last_job_id(), " has ended and the queue has room")});
  }
  if (ticks.empty())
    rows.push_back({"next run:", schedule.paused() ? "paused" : TimeText(schedule.next_time())});
  for (int i = 0; i < ticks.size(); ++i)
    rows.push_back({i == 0 ? "next runs:" : "", Printable(ticks[i].local_time())});
  return TableText(rows);
}

std::string ScheduleListText(const std::vector<schedule::v1::Schedule>& schedules) {
  std::vector<TableRow> rows = {{"QUEUE", "NAME", "TIMING", "NEXT", "RUNS", "MISSED", "SKIPPED"}};
  for (const schedule::v1::Schedule& schedule : schedules) {
    rows.push_back({Printable(schedule.queue()), Printable(schedule.name()),
                    TimingText(schedule.timing()),
                    schedule.paused() ? "paused" : TimeText(schedule.next_time()),
                    absl::StrCat(schedule.run_count()), absl::StrCat(schedule.missed_count()),
                    absl::StrCat(schedule.skipped_count())});
  }
  return TableText(rows);
}

}  // namespace holdfast
