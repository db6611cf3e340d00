#include "cli/jobs/log_command.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "cli/flags/job_key.h"
#include "cli/flags/values.h"
#include "cli/jobs/log_text.h"
#include "cli/jobs/wait_command.h"
#include "cli/output/history_output.h"
#include "cli/output/job_output.h"

namespace holdfast {
namespace {

constexpr absl::Duration kJobsLogPollInterval = absl::Milliseconds(500);

struct JobsLogArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  bool follow = false;
};

absl::StatusOr<v1::Job> FetchJobWithLog(uint64_t id, Client* client) {
  v1::PeekRequest request;
  request.set_job_id(id);
  request.set_with_finished(true);
  request.set_with_log(true);
  request.set_body_bytes_max(1);
  ASSIGN_OR_RETURN(const v1::PeekResponse response,
                   client->Call(&v1::Holdfast::Stub::Peek, request));
  return response.job();
}

// A pending job is reserved too, but by its producer.
bool IsJobRunning(const v1::Job& job) {
  return job.state() == v1::JOB_STATE_RESERVED && !job.has_pending_until();
}

// "job 5 is buried"
std::string JobsLogSubject(const v1::Job& job) {
  const std::string subject = absl::StrCat("job ", job.id());
  if (IsJobRunning(job)) return subject + " is running";
  if (!job.has_end()) return subject + " is " + JobStateText(job);
  const std::string& target = job.end().target_queue();
  return absl::StrCat(subject, " has finished (", JobOutcomeText(job.end().outcome()),
                      target.empty() ? "" : " in queue " + ShellWord(target), ")");
}

void SayAboutJobLog(const std::string& text) {
  std::fprintf(stderr, "holdfast: %s\n", Printable(text).c_str());
}

// Prints the tails of one attempt's log, and each line only once.
class JobLogPrinter {
 public:
  JobLogPrinter(CliContext* context, const JobsLogArguments& arguments)
      : context_(context), follows_(arguments.follow) {}

  bool has_printed() const { return !shown_.empty(); }

  void PrintRunning(const v1::Job& job) {
    Print(
        job, job.log().text(),
        {{"source", "running"}, {"attempt", job.attempts()}, {"time", TimeText(job.log().time())}});
  }

  void PrintFailed(const v1::Job& job, const v1::FailureRecord& failure) {
    Print(job, LogOfFailure(failure),
          {{"source", "failure"},
           {"attempt", failure.attempt()},
           {"time", TimeText(failure.time())}});
  }

 private:
  void Print(const v1::Job& job, std::string_view tail, nlohmann::json json) {
    if (tail.empty()) return;
    const LogContinuation next = ContinueLog(shown_, tail);
    if (next.text.empty()) return;
    shown_ = tail;
    json["id"] = job.id();
    json["text"] = next.text;
    if (next.follows_gap) {
      json["follows_gap"] = true;
      SayAboutJobLog("lines may be missing here, because the server keeps only the end of a log");
    }
    if (context_->json() && !follows_) return context_->PrintJson(json);
    const auto replace = nlohmann::json::error_handler_t::replace;
    const std::string text = context_->json()
                                 ? PrintableJson(json.dump(-1, ' ', false, replace)) + "\n"
                                 : PrintableLog(next.text);
    if (std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0) {
      context_->Fail(absl::DataLossError("could not write the log to standard output"));
    }
  }

  CliContext* const context_;
  const bool follows_;
  std::string shown_;
};

// REQUIRES: the job is not running.
void PrintLogOfLastFailure(CliContext* context, const v1::Job& job, JobLogPrinter* printer) {
  const std::string subject = JobsLogSubject(job);
  if (job.failure_records().empty()) {
    SayAboutJobLog(subject + ". A log exists only while a job runs, and after a failed attempt");
    return context->SetExit(kExitNothing);
  }
  const v1::FailureRecord& failure = *job.failure_records().rbegin();
  if (LogOfFailure(failure).empty()) {
    SayAboutJobLog(absl::StrCat(subject, ", and its last failure has no log (",
                                FailureSummary(failure),
                                "). A log comes from job.log or holdfast work --record-stderr. "
                                "See also holdfast jobs show ",
                                job.id()));
    return context->SetExit(kExitNothing);
  }
  SayAboutJobLog(absl::StrCat(subject, ". This is the log of its failed attempt ",
                              failure.attempt(), ", which ended at ", TimeText(failure.time())));
  printer->PrintFailed(job, failure);
}

// The failure that ended the attempt of `running`, or nullptr.
const v1::FailureRecord* FailureOfAttempt(const v1::Job& running, const v1::Job& later) {
  const auto& earlier = running.failure_records();
  const uint32_t number = earlier.empty() ? 1 : earlier.rbegin()->number() + 1;
  for (const v1::FailureRecord& failure : later.failure_records()) {
    if (failure.number() == number && failure.attempt() == running.attempts()) return &failure;
  }
  return nullptr;
}

void FollowJobLog(CliContext* context, const v1::Job& running, JobLogPrinter* printer) {
  absl::StatusOr<v1::Job> job = running;
  while (job.ok() && IsJobRunning(*job) && job->lease().token() == running.lease().token()) {
    printer->PrintRunning(*job);
    if (context->exit_code() != kExitOk) return;
    absl::SleepFor(kJobsLogPollInterval);
    job = FetchJobWithLog(running.id(), &context->client());
  }
  if (!job.ok() && !absl::IsNotFound(job.status())) return context->Fail(job.status());
  const v1::FailureRecord* const failure = job.ok() ? FailureOfAttempt(running, *job) : nullptr;
  if (failure != nullptr) printer->PrintFailed(*job, *failure);
  const bool has_end = failure != nullptr && !LogOfFailure(*failure).empty();
  SayAboutJobLog(absl::StrCat(
      "attempt ", running.attempts(), " has ended",
      failure == nullptr ? "" : " (" + FailureSummary(*failure) + ")", ", and ",
      job.ok() ? JobsLogSubject(*job) : absl::StrCat("job ", running.id(), " has left its queue"),
      has_end ? "" : ". Its last lines may be missing"));
  if (!printer->has_printed()) context->SetExit(kExitNothing);
}

// Lets --follow come right after an enqueue.
absl::StatusOr<v1::Job> AwaitFirstAttempt(absl::StatusOr<v1::Job> job, Client* client) {
  const auto waits = [&job] {
    return job.ok() && job->state() == v1::JOB_STATE_READY && job->failure_records().empty();
  };
  if (waits()) SayAboutJobLog(JobsLogSubject(*job) + ". Waiting for a worker to take it");
  while (waits()) {
    absl::SleepFor(kJobsLogPollInterval);
    job = FetchJobWithLog(job->id(), client);
  }
  return job;
}

void RunJobsLog(CliContext* context, const JobsLogArguments& arguments) {
  const std::optional<uint64_t> id = ResolveJobId(context, arguments.id, arguments.key);
  if (!id.has_value()) return;
  absl::StatusOr<v1::Job> job = FetchJobWithLog(*id, &context->client());
  if (arguments.follow) job = AwaitFirstAttempt(std::move(job), &context->client());
  if (absl::IsNotFound(job.status())) {
    if (!SayIfJobIsInTransit(context, *id)) SayJobIsUnknown(context, *id);
    return;
  }
  if (!job.ok()) return context->Fail(job.status());
  JobLogPrinter printer(context, arguments);
  if (!IsJobRunning(*job)) return PrintLogOfLastFailure(context, *job, &printer);
  if (job->log().text().empty()) {
    SayAboutJobLog(JobsLogSubject(*job) +
                   ", but has no log yet. A worker sends the lines of "
                   "job.log or of holdfast work --record-stderr, a few seconds after they are "
                   "written");
    if (!arguments.follow) return context->SetExit(kExitNothing);
  }
  if (arguments.follow) return FollowJobLog(context, *job, &printer);
  printer.PrintRunning(*job);
}

}  // namespace

void AddJobsLogCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "log", "Prints the last lines of a running job's log, or those of a job's last failure");
  command->alias("logs");
  const auto arguments = std::make_shared<JobsLogArguments>();
  command->add_option("id", arguments->id, "The job's id");
  command->add_flag("-f,--follow", arguments->follow,
                    "Print new lines until the attempt ends. A fast writer's lines may be skipped");
  AddJobKeyFlags(command, &arguments->key)->excludes("id");
  command->callback([context, arguments] { RunJobsLog(context, *arguments); });
}

}  // namespace holdfast
