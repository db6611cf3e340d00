#include "cli/jobs/task_commands.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/filter_hint.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/queue_forms.h"
#include "cli/jobs/other_states.h"
#include "cli/output/missing_shards.h"
#include "cli/output/progress.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {
namespace {

struct BulkArguments {
  BulkAction action = BulkAction::kRetry;
  std::string queue;
  std::string state;  // empty: the default
  std::string target;
  bool to_origin = false;
  bool as_new = false;
  bool exclusive = false;
  bool strict = false;
  std::vector<std::string> matches;
  std::vector<uint64_t> jobs;
  std::string bound;
  uint32_t rate = 0;
  bool yes = false;
  bool dry_run = false;
  bool no_wait = false;
};

std::string TaskActionWord(const manage::v1::TaskSpec& spec) {
  return EnumWord(manage::v1::TaskAction_Name(spec.action()), "TASK_ACTION_");
}

std::string TaskStateWord(const manage::v1::Task& task) {
  return EnumWord(manage::v1::TaskState_Name(task.state()), "TASK_STATE_");
}

// "buried jobs of mail to mail.old".
std::string TaskObjectText(const manage::v1::TaskSpec& spec) {
  const std::string& group = spec.filter().group();
  const std::string& batch = spec.filter().batch();
  const std::string state = spec.filter().suspended() ? "suspended" : StateText(spec.state());
  return Printable(absl::StrCat(state, " jobs of ", spec.queue(),
                                group.empty() ? "" : " in group " + ShellWord(group),
                                batch.empty() ? "" : " in batch " + ShellWord(batch),
                                spec.target_queue().empty() ? "" : " to ", spec.target_queue(),
                                spec.to_origin() ? " to their origins" : ""));
}

nlohmann::json TaskJson(const manage::v1::Task& task) {
  const manage::v1::TaskSpec& spec = task.spec();
  nlohmann::json out = {{"id", task.id()},
                        {"spec",
                         {{"action", TaskActionWord(spec)},
                          {"queue", spec.queue()},
                          {"state", StateText(spec.state())},
                          {"target_queue", spec.target_queue()},
                          {"jobs_per_second", spec.jobs_per_second()}}},
                        {"state", TaskStateWord(task)},
                        {"creator", task.creator()},
                        {"create_time", TimeText(task.create_time())},
                        {"end_time", TimeText(task.end_time())},
                        {"total_jobs", task.total_jobs()},
                        {"scanned_jobs", task.scanned_jobs()},
                        {"changed_jobs", task.changed_jobs()},
                        {"skipped_jobs", task.skipped_jobs()},
                        {"error", task.error()}};
  if (spec.to_origin()) out["spec"]["to_origin"] = true;
  if (spec.as_new()) out["spec"]["as_new"] = true;
  if (spec.exclusive()) out["spec"]["exclusive"] = true;
  if (spec.strict()) out["spec"]["strict"] = true;
  if (!task.error_reason().empty()) out["error_reason"] = task.error_reason();
  if (!task.warning().empty()) out["warning"] = task.warning();
  if (!spec.filter().group().empty()) out["spec"]["filter"]["group"] = spec.filter().group();
  if (!spec.filter().batch().empty()) out["spec"]["filter"]["batch"] = spec.filter().batch();
  if (spec.filter().suspended()) out["spec"]["filter"]["suspended"] = true;
  return out;
}

// Prints the task's warning, unless that is `shown`.
void WarnOfTask(const manage::v1::Task& task, const std::string& shown = "") {
  if (task.warning().empty() || task.warning() == shown) return;
  std::fprintf(stderr, "holdfast: warning: %s\n", Printable(task.warning()).c_str());
}

void PrintTask(CliContext* context, const manage::v1::Task& task, const std::string& shown = "") {
  WarnOfTask(task, shown);
  if (context->json()) return context->PrintJson(TaskJson(task));
  const std::string text = absl::StrCat(
      "task ", task.id(), " (", TaskActionWord(task.spec()), " ", TaskObjectText(task.spec()), ") ",
      TaskStateWord(task), ": ", task.changed_jobs(), " changed, ", task.skipped_jobs(),
      " skipped, ", task.scanned_jobs(), " examined", task.error().empty() ? "" : ": ",
      task.error());
  std::printf("%s\n", Printable(text).c_str());
}

std::optional<manage::v1::Task> FetchTask(CliContext* context, const std::string& id) {
  manage::v1::GetTaskRequest request;
  request.set_id(id);
  return CallManage<manage::v1::Task>(context, "GetTask", request);
}

void ShowTask(CliContext* context, const std::string& id) {
  if (const auto task = FetchTask(context, id)) PrintTask(context, *task);
}

// True if the task is done, but has changed no job.
bool AwaitTask(CliContext* context, const std::string& id) {
  std::optional<manage::v1::Task> task = FetchTask(context, id);
  if (!task.has_value()) return false;
  WarnOfTask(*task);
  const std::string warning = task->warning();
  Progress progress("jobs examined", task->total_jobs());
  std::string error;
  for (; task.has_value() && !task->has_end_time(); task = FetchTask(context, id)) {
    progress.Show(std::min(task->scanned_jobs(), task->total_jobs()));
    if (!task->error().empty() && task->error() != error) {
      error = task->error();
      std::fprintf(stderr, "holdfast: the task is waiting: %s\n", Printable(error).c_str());
    }
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(200));
  }
  progress.End();
  if (!task.has_value()) return false;
  PrintTask(context, *task, warning);
  if (task->state() != manage::v1::TASK_STATE_DONE) context->SetExit(kExitRefused);
  return task->state() == manage::v1::TASK_STATE_DONE && task->changed_jobs() == 0;
}

void CancelTask(CliContext* context, const std::string& id) {
  manage::v1::CancelTaskRequest request;
  request.set_id(id);
  const auto task = CallManage<manage::v1::Task>(context, "CancelTask", request);
  if (task.has_value()) PrintTask(context, *task);
}

void ListTasks(CliContext* context) {
  manage::v1::ListTasksRequest request;
  request.set_allow_partial(true);
  const auto response = CallManage<manage::v1::ListTasksResponse>(context, "ListTasks", request);
  if (!response.has_value()) return;
  MissingShards missing(context);
  missing.AddFrom(*response);
  if (response->tasks().empty()) ExplainEmptyList(context);
  nlohmann::json tasks = nlohmann::json::array();
  std::vector<TableRow> rows = {{"TASK", "STATE", "CHANGED", "STARTED", "BY", "ACTION"}};
  for (const manage::v1::Task& task : response->tasks()) {
    tasks.push_back(TaskJson(task));
    rows.push_back({Printable(task.id()), TaskStateWord(task), absl::StrCat(task.changed_jobs()),
                    TimeText(task.create_time()), Printable(task.creator()),
                    TaskActionWord(task.spec()) + " " + TaskObjectText(task.spec())});
  }
  if (context->json()) return context->PrintJson(tasks);
  std::printf("%s", TableText(rows).c_str());
}

absl::StatusOr<manage::v1::TaskSpec> TaskSpecOf(const BulkArguments& arguments) {
  if (arguments.queue.empty()) {
    return absl::InvalidArgumentError(arguments.action == BulkAction::kDelete
                                          ? "jobs delete needs ids, or --queue QUEUE"
                                          : "--queue QUEUE is required");
  }
  if (arguments.action == BulkAction::kMove && arguments.target.empty() && !arguments.to_origin)
    return absl::InvalidArgumentError("jobs move needs --to QUEUE or --to-origin");
  manage::v1::TaskSpec spec;
  spec.set_action(arguments.action == BulkAction::kRetry  ? manage::v1::TASK_ACTION_RETRY
                  : arguments.action == BulkAction::kMove ? manage::v1::TASK_ACTION_MOVE
                                                          : manage::v1::TASK_ACTION_DELETE);
  spec.set_queue(arguments.queue);
  const char* const usual = arguments.to_origin ? "ready" : "buried";  // Dead letters arrive ready.
  ASSIGN_OR_RETURN(const v1::JobState state,
                   ParseSelectedState(arguments.state.empty() ? usual : arguments.state));
  spec.set_state(state);
  ASSIGN_OR_RETURN(*spec.mutable_filter(), ParseMatches(arguments.matches));
  spec.mutable_filter()->set_suspended(MeansSuspended(arguments.state));
  spec.mutable_filter()->set_bound(arguments.bound);
  spec.mutable_job_ids()->Add(arguments.jobs.begin(), arguments.jobs.end());
  spec.set_target_queue(arguments.target);
  spec.set_to_origin(arguments.to_origin);
  spec.set_as_new(arguments.as_new);
  spec.set_exclusive(arguments.exclusive);
  spec.set_strict(arguments.strict);
  spec.set_jobs_per_second(arguments.rate);
  return spec;
}

// What a delete does to the delayed jobs that wait for more than a time.
std::string WaitingJobsNote(const manage::v1::TaskSpec& spec, uint64_t jobs) {
  const bool deletes_delayed =
      spec.action() == manage::v1::TASK_ACTION_DELETE && spec.state() == v1::JOB_STATE_DELAYED;
  if (!deletes_delayed) return "";
  if (spec.filter().suspended()) return SuspendedJobsNote(jobs);
  return spec.job_ids().empty() ? ", except suspended and pending ones" : "";
}

// True if the task should start.
bool ConfirmTask(CliContext* context, const BulkArguments& arguments, manage::v1::TaskSpec* spec) {
  const bool asks = !arguments.yes && arguments.jobs.empty() && isatty(STDIN_FILENO) != 0;
  if (!asks && !arguments.dry_run) return true;
  // The bound keeps the task from changing a job that was not counted.
  const std::optional<uint64_t> jobs = CountMatchingJobs(context, spec->queue(), spec->state(),
                                                         spec->mutable_filter(), spec->action());
  if (!jobs.has_value()) return false;
  const std::string text =
      absl::StrCat(TaskActionWord(*spec), spec->to_origin() ? " up to " : " ", *jobs, " ",
                   TaskObjectText(*spec), WaitingJobsNote(*spec, *jobs));
  if (arguments.dry_run) {
    const std::string& bound = spec->filter().bound();
    if (context->json()) {
      context->PrintJson({{"matching_jobs", *jobs}, {"bound", bound}});
    } else {
      std::printf("would %s (--bound %s)\n", text.c_str(), Printable(bound).c_str());
    }
    return false;
  }
  if (arguments.action == BulkAction::kMove && spec->state() == v1::JOB_STATE_BURIED) {
    return AskToConfirm(context, text + ", and make them ready to run");
  }
  return AskToConfirm(context, text);
}

void RunBulkAction(CliContext* context, const BulkArguments& arguments) {
  absl::StatusOr<manage::v1::TaskSpec> spec = TaskSpecOf(arguments);
  if (!spec.ok()) return context->Misuse(spec.status());
  HintAtGroupFilter(spec->filter());
  if (!ConfirmTask(context, arguments, &*spec)) return;
  manage::v1::StartTaskRequest request;
  *request.mutable_spec() = *std::move(spec);
  const auto task = CallManage<manage::v1::Task>(context, "StartTask", request);
  if (!task.has_value()) return;
  if (arguments.no_wait) return PrintTask(context, *task);
  std::fprintf(stderr, "holdfast: the task runs on the server. To stop it: %s %s\n",
               context->Pastable("holdfast task cancel").c_str(), Printable(task->id()).c_str());
  if (!AwaitTask(context, task->id()) || !arguments.state.empty() || !arguments.jobs.empty())
    return;
  v1::ListJobsRequest selection;
  selection.set_queue(request.spec().queue());
  selection.set_state(request.spec().state());
  *selection.mutable_filter() = request.spec().filter();
  selection.mutable_filter()->clear_bound();  // It belongs to one state.
  SayIfOtherStatesMatch(context, selection);
}

}  // namespace

std::optional<uint64_t> CountMatchingJobs(CliContext* context, const std::string& queue,
                                          v1::JobState state, v1::JobFilter* filter,
                                          manage::v1::TaskAction action) {
  manage::v1::CountJobsRequest request;
  request.set_action(action);
  request.set_queue(queue);
  request.set_state(state);
  uint64_t jobs = 0;
  do {
    *request.mutable_filter() = *filter;
    const auto page = CallManage<manage::v1::CountJobsResponse>(context, "CountJobs", request);
    if (!page.has_value()) return std::nullopt;
    jobs += page->matching_jobs();
    filter->set_bound(page->bound());
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
  return jobs;
}

void AddMatchOption(CLI::App* command, std::vector<std::string>* matches) {
  command
      ->add_option("--match", *matches,
                   "Only jobs with error=TEXT, body=TEXT, prefix=TEXT, attribute.NAME=VALUE, "
                   "failures=N, job-group=NAME, batch=NAME, follows=SELECTOR, or group=ID for a "
                   "failure group; may be repeated")
      ->allow_extra_args(false);
  // CLI11 stores options in the order of their definition, so --match cannot overwrite these.
  const auto add = [command, matches](const char* flag, const char* key, const char* help) {
    command
        ->add_option_function<std::string>(
            flag, [matches, key](const std::string& name) { matches->push_back(key + name); }, help)
        ->check([](const std::string& text) {
          return std::string(text.empty() ? "must not be empty" : "");
        });
  };
  add("--group", "job-group=", "Only jobs that were enqueued with this --group");
  add("--batch", "batch=", "Only jobs of this batch");
}

std::function<void()> AddBulkOptions(CLI::App* command, CliContext* context, BulkAction action) {
  auto arguments = std::make_shared<BulkArguments>();
  arguments->action = action;
  if (action != BulkAction::kDelete) AddQueueWord(command);
  CLI::Option* const queue = command->add_option("--queue", arguments->queue, "Queue");
  if (action == BulkAction::kMove) {
    command->add_option("--to", arguments->target, "The target queue");
    command
        ->add_flag("--to-origin", arguments->to_origin,
                   "Send dead letters back to the queues that they came from, and skip other jobs")
        ->excludes("--to");
    command->add_flag("--as-new", arguments->as_new,
                      "Give the jobs the target's ttl, and drop their origin");
    command->add_flag("--exclusive", arguments->exclusive,
                      "Refuse to start while another move out of the queue runs");
    command->add_flag("--strict", arguments->strict,
                      "Create no queue, and fail if a job cannot be moved");
  }
  command
      ->add_option("--state", arguments->state,
                   action == BulkAction::kRetry ? "buried, delayed or suspended"
                   : action == BulkAction::kMove
                       ? "buried, delayed or ready; with --to-origin, the default is ready"
                       : "buried, delayed, suspended or ready")
      ->default_str("buried");
  AddMatchOption(command, &arguments->matches);
  command->add_option("--id", arguments->jobs, "Only this job; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--bound", arguments->bound,
                      "Only jobs that the --dry-run with this bound counted");
  command->add_option("--rate", arguments->rate, "Maximum jobs per second; default 5000")
      ->check(CLI::Range(1u, 100'000u));
  command->add_flag("--dry-run", arguments->dry_run, "Only count the jobs")->excludes("--id");
  command->add_flag("--yes", arguments->yes, "Do not ask for confirmation on a terminal");
  command->add_flag("--no-wait", arguments->no_wait, "Return as soon as the task has started");
  // `jobs delete ID --dry-run` must not delete the job, and an unset variable must not select all.
  for (const char* const flag :
       {"--state", "--match", "--group", "--batch", "--id", "--bound", "--rate", "--dry-run"}) {
    command->get_option(flag)->needs(queue)->check([](const std::string& text) {
      return std::string(text.empty() ? "must not be empty" : "");
    });
  }
  return [context, arguments] { RunBulkAction(context, *arguments); };
}

void AddTaskCommands(CLI::App* app, CliContext* context) {
  CLI::App* const task = app->add_subcommand("task", "Lists, follows or cancels bulk tasks");
  task->require_subcommand(1);
  task->add_subcommand("list", "Lists the latest tasks")->callback([context] {
    ListTasks(context);
  });
  const auto add = [task, context](const char* name, const char* help, auto* run) {
    auto id = std::make_shared<std::string>();
    CLI::App* const command = task->add_subcommand(name, help);
    command->add_option("id", *id, "The task's id")->required();
    command->callback([context, run, id] { run(context, *id); });
  };
  add("show", "Shows a task's progress", ShowTask);
  add("wait", "Waits for a task to end", AwaitTask);
  add("cancel", "Stops a task without undoing it", CancelTask);
}

}  // namespace holdfast
