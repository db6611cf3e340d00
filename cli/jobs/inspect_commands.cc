#include <cstdio>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "cli/flags/context.h"
#include "cli/flags/filter_hint.h"
#include "cli/flags/job_key.h"
#include "cli/flags/values.h"
#include "cli/jobs/finish_command.h"
#include "cli/jobs/other_states.h"
#include "cli/jobs/send_command.h"
#include "cli/jobs/task_commands.h"
#include "cli/jobs/tree_command.h"
#include "cli/jobs/wait_command.h"
#include "cli/output/history_output.h"
#include "cli/output/job_output.h"
#include "cli/push/push_output.h"
#include "cli/push/push_requests.h"
#include "client/job_result.h"

namespace holdfast {
namespace {

struct InspectArguments {
  std::string queue;
  std::string state = "ready";
  bool has_state = false;
  std::optional<std::string> outcome;
  uint64_t job = 0;
  std::optional<v1::JobKey> key;
  uint32_t limit = 20;
  bool bodies = false;
  bool newest_first = false;
  std::vector<std::string> matches;
  bool stale = false;
  std::vector<uint64_t> jobs;
  bool cancel_reserved = false;
  bool with_finished = false;  // not for `peek`, which scripts poll until the job is gone
  std::string from;
  std::vector<std::string> steps;
};

// Empty if the call fails, for example because the job has left meanwhile.
push::v1::GetPushStatusResponse PushStatusesToShow(CliContext* context,
                                                   const InspectArguments& arguments, uint64_t id) {
  if (!arguments.with_finished || arguments.stale) return {};
  push::v1::GetPushStatusRequest request;
  request.set_job_id(id);
  return context->client()
      .Call<push::v1::GetPushStatusResponse>(PushMethodPath("GetPushStatus"), request)
      .value_or(push::v1::GetPushStatusResponse());
}

void PrintJob(CliContext* context, const v1::Job& job,
              const push::v1::GetPushStatusResponse& pushes) {
  if (context->json()) {
    nlohmann::json json = JobJson(job);
    if (!pushes.statuses().empty()) json["push_statuses"] = PushStatusesJson(pushes);
    return context->PrintJson(json);
  }
  std::printf("%s%sbody:\n", JobText(job).c_str(), PushStatusesText(*context, pushes).c_str());
  PrintBody(job.body(), stdout);
}

// Says so if the job has a record, because the server's "no such job" suggests a wrong id.
bool SayIfJobHasFinished(CliContext* context, uint64_t id) {
  v1::PeekRequest request;
  request.set_job_id(id);
  request.set_with_finished(true);
  request.set_view(v1::JOB_VIEW_BASIC);
  request.set_stale(true);  // A hint must not wait for a leader.
  const auto response = context->client().Call(&v1::Holdfast::Stub::Peek, request);
  if (!response.ok() || !response->job().has_end()) return false;
  std::fputs(absl::StrCat("holdfast: job ", id, " has already finished (",
                          JobOutcomeText(response->job().end().outcome()),
                          "). To see its record: holdfast jobs show ", id, "\n")
                 .c_str(),
             stderr);
  return true;
}

void Peek(CliContext* context, const InspectArguments& arguments) {
  v1::PeekRequest request;
  request.set_with_finished(arguments.with_finished);
  if (arguments.key.has_value()) {
    *request.mutable_key() = *arguments.key;
  } else if (arguments.job != 0) {
    request.set_job_id(arguments.job);
  } else {
    if (arguments.with_finished) return SayJobIsNotNamed(context);
    if (arguments.queue.empty()) {
      return context->Misuse(
          absl::InvalidArgumentError("peek needs a QUEUE, or --id with a job's id"));
    }
    const absl::StatusOr<v1::JobState> state = ParseState(arguments.state);
    if (!state.ok()) return context->Misuse(state.status());
    if (*state == v1::JOB_STATE_FINISHED) {
      return context->Misuse(
          absl::InvalidArgumentError("peek shows no finished jobs; see holdfast jobs list " +
                                     ShellWord(arguments.queue) + " --state finished"));
    }
    request.mutable_next()->set_queue(arguments.queue);
    request.mutable_next()->set_state(*state);
  }
  request.set_view(v1::JOB_VIEW_FULL);
  request.set_with_worker(!arguments.stale);
  request.set_stale(arguments.stale);
  const auto response = context->client().Call(&v1::Holdfast::Stub::Peek, request);
  if (response.ok() && response->has_job()) {
    const v1::Job& job = response->job();
    return PrintJob(context, job, PushStatusesToShow(context, arguments, job.id()));
  }
  if (arguments.key.has_value()) {
    return FailWithKey(context, *arguments.key,
                       response.ok() ? absl::NotFoundError("") : response.status());
  }
  if (response.ok() || absl::IsNotFound(response.status())) {
    if (arguments.job != 0 && !arguments.with_finished &&
        SayIfJobHasFinished(context, arguments.job)) {
      return context->SetExit(kExitNothing);
    }
    if (arguments.job != 0 && !arguments.stale && SayIfJobIsInTransit(context, arguments.job)) {
      return;
    }
    if (arguments.job != 0) return SayJobIsUnknown(context, arguments.job);
    context->SetExit(kExitNothing);
    if (DetailsOf(response.status()).reason == "QUEUE_NOT_FOUND") {
      return context->Fail(response.status());
    }
    std::fprintf(stderr, "holdfast: queue '%s' has no %s job\n", Printable(arguments.queue).c_str(),
                 arguments.state.c_str());
    return;
  }
  context->Fail(response.status());
}

std::string LastFailureText(const v1::Job& job) {
  if (job.failure_records().empty()) return "";
  return "  last failure: " + FailureSummary(*job.failure_records().rbegin());
}

std::string JobRemarks(const v1::Job& job) {
  std::string text = job.group().empty() ? "" : "  group " + ShellWord(job.group());
  if (!job.batch().empty()) text += "  batch " + ShellWord(job.batch());
  if (job.parent_id() != 0) absl::StrAppend(&text, "  parent ", job.parent_id());
  if (!job.step().empty()) text += "  step " + ShellWord(job.step());
  if (job.has_suspend_time()) text += "  suspended since " + TimeText(job.suspend_time());
  if (job.open_children() > 0) absl::StrAppend(&text, "  open children ", job.open_children());
  if (job.has_pending_until()) text += "  pending until " + TimeText(job.pending_until());
  if (job.set_aside()) text += "  set aside for a newer worker";
  if (job.cancel_requested()) text += "  cancel requested";
  if (job.has_origin()) text += "  from " + ShellWord(job.origin().queue());
  if (job.has_progress()) text += "  progress " + ShellWord(JobProgressText(job.progress()));
  return text;
}

void PrintJobLine(const v1::Job& job) {
  if (job.has_end()) {
    std::puts((FinishedJobLine(job) + JobRemarks(job) + LastFailureText(job)).c_str());
    return;
  }
  const bool buried = job.state() == v1::JOB_STATE_BURIED;
  std::printf("%-12llu priority %-10u %8u bytes  attempts %u  created %s%s%s%s%s\n",
              static_cast<unsigned long long>(job.id()), job.priority(), job.payload_bytes(),
              job.attempts(), TimeText(job.create_time()).c_str(), JobRemarks(job).c_str(),
              buried ? "  buried: " : "", buried ? ReasonText(job.buried_reason()).c_str() : "",
              LastFailureText(job).c_str());
}

// Has the queue, the state and the filter.
absl::StatusOr<v1::ListJobsRequest> JobSelectionOf(const InspectArguments& arguments) {
  v1::ListJobsRequest request;
  request.set_queue(arguments.queue);
  ASSIGN_OR_RETURN(const v1::JobState state, ParseSelectedState(arguments.state));
  request.set_state(state);
  if (!arguments.matches.empty()) {
    ASSIGN_OR_RETURN(*request.mutable_filter(), ParseMatches(arguments.matches));
  }
  if (MeansSuspended(arguments.state)) request.mutable_filter()->set_suspended(true);
  if (!arguments.outcome.has_value()) return request;
  if (arguments.has_state && state != v1::JOB_STATE_FINISHED) {
    return absl::InvalidArgumentError("--outcome works only with --state finished");
  }
  ASSIGN_OR_RETURN(const v1::JobOutcome outcome, ParseJobOutcome(*arguments.outcome));
  request.set_state(v1::JOB_STATE_FINISHED);
  request.mutable_filter()->set_outcome(outcome);
  return request;
}

// Call it when no finished job was found.
void HintIfHistoryIsOff(CliContext* context, const std::string& name) {
  const absl::StatusOr<v1::Queue> queue = context->client().GetQueue(name);
  if (!queue.ok() || FromProto(queue->keep_finished()) > absl::ZeroDuration()) return;
  std::fprintf(stderr, "holdfast: history is off. To turn it on: %s %s --keep-finished 7d\n",
               context->Pastable("holdfast queue set").c_str(), ShellWord(name).c_str());
}

bool HasDefaultState(const InspectArguments& arguments) {
  return !arguments.has_state && !arguments.outcome.has_value();
}

void RunJobsCount(CliContext* context, const InspectArguments& arguments) {
  const absl::StatusOr<v1::ListJobsRequest> jobs = JobSelectionOf(arguments);
  if (!jobs.ok()) return context->Misuse(jobs.status());
  HintAtGroupFilter(jobs->filter());
  v1::JobFilter filter = jobs->filter();
  const std::optional<uint64_t> count =
      CountMatchingJobs(context, arguments.queue, jobs->state(), &filter);
  if (!count.has_value()) return;
  if (context->json()) context->PrintJson({{"matching_jobs", *count}});
  context->Say(absl::StrCat(*count));
  if (HasDefaultState(arguments)) SayIfOtherStatesMatch(context, *jobs);
}

void ListJobs(CliContext* context, const InspectArguments& arguments) {
  const absl::StatusOr<v1::ListJobsRequest> selection = JobSelectionOf(arguments);
  if (!selection.ok()) return context->Misuse(selection.status());
  HintAtGroupFilter(selection->filter());
  v1::ListJobsRequest request = *selection;
  request.set_newest_first(arguments.newest_first);
  request.set_with_worker(context->json() && !arguments.stale);
  request.set_view(arguments.bodies ? v1::JOB_VIEW_FULL : v1::JOB_VIEW_BASIC);
  request.set_stale(arguments.stale);
  nlohmann::json jobs = nlohmann::json::array();
  uint32_t left = arguments.limit;
  while (left > 0) {
    request.set_page_size(std::min(left, 1000u));
    const auto response = context->Call(&v1::Holdfast::Stub::ListJobs, request);
    if (!response.has_value()) return;
    for (const v1::Job& job : response->jobs()) {
      if (context->json()) {
        jobs.push_back(JobJson(job));
        if (!arguments.bodies) jobs.back().erase("body");
      } else {
        PrintJobLine(job);
        if (arguments.bodies) PrintBody(job.body(), stdout);
      }
    }
    left -= std::min(left, static_cast<uint32_t>(response->jobs_size()));
    if (response->next_page_token().empty()) break;
    request.set_page_token(response->next_page_token());
  }
  if (context->json()) context->PrintJson(jobs);
  if (HasDefaultState(arguments)) SayIfOtherStatesMatch(context, request);
  if (context->json()) return;
  if (left == arguments.limit && request.filter().outcome() == v1::JOB_OUTCOME_FAILED) {
    std::fputs("holdfast: only children end as failed. Other failed jobs have the --state buried\n",
               stderr);
  }
  if (left == arguments.limit && request.state() == v1::JOB_STATE_FINISHED && !arguments.stale) {
    HintIfHistoryIsOff(context, arguments.queue);
  }
}

void PrintChangedJob(const CliContext& context, const std::string& name,
                     const v1::JobResult& result, const char* done, nlohmann::json* json) {
  if (!context.json()) {
    std::printf("%s %s\n", name.c_str(),
                result.lease_continues() ? "cancelled, but it ends only with its lease" : done);
  }
  (*json)["result"] = done;
  if (result.lease_continues()) (*json)["lease_continues"] = true;
}

template <class Response>
void PrintJobResults(CliContext* context, const InspectArguments& arguments,
                     const Response& response, const char* done) {
  nlohmann::json results = nlohmann::json::array();
  int hints_left = 10;  // Each takes up to two calls.
  for (int i = 0; i < response.results_size(); ++i) {
    const uint64_t id = arguments.jobs[static_cast<size_t>(i)];
    if (response.results(i).has_error()) {
      google::rpc::Status error = response.results(i).error();
      const bool hints = absl::IsNotFound(FromRpcStatus(error)) && hints_left-- > 0;
      const std::string transit = hints ? TransitNoteOfJob(context, id) : "";
      if (!transit.empty()) error.set_message(transit);
      context->FailItem(absl::StrCat("job ", id), error);
      if (hints && transit.empty()) SayIfJobHasFinished(context, id);
      results.push_back({{"id", id}, {"error", error.message()}});
    } else {
      results.push_back({{"id", id}});
      PrintChangedJob(*context, absl::StrCat(id), response.results(i), done, &results.back());
    }
  }
  if (context->json()) context->PrintJson(results);
}

// The client adds a request id, so a retry cannot delete a later job that has the same key.
void DeleteJobWithKey(CliContext* context, const v1::DeleteJobsRequest& request, const char* done) {
  const auto response = context->client().Call(&v1::Holdfast::Stub::DeleteJobs, request);
  if (!response.ok()) return FailWithKey(context, request.key(), response.status());
  nlohmann::json results = nlohmann::json::array();
  for (const v1::JobResult& result : response->results()) {
    const v1::JobKey& key = request.key();
    if (key.parent_id() == 0) {
      results.push_back({{"dedup_key", key.dedup_key()}});
    } else {
      results.push_back({{"parent_id", key.parent_id()}, {"step", key.step()}});
    }
    // The response to a retry has no id.
    if (result.job_id() != 0) results.back()["id"] = result.job_id();
    const std::string name = result.job_id() != 0 ? absl::StrCat(result.job_id())
                                                  : ShellWord(key.dedup_key() + key.step());
    if (!result.has_error()) {
      PrintChangedJob(*context, name, result, done, &results.back());
      continue;
    }
    google::rpc::Status error = result.error();
    if (absl::IsNotFound(FromRpcStatus(error))) error.set_message(UnknownKeyText(request.key()));
    context->FailItem("job " + name, error);
    results.back()["error"] = error.message();
  }
  if (context->json()) context->PrintJson(results);
}

void DeleteNamedJobs(CliContext* context, const InspectArguments& arguments,
                     v1::DeleteJobsRequest request, const char* done) {
  if (arguments.key.has_value()) {
    *request.mutable_key() = *arguments.key;
    return DeleteJobWithKey(context, request, done);
  }
  if (arguments.jobs.empty()) return SayJobIsNotNamed(context);
  request.mutable_job_ids()->Add(arguments.jobs.begin(), arguments.jobs.end());
  const auto response = context->Call(&v1::Holdfast::Stub::DeleteJobs, request);
  if (response.has_value()) PrintJobResults(context, arguments, *response, done);
}

void RunJobsCancel(CliContext* context, const InspectArguments& arguments) {
  v1::DeleteJobsRequest request;
  request.set_cancel_reserved(true);
  *request.mutable_keep_finished() = ToProto(kShortKeepFinished);
  DeleteNamedJobs(context, arguments, request, "cancelled");
}

void RunJobsRerun(CliContext* context, const InspectArguments& arguments) {
  nlohmann::json results = nlohmann::json::array();
  for (const uint64_t id : arguments.jobs) {
    const absl::StatusOr<uint64_t> copy = context->client().RerunJob(id);
    if (copy.ok()) {
      if (!context->json()) std::puts(absl::StrCat(*copy).c_str());
      results.push_back({{"id", id}, {"job_id", *copy}});
      continue;
    }
    results.push_back({{"id", id}, {"error", std::string(copy.status().message())}});
    absl::Status named(copy.status().code(),
                       absl::StrCat("job ", id, ": ", copy.status().message()));
    copy.status().ForEachPayload(
        [&named](auto type, const auto& payload) { named.SetPayload(type, payload); });
    // Unless the node has refused this one job, the others would fare no better.
    const bool is_general = DetailsOf(named).reason.empty() || absl::IsUnavailable(named);
    context->Fail(is_general ? copy.status() : named);
    if (is_general) break;
  }
  if (context->json()) context->PrintJson(results);
}

void KickJobs(CliContext* context, const InspectArguments& arguments) {
  if (!arguments.steps.empty() && arguments.jobs.size() > 1) {
    return context->Misuse(absl::InvalidArgumentError("--step works with only one job"));
  }
  v1::KickJobsRequest request;
  for (const std::string& step : arguments.steps) request.add_steps(step);
  request.mutable_job_ids()->Add(arguments.jobs.begin(), arguments.jobs.end());
  const auto response = context->Call(&v1::Holdfast::Stub::KickJobs, request);
  if (response.has_value()) PrintJobResults(context, arguments, *response, "kicked");
}

void AddJobSelectionFlags(CLI::App* command, InspectArguments* arguments) {
  command->add_option("queue", arguments->queue, "Queue")->required();
  command
      ->add_option("--state", arguments->state,
                   "ready, delayed, suspended, reserved, buried or finished")
      ->capture_default_str()
      ->each([arguments](const std::string&) { arguments->has_state = true; });
  command->add_option_function<std::string>(
      "--outcome", [arguments](const std::string& text) { arguments->outcome = text; },
      "Only finished jobs with this outcome: done, cancelled, expired, dead_letter, moved, "
      "replaced, or failed for a child");
  AddMatchOption(command, &arguments->matches);
}

void AddJobHistoryCommands(CLI::App* jobs, CliContext* context) {
  const auto arguments = std::make_shared<InspectArguments>();
  const auto add = [&](const char* name, const char* help, auto* run) {
    return jobs->add_subcommand(name, help)->callback([context, run, arguments] {
      run(context, *arguments);
    });
  };
  AddJobSelectionFlags(add("count", "Counts a queue's jobs in one state", RunJobsCount),
                       arguments.get());
  arguments->with_finished = true;
  CLI::App* const show = add("show", "Shows a job, or the record of a finished job", Peek);
  show->add_option("id", arguments->job, "The job's id")
      ->check(CLI::Range(uint64_t{1}, UINT64_MAX));
  AddJobKeyFlags(show, &arguments->key)->excludes("id");
  AddStale(show, &arguments->stale);
  AddJobsTreeCommand(jobs, context);
  AddJobsWaitCommand(jobs, context);
  AddJobsFinishCommand(jobs, context);
  AddJobsSendCommand(jobs, context);
  CLI::App* const cancel =
      add("cancel", "Removes jobs, even from workers, and keeps their records", RunJobsCancel);
  cancel->add_option("id", arguments->jobs, "Ids")->expected(1, 1000);
  AddJobKeyFlags(cancel, &arguments->key)->excludes("id");
  add("rerun", "Runs finished jobs again, and prints the ids of the copies", RunJobsRerun)
      ->add_option("id", arguments->jobs, "Ids")
      ->required()
      ->expected(1, 1000);
}

// Ignoring a flag such as --dry-run or --state would delete a job that the user meant to spare.
absl::Status CheckFlagsBesideKey(const CLI::App& command) {
  for (const CLI::Option* const given : command.parse_order()) {
    if (given->empty()) continue;  // The argument was the queue.
    const std::string flag = given->get_name();
    if (flag != "--queue" && flag != "--dedup-key" && flag != "--parent" && flag != "--step" &&
        flag != "--cancel-reserved" && flag != "--yes") {
      const char* const key = command.count("--step") > 0 ? "--step" : "--dedup-key";
      return absl::InvalidArgumentError(absl::StrCat(key, " names one job, so it excludes ", flag));
    }
  }
  return absl::OkStatus();
}

void AddJobsDeleteCommand(CLI::App* jobs, CliContext* context) {
  const auto arguments = std::make_shared<InspectArguments>();
  CLI::App* const command =
      jobs->add_subcommand("delete", "Deletes jobs by id or key, or all that match in a queue");
  const auto delete_in_bulk = AddBulkOptions(command, context, BulkAction::kDelete);
  command->add_option("job", arguments->jobs, "Ids")->expected(1, 1000)->excludes("--queue");
  AddJobKeyFlags(command, &arguments->key);
  command->add_flag("--cancel-reserved", arguments->cancel_reserved,
                    "With ids or a key: also delete jobs that a worker has, and end their leases");
  command->callback([context, command, arguments, delete_in_bulk] {
    if (arguments->key.has_value()) {
      const absl::Status status = CheckFlagsBesideKey(*command);
      if (!status.ok()) return context->Misuse(status);
    } else if (arguments->jobs.empty()) {
      if (!arguments->cancel_reserved) return delete_in_bulk();
      return context->Misuse(
          absl::InvalidArgumentError("--cancel-reserved needs ids, or --dedup-key"));
    }
    v1::DeleteJobsRequest request;
    request.set_cancel_reserved(arguments->cancel_reserved);
    DeleteNamedJobs(context, *arguments, request, "deleted");
  });
}

}  // namespace

void AddInspectCommands(CLI::App* app, CliContext* context) {
  auto peek = std::make_shared<InspectArguments>();
  CLI::App* command = app->add_subcommand("peek", "Shows a job without leasing it");
  command->add_option("queue,--queue", peek->queue, "Queue");
  command->add_option("--state", peek->state, "ready, delayed, reserved or buried")
      ->capture_default_str();
  command->add_option("--id", peek->job, "A job's id, instead of a queue");
  AddJobKeyFlags(command, &peek->key)->excludes("--id");
  AddStale(command, &peek->stale);
  command->callback([context, peek] { Peek(context, *peek); });

  CLI::App* jobs =
      app->add_subcommand("jobs", "Lists, awaits, cancels, retries, moves or deletes jobs");
  jobs->require_subcommand(1);
  auto list = std::make_shared<InspectArguments>();
  command = jobs->add_subcommand("list", "Lists a queue's jobs in one state, in order");
  AddJobSelectionFlags(command, list.get());
  command->add_option("--limit", list->limit, "Maximum number of jobs")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1'000'000'000u));
  command->add_flag("--bodies", list->bodies, "Show the bodies, too");
  command->add_flag("--newest-first", list->newest_first, "Reverse the order");
  AddStale(command, &list->stale);
  command->callback([context, list] { ListJobs(context, *list); });
  AddJobHistoryCommands(jobs, context);
  AddJobsDeleteCommand(jobs, context);

  command = jobs->add_subcommand("retry", "Makes all matching jobs of a queue ready");
  command->callback(AddBulkOptions(command, context, BulkAction::kRetry));
  command = jobs->add_subcommand("move", "Moves all matching jobs to another queue");
  command->callback(AddBulkOptions(command, context, BulkAction::kMove));

  auto kick = std::make_shared<InspectArguments>();
  command = jobs->add_subcommand("kick", "Makes buried or delayed jobs ready, by id");
  command->add_option("id", kick->jobs, "Ids")->required()->expected(1, 1000);
  command
      ->add_option("--step", kick->steps,
                   "Run this failed step or call again, although the handler has acted on its "
                   "failure. CALL/STEP names a step of a child. May be repeated")
      ->allow_extra_args(false)
      ->check(CheckNameArgument);
  command->callback([context, kick] { KickJobs(context, *kick); });
}

}  // namespace holdfast
