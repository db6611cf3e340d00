#include <cstdio>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/warnings/warning_table.h"
#include "cli/flags/context.h"
#include "cli/jobs/follow_ups.h"
#include "cli/jobs/result_flags.h"
#include "client/failure_reason.h"
#include "client/job_result.h"

namespace holdfast {
namespace {

struct SettleArguments {
  std::vector<std::string> leases;
  std::optional<uint32_t> priority;
  std::optional<absl::Duration> delay;
  std::optional<absl::Duration> lease;
  std::optional<absl::Duration> hold;
  std::optional<absl::Duration> hold_group;
  bool fail = false;
  bool bury = false;
  bool allow_late = false;
  FailureReason reason;
  std::vector<v1::FollowUp> follow_ups;
  std::optional<std::string> follow_ups_file;
  bool join_batch = false;
  ResultFlags result;
  std::optional<std::string> progress;
  std::optional<std::string> progress_text;
};

template <class Request>
void AddFailureReport(const FailureReason& reason, Request* request) {
  const bool given = !(reason.type + reason.message + reason.stack + reason.worker).empty();
  if (given) *request->mutable_failure() = ToReport(reason);
}

std::vector<CLI::Option*> AddReasonOptions(CLI::App* command, FailureReason* reason) {
  return {command->add_option("--error", reason->message, "What went wrong; kept with the jobs"),
          command->add_option("--error-type", reason->type, "The kind of error"),
          command->add_option("--error-stack", reason->stack, "A stack trace or other detail"),
          command->add_option("--worker", reason->worker, "The worker's name; default HOST:PID")};
}

CLI::Option* AddAllowLate(CLI::App* command, SettleArguments* arguments) {
  return command->add_flag("--allow-late", arguments->allow_late,
                           "Accept a lease that has ended, unless the job was handed out again");
}

// CLI11 would take "" for a missing value.
CLI::Option* AddTextThatMayBeEmpty(CLI::App* command, const std::string& flag,
                                   std::optional<std::string>* value, const std::string& help) {
  return command->add_option_function<std::string>(
      flag, [value](const std::string& text) { *value = text; }, help);
}

// REQUIRES: --result was given.
absl::StatusOr<v1::WorkResult> ReadResultFlags(CliContext* context,
                                               const SettleArguments& arguments) {
  if (arguments.leases.size() > 1) return absl::InvalidArgumentError("--result takes one lease");
  if (arguments.result.value == "-" && arguments.follow_ups_file == "-") {
    return absl::InvalidArgumentError("--result and --follow-ups cannot both read standard input");
  }
  ASSIGN_OR_RETURN(const v1::WorkResult given, arguments.result.Read());
  v1::WorkResult result = MakeResult(given.value(), given.format());
  if (result.format() == v1::RESULT_FORMAT_LOST) {
    context->client().warnings()->Log(kWarnResultLost, "",
                                      absl::StrCat("With --result, ", result.value(), "."));
  }
  return result;
}

// The name for the record of a done job. Without a result or --worker, it has none.
std::string WorkerOfDoneJob(const SettleArguments& arguments) {
  if (!arguments.result.value.has_value() && arguments.reason.worker.empty()) return "";
  return DescribeThisWorker(arguments.reason.worker).name();
}

// Adds the leases given to `request`; false after a complaint.
template <class Request>
bool AddLeases(CliContext* context, const SettleArguments& arguments, Request* request) {
  for (const std::string& text : arguments.leases) {
    const absl::StatusOr<v1::Lease> lease = ParseLease(text);
    if (!lease.ok()) {
      context->Misuse(lease.status());
      return false;
    }
    *request->add_leases() = *lease;
  }
  return true;
}

template <class Response>
void PrintSettled(CliContext* context, const SettleArguments& arguments, const Response& response,
                  const char* done) {
  nlohmann::json results = nlohmann::json::array();
  for (int i = 0; i < response.results_size(); ++i) {
    const v1::LeaseResult& result = response.results(i);
    const std::string& lease = arguments.leases[static_cast<size_t>(i)];
    if (result.has_error()) {
      context->FailItem(lease, result.error());
      results.push_back({{"lease", lease}, {"error", result.error().message()}});
    } else {
      if (!context->json()) std::printf("%s %s\n", lease.c_str(), done);
      nlohmann::json ok = {{"lease", lease}, {"result", done}};
      if (result.has_lease_expire_time()) {
        ok["lease_expire_time"] = TimeText(result.lease_expire_time());
      }
      if (result.has_lease_remaining()) {
        ok["lease_remaining"] = absl::FormatDuration(FromProto(result.lease_remaining()));
      }
      if (result.cancel_requested()) {
        ok["cancel_requested"] = true;
        std::fprintf(stderr, "holdfast: %s: the job is cancelled. Stop its work, and release it\n",
                     Printable(lease).c_str());
      }
      if (result.has_ready_time()) ok["ready_time"] = TimeText(result.ready_time());
      results.push_back(ok);
    }
  }
  if (context->json()) context->PrintJson(results);
}

void Delete(CliContext* context, const SettleArguments& arguments) {
  v1::DeleteRequest request;
  request.set_allow_late(arguments.allow_late);
  if (!AddLeases(context, arguments, &request)) return;
  if (arguments.result.value.has_value()) {
    absl::StatusOr<v1::WorkResult> result = ReadResultFlags(context, arguments);
    if (!result.ok()) return context->Misuse(result.status());
    *request.add_results() = *std::move(result);
  }
  request.set_worker(WorkerOfDoneJob(arguments));
  const auto response = context->Call(&v1::Holdfast::Stub::Delete, request);
  if (response.has_value()) PrintSettled(context, arguments, *response, "deleted");
}

void Release(CliContext* context, const SettleArguments& arguments) {
  v1::ReleaseRequest request;
  request.set_allow_late(arguments.allow_late);
  if (!AddLeases(context, arguments, &request)) return;
  if (arguments.priority.has_value()) request.set_priority(*arguments.priority);
  if (arguments.delay.has_value()) *request.mutable_delay() = ToProto(*arguments.delay);
  if (arguments.hold.has_value()) *request.mutable_hold_queue() = ToProto(*arguments.hold);
  if (arguments.hold_group.has_value()) {
    *request.mutable_hold_group() = ToProto(*arguments.hold_group);
  }
  // Without a mode and a slot, the server backs off a job that keeps coming back.
  if (arguments.fail) request.set_mode(v1::RELEASE_MODE_FAIL);
  request.set_request_id(MakeRequestId());
  *request.mutable_request_id_lifetime() =
      ToProto(RequestIdLifetime(context->client().options().timeout));
  AddFailureReport(arguments.reason, &request);
  const auto response = context->Call(&v1::Holdfast::Stub::Release, request);
  if (response.has_value()) PrintSettled(context, arguments, *response, "released");
}

void Touch(CliContext* context, const SettleArguments& arguments) {
  v1::TouchRequest request;
  request.set_allow_late(arguments.allow_late);
  if (!AddLeases(context, arguments, &request)) return;
  if (arguments.lease.has_value()) *request.mutable_lease() = ToProto(*arguments.lease);
  std::optional<double> fraction;
  if (arguments.progress.has_value()) {
    const absl::StatusOr<double> parsed = ParseProgressFraction(*arguments.progress);
    if (!parsed.ok()) return context->Misuse(parsed.status());
    fraction = *parsed;
  }
  if (fraction.has_value() || arguments.progress_text.has_value()) {
    *request.mutable_progress() = MakeProgress(fraction, arguments.progress_text.value_or(""));
  }
  const auto response = context->Call(&v1::Holdfast::Stub::Touch, request);
  if (response.has_value()) PrintSettled(context, arguments, *response, "touched");
}

void Bury(CliContext* context, const SettleArguments& arguments) {
  v1::BuryRequest request;
  if (!AddLeases(context, arguments, &request)) return;
  if (arguments.priority.has_value()) request.set_priority(*arguments.priority);
  AddFailureReport(arguments.reason, &request);
  const auto response = context->Call(&v1::Holdfast::Stub::Bury, request);
  if (response.has_value()) PrintSettled(context, arguments, *response, "buried");
}

absl::StatusOr<v1::CompleteRequest> CompleteRequestOf(CliContext* context,
                                                      const SettleArguments& arguments) {
  v1::CompleteRequest request;
  ASSIGN_OR_RETURN(*request.mutable_lease(), ParseLease(arguments.leases.front()));
  if (arguments.fail) request.set_mode(v1::COMPLETE_MODE_FAIL);
  if (arguments.bury) request.set_mode(v1::COMPLETE_MODE_BURY);
  if (arguments.delay.has_value()) *request.mutable_delay() = ToProto(*arguments.delay);
  const FailureReason& reason = arguments.reason;
  if (arguments.fail || arguments.bury) {
    AddFailureReport(reason, &request);
  } else if ((reason.type + reason.message + reason.stack).empty()) {
    request.set_worker(WorkerOfDoneJob(arguments));
  } else {
    return absl::InvalidArgumentError("--error and its related flags need --fail or --bury");
  }
  if (arguments.result.value.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_result(), ReadResultFlags(context, arguments));
  }
  for (v1::FollowUp follow_up : arguments.follow_ups) {
    follow_up.set_join_batch(arguments.join_batch);
    *request.add_follow_ups() = std::move(follow_up);
  }
  if (!arguments.follow_ups_file.has_value()) return request;
  const std::string& path = *arguments.follow_ups_file;
  absl::StatusOr<InputFile> file = path == "-" ? InputFile::StandardInput() : InputFile::Open(path);
  if (!file.ok()) return file.status();
  const absl::StatusOr<std::vector<v1::FollowUp>> read = ReadFollowUps(&*file);
  if (!read.ok())
    return absl::InvalidArgumentError(absl::StrCat(file->name(), ": ", read.status().message()));
  request.mutable_follow_ups()->Add(read->begin(), read->end());
  return request;
}

void RunComplete(CliContext* context, const SettleArguments& arguments) {
  const absl::StatusOr<v1::CompleteRequest> request = CompleteRequestOf(context, arguments);
  if (!request.ok()) return context->Misuse(request.status());
  const auto response = context->Call(&v1::Holdfast::Stub::Complete, *request);
  if (response.has_value()) PrintSettled(context, arguments, *response, "completed");
}

void AddCompleteCommand(CLI::App* app, CliContext* context) {
  auto arguments = std::make_shared<SettleArguments>();
  CLI::App* const command =
      app->add_subcommand("complete", "Ends a lease and enqueues follow-up jobs, all or nothing");
  command
      ->add_option_function<std::string>(
          "lease", [arguments](const std::string& text) { arguments->leases = {text}; },
          "JOB_ID:TOKEN, as reserve prints it")
      ->required();
  CLI::Option* const follow_up = AddFollowUpOption(command, "--follow-up", &arguments->follow_ups,
                                                   "A job to enqueue; may be repeated")
                                     ->take_all();
  command
      ->add_flag("--join-batch", arguments->join_batch,
                 "Add each --follow-up to the batch of the completed job")
      ->needs(follow_up);
  command
      ->add_option("--follow-ups", arguments->follow_ups_file,
                   "A file with a JSON object for each follow-up; '-' reads standard input")
      ->type_name("FILE");
  CLI::Option* const fail =
      command->add_flag("--fail", arguments->fail, "Count a failure instead of deleting the job");
  command->add_flag("--bury", arguments->bury, "Bury the job instead of deleting it")
      ->excludes(fail);
  AddDuration(command, "--delay", &arguments->delay, "How long the failed job waits")->needs(fail);
  AddReasonOptions(command, &arguments->reason);
  arguments->result.AddTo(command)->excludes(fail)->excludes("--bury");
  command->callback([context, arguments] { RunComplete(context, *arguments); });
}

CLI::App* Add(CLI::App* app, CliContext* context, const char* name, const char* help,
              void (*run)(CliContext*, const SettleArguments&),
              std::shared_ptr<SettleArguments> arguments) {
  CLI::App* command = app->add_subcommand(name, help);
  // CLI11 2.4 refuses an argument that has the name of a flag, and touch has --lease.
  command->add_option("leases", arguments->leases, "JOB_ID:TOKEN, as reserve prints it")
      ->required()
      ->expected(1, 1000);
  command->callback([context, run, arguments] { run(context, *arguments); });
  return command;
}

}  // namespace

void AddSettleCommands(CLI::App* app, CliContext* context) {
  auto done = std::make_shared<SettleArguments>();
  CLI::App* command =
      Add(app, context, "delete", "Deletes leased jobs whose work is done", Delete, done);
  AddAllowLate(command, done.get())
      ->description("Also accept a lease that was released, unless the job was handed out again");
  done->result.AddTo(command);
  command->add_option("--worker", done->reason.worker, "The worker's name, for the jobs' records");

  AddCompleteCommand(app, context);

  auto release = std::make_shared<SettleArguments>();
  command = Add(app, context, "release", "Gives leased jobs back to their queue", Release, release);
  AddAllowLate(command, release.get());
  command->add_option("--priority", release->priority, "A new priority");
  AddDuration(command, "--delay", &release->delay,
              "How long the jobs wait before they are ready again. Default: 0, but the queue's "
              "backoff with --fail, or from a job's third release");
  AddDuration(command, "--hold-queue", &release->hold,
              "Hand out no jobs of their queue for this long, at most 1h");
  AddDuration(command, "--hold-group", &release->hold_group,
              "Hand out no jobs of their groups for this long, at most 1h");
  CLI::Option* const fail =
      command->add_flag("--fail", release->fail,
                        "Count a failure: the queue's retry policy decides what happens next");
  for (CLI::Option* option : AddReasonOptions(command, &release->reason)) option->needs(fail);

  auto touch = std::make_shared<SettleArguments>();
  command = Add(app, context, "touch", "Renews leases", Touch, touch);
  AddAllowLate(command, touch.get());
  AddDuration(command, "--lease", &touch->lease, "New length of the leases; default: as reserved");
  AddTextThatMayBeEmpty(command, "--progress", &touch->progress,
                        "How far the jobs are, such as 0.4 or 40%");
  AddTextThatMayBeEmpty(command, "--progress-text", &touch->progress_text,
                        "The progress in words, such as 'row 200 of 500'");

  auto bury = std::make_shared<SettleArguments>();
  command = Add(app, context, "bury", "Sets leased jobs aside until they are kicked", Bury, bury);
  command->add_option("--priority", bury->priority, "A new priority");
  AddReasonOptions(command, &bury->reason);
}

}  // namespace holdfast
