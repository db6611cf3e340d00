#include "cli/jobs/wait_command.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/utf8.h"
#include "cli/flags/job_key.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/values.h"
#include "cli/output/history_output.h"
#include "cli/output/job_output.h"
#include "cli/output/output_pipe.h"
#include "client/job_result.h"
#include "proto/holdfast/manage/v1/waits.pb.h"

namespace holdfast {
namespace {

struct JobsWaitArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key = std::nullopt;
  std::optional<absl::Duration> limit = std::nullopt;
};

// Replaces the last line of the terminal on standard error. A line that wrapped could not be
// replaced, so it is cut.
void DrawWaitLine(std::string_view text) {
  winsize window = {};
  const bool is_known = ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0;
  int columns = (is_known ? window.ws_col : 80) - 1;
  size_t bytes = 0;
  while (bytes < text.size()) {
    const Utf8Character character = FirstCharacter(text.substr(bytes));
    columns -= character.code < 0x1100 ? 1 : 2;  // Later characters may be wide.
    if (columns < 0) break;
    bytes += std::max<size_t>(character.bytes, 1);
  }
  std::fprintf(stderr, "\r%s\x1b[K", std::string(text.substr(0, bytes)).c_str());
}

absl::StatusOr<v1::Job> WaitAndShowProgress(Client* client, uint64_t id, absl::Duration limit) {
  if (isatty(STDERR_FILENO) == 0) return client->WaitForJob(id, {.timeout = limit});
  DrawWaitLine(absl::StrCat("waiting for job ", id));
  const auto draw = [](const v1::Job& job) {
    DrawWaitLine(absl::StrCat("job ", job.id(), ": ", Printable(JobProgressText(job.progress()))));
  };
  absl::StatusOr<v1::Job> job = client->WaitForJob(id, {.timeout = limit, .on_progress = draw});
  DrawWaitLine("");
  return job;
}

// Whether the job may have been replaced by one that the wait could not follow.
bool MayHaveUnknownSuccessor(const absl::StatusOr<v1::Job>& job) {
  if (!job.ok()) return absl::IsNotFound(job.status());
  const v1::JobOutcome outcome = job->end().outcome();
  return outcome == v1::JOB_OUTCOME_REPLACED || outcome == v1::JOB_OUTCOME_UNKNOWN;
}

// False: standard output did not take it.
bool PrintJobResult(std::string result) {
  if (isatty(STDOUT_FILENO) != 0 && !result.empty()) {
    if (result.ends_with('\n')) result.pop_back();
    result = PrintableLines(result) + "\n";
  }
  return std::fwrite(result.data(), 1, result.size(), stdout) == result.size() &&
         std::fflush(stdout) == 0;
}

int ExitCodeOfOutcome(const absl::Status& outcome) {
  if (absl::IsAborted(outcome)) return kExitJobFailed;
  if (absl::IsCancelled(outcome)) return kExitJobRemoved;
  if (absl::IsDeadlineExceeded(outcome)) return kExitJobPending;
  if (absl::IsNotFound(outcome)) return kExitNothing;
  return kExitOk;  // The job is done, even if its result is lost.
}

void ReportJobOutcome(CliContext* context, const v1::Job& job) {
  const absl::StatusOr<std::string> result = ResultOf(job);
  if (context->json()) {
    nlohmann::json fields = JobJson(job);
    fields.erase("body");
    fields.erase("attributes");
    context->PrintJson(fields);
  } else if (result.ok() && !PrintJobResult(*result)) {
    context->Fail(absl::DataLossError(
        absl::StrCat("job ", job.id(), " is done, but its result could not be written")));
  }
  if (result.ok() && result->starts_with(kCutOutputMark)) {
    std::fputs(absl::StrCat("holdfast: warning: the result of job ", job.id(),
                            " is cut: it has only the end of the command's output\n")
                   .c_str(),
               stderr);
  }
  if (result.ok()) return;
  std::string text(result.status().message());
  if (absl::IsDeadlineExceeded(result.status())) {
    absl::StrAppend(&text, ": it is ", JobStateText(job), ". To wait longer: holdfast jobs wait ",
                    job.id());
  }
  std::fprintf(stderr, "holdfast: %s\n", Printable(text).c_str());
  context->SetExit(ExitCodeOfOutcome(result.status()));
}

// For a job that is known to have been in the queue.
void SayJobHasLeft(CliContext* context, uint64_t id, const std::string& queue) {
  ExplainMissingItem(
      context,
      absl::StrCat("holdfast: job ", id, " has left its queue without a record. It is done, was ",
                   "removed or moved, or has become a dead letter\nholdfast: to record how later ",
                   "jobs end: ", context->Pastable("holdfast queue set "), ShellWord(queue),
                   " --keep-finished 7d\n"));
  context->SetExit(kExitNothing);
}

void RunJobsWait(CliContext* context, const JobsWaitArguments& arguments) {
  // The wait goes by id, because the job may finish and free its key during a failover.
  const std::optional<uint64_t> id = ResolveJobId(context, arguments.id, arguments.key);
  if (!id.has_value()) return;
  if (!arguments.key.has_value()) {
    // A wait has a long deadline, so a short call finds a wrong endpoint sooner.
    const absl::StatusOr<v1::NodeInfo> node = context->client().GetNodeInfo();
    if (!node.ok()) return context->Fail(node.status());
  }
  AwaitJobResult(context, *id, arguments.key.value_or(v1::JobKey()).queue(),
                 arguments.limit.value_or(absl::InfiniteDuration()), arguments.key);
}

}  // namespace

void AwaitJobResult(CliContext* context, uint64_t id, const std::string& queue,
                    absl::Duration limit, const std::optional<v1::JobKey>& key) {
  const MonotonicTime deadline = MonotonicTime::Now() + limit;
  absl::StatusOr<v1::Job> job = WaitAndShowProgress(&context->client(), id, limit);
  while (key.has_value() && MayHaveUnknownSuccessor(job)) {
    const absl::StatusOr<uint64_t> next = FetchIdOfKey(*key, &context->client());
    if (!next.ok() && !absl::IsNotFound(next.status())) return context->Fail(next.status());
    if (next.value_or(id) == id) break;
    id = *next;
    job = WaitAndShowProgress(&context->client(), id, deadline - MonotonicTime::Now());
  }
  if (job.ok()) return ReportJobOutcome(context, *job);
  if (absl::IsNotFound(job.status())) {
    if (SayIfJobIsInTransit(context, id)) return;
    return queue.empty() ? SayJobIsUnknown(context, id) : SayJobHasLeft(context, id, queue);
  }
  context->Fail(job.status());
  if (context->exit_code() != kExitUnreachable) return;
  std::fputs(absl::StrCat("holdfast: to wait again: holdfast jobs wait ", id, "\n").c_str(),
             stderr);
}

std::string TransitNoteOfJob(CliContext* context, uint64_t id) {
  manage::v1::WhyRequest request;
  request.set_job_id(id);
  const auto why =
      context->client().Call<manage::v1::WhyResponse>("/holdfast.manage.v1.Manage/Why", request);
  const std::string subject = absl::StrCat("Job ", id);
  if (!why.ok() || !why->summary().starts_with(subject + " is in transit ")) return "";
  return absl::StrCat("it", why->summary().substr(subject.size()), ". See holdfast why ", id,
                      ", or delete it with holdfast transit delete");
}

bool SayIfJobIsInTransit(CliContext* context, uint64_t id) {
  const std::string note = TransitNoteOfJob(context, id);
  if (note.empty()) return false;
  std::fputs(
      absl::StrCat("holdfast: job ", id, ": ", context->Pastable(Printable(note)), "\n").c_str(),
      stderr);
  context->SetExit(kExitNothing);
  return true;
}

void SayJobIsUnknown(CliContext* context, uint64_t id) {
  ExplainMissingItem(
      context,
      absl::StrCat("holdfast: no job ", id,
                   "\nholdfast: a finished job has a record only while history is on: ",
                   context->Pastable("holdfast queue set "), "QUEUE --keep-finished 7d\n"));
  context->SetExit(kExitNothing);
}

void AddJobsWaitCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "wait",
      "Waits for a job and prints its result. Exit codes: 0 done, 8 buried, failed or dead\n"
      "letter, 9 cancelled, expired, moved or purged, 10 not finished in time");
  const auto arguments = std::make_shared<JobsWaitArguments>();
  command->add_option("id", arguments->id, "The job's id");
  AddJobKeyFlags(command, &arguments->key)->excludes("id");
  AddDuration(command, "--for,--wait", &arguments->limit, "How long to wait; default: no limit");
  command->callback([context, arguments] { RunJobsWait(context, *arguments); });
}

}  // namespace holdfast
