#include "cli/output/history_output.h"

#include <cmath>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/utf8.h"
#include "cli/flags/values.h"

namespace holdfast {
namespace {

std::string ResultFormatWord(const v1::WorkResult& result) {
  return EnumWord(v1::ResultFormat_Name(result.format()), "RESULT_FORMAT_");
}

// How long the last attempt of a done job took; otherwise "".
std::string LastRunText(const v1::Job& job) {
  if (job.end().outcome() != v1::JOB_OUTCOME_DONE || !job.has_start_time()) return "";
  const absl::Duration span =
      absl::Seconds(job.end().time().seconds() - job.start_time().seconds()) +
      absl::Nanoseconds(job.end().time().nanos() - job.start_time().nanos());
  return absl::FormatDuration(absl::Trunc(span, absl::Milliseconds(1)));
}

nlohmann::json WorkResultJson(const v1::WorkResult& result) {
  nlohmann::json out = {{"format", ResultFormatWord(result)}};
  if (result.omitted_bytes() > 0) {
    out["omitted_bytes"] = result.omitted_bytes();
  } else if (IsUtf8(result.value())) {
    out["value"] = result.value();
  } else {
    out["value_base64"] = absl::Base64Escape(result.value());
  }
  return out;
}

nlohmann::json JobEndJson(const v1::JobEnd& end) {
  nlohmann::json out = {{"outcome", JobOutcomeText(end.outcome())}, {"time", TimeText(end.time())}};
  if (!end.worker().empty()) out["worker"] = end.worker();
  if (end.has_result()) out["result"] = WorkResultJson(end.result());
  if (!end.target_queue().empty()) out["target_queue"] = end.target_queue();
  if (end.successor_job_id() != 0) out["successor_job_id"] = end.successor_job_id();
  if (end.has_expire_time()) out["expire_time"] = TimeText(end.expire_time());
  for (const v1::FollowUpsInQueue& each : end.follow_ups()) {
    out["follow_ups"].push_back(
        {{"queue", each.queue()}, {"jobs", each.jobs()}, {"selector", each.selector()}});
    if (each.first_job_id() != 0) out["follow_ups"].back()["first_job_id"] = each.first_job_id();
  }
  return out;
}

std::string FollowUpsText(const v1::FollowUpsInQueue& follow_ups) {
  const uint64_t first = follow_ups.first_job_id();
  return absl::StrCat(follow_ups.jobs(), " in ", follow_ups.queue(),
                      first == 0 ? "" : absl::StrCat(", beginning with job ", first),
                      ". To list them: holdfast jobs list ", ShellWord(follow_ups.queue()),
                      " --match follows=", ShellWord(follow_ups.selector()));
}

// The lines of the value are marked, so that none can pass for a field.
std::string WorkResultLines(const v1::WorkResult& result) {
  if (result.format() == v1::RESULT_FORMAT_LOST) {
    return absl::StrCat("result lost: ", Printable(result.value()), "\n");
  }
  std::string out = absl::StrCat("result: ", result.value().size() + result.omitted_bytes(),
                                 " bytes, ", ResultFormatWord(result), "\n");
  std::istringstream lines(result.value());
  for (std::string line; std::getline(lines, line);) {
    absl::StrAppend(&out, "  | ", PrintableLines(line), "\n");
  }
  return out;
}

}  // namespace

std::string JobOutcomeText(v1::JobOutcome outcome) {
  return EnumWord(v1::JobOutcome_Name(outcome), "JOB_OUTCOME_");
}

std::string JobProgressText(const v1::JobProgress& progress) {
  if (!progress.has_fraction()) return progress.text();
  // Rounded down, so that only a complete job shows 100%. The server keeps millionths.
  return absl::StrCat(std::lround(progress.fraction() * 1e6) / 10'000, "%",
                      progress.text().empty() ? "" : " ", progress.text());
}

void AddJobHistoryJson(const v1::Job& job, nlohmann::json* out) {
  if (job.keeps_record()) (*out)["keeps_record"] = true;
  if (job.has_first_start_time()) (*out)["first_start_time"] = TimeText(job.first_start_time());
  if (job.has_start_time()) (*out)["start_time"] = TimeText(job.start_time());
  if (job.has_progress()) {
    const v1::JobProgress& progress = job.progress();
    (*out)["progress"] = {{"text", progress.text()}, {"time", TimeText(progress.time())}};
    if (progress.has_fraction()) (*out)["progress"]["fraction"] = progress.fraction();
  }
  if (job.has_end()) (*out)["end"] = JobEndJson(job.end());
}

std::string JobHistoryText(const v1::Job& job) {
  std::string out;
  const auto line = [&out](const char* name, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&out, name, ": ", Printable(value), "\n");
  };
  if (job.attempts() > 1) line("first started", TimeText(job.first_start_time()));
  line("started", TimeText(job.start_time()));
  line("progress", JobProgressText(job.progress()));
  if (!job.has_end()) return out;
  const v1::JobEnd& end = job.end();
  line("finished", TimeText(end.time()));
  line("outcome", JobOutcomeText(end.outcome()));
  line("ran for", LastRunText(job));
  line("worker", end.worker());
  line("went to queue", end.target_queue());
  if (end.successor_job_id() != 0) line("replaced by job", absl::StrCat(end.successor_job_id()));
  for (const v1::FollowUpsInQueue& each : end.follow_ups()) line("follow-ups", FollowUpsText(each));
  line("record expires", TimeText(end.expire_time()));
  return end.has_result() ? out + WorkResultLines(end.result()) : out;
}

std::string FinishedJobLine(const v1::Job& job) {
  const v1::JobEnd& end = job.end();
  std::string text =
      absl::StrFormat("%-12d %-11s  finished %s  attempts %d", job.id(),
                      JobOutcomeText(end.outcome()), TimeText(end.time()), job.attempts());
  if (const std::string run = LastRunText(job); !run.empty()) text += "  ran " + run;
  if (!end.worker().empty()) text += "  worker " + ShellWord(end.worker());
  if (!end.target_queue().empty()) text += "  to " + ShellWord(end.target_queue());
  if (end.successor_job_id() != 0) absl::StrAppend(&text, "  by job ", end.successor_job_id());
  return text;
}

}  // namespace holdfast
