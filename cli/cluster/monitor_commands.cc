// `holdfast problems`, `holdfast workers` and `holdfast failures`.

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "cli/cluster/cluster_output.h"
#include "cli/cluster/status_command.h"
#include "cli/flags/context.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/queue_forms.h"
#include "cli/jobs/task_commands.h"
#include "cli/output/job_output.h"
#include "cli/output/missing_shards.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {
namespace {

struct MonitorArguments {
  std::string queue;
  std::string search;
  uint32_t scan_limit = 10'000;
};

void PrintMonitorList(CliContext* context, const nlohmann::json& list,
                      const std::vector<TableRow>& rows, const char* if_empty) {
  if (context->json()) return context->PrintJson(list);
  std::printf("%s", list.empty() ? if_empty : TableText(rows).c_str());
}

void NoteOmission(const std::string& text) { std::fprintf(stderr, "holdfast: %s\n", text.c_str()); }

std::string CellOrDash(const std::string& text) { return text.empty() ? "-" : Printable(text); }

void ShowProblems(CliContext* context, const MonitorArguments& arguments) {
  manage::v1::GetOverviewRequest request;
  request.set_queue(arguments.queue);
  const auto overview = CallManage<manage::v1::Overview>(context, "GetOverview", request);
  if (!overview.has_value()) return;
  nlohmann::json list = nlohmann::json::array();
  std::vector<TableRow> rows = {{"SEVERITY", "SINCE", "PROBLEM"}};
  for (const manage::v1::Problem& problem : overview->problems()) {
    list.push_back(ProblemJson(problem));
    rows.push_back({ProblemSeverityWord(problem), TimeText(problem.since()),
                    context->Pastable(Printable(problem.message()))});
  }
  PrintMonitorList(context, list, rows, "no problems\n");
  if (overview->queues() == 0) {
    arguments.queue.empty() ? ExplainEmptyList(context) : SayIfQueueIsMissing(context);
  }
  if (overview->total_problems() > list.size()) {
    NoteOmission(absl::StrCat("these are the worst of ", overview->total_problems(), " problems"));
  }
}

// What the table shows in place of `state`.
std::string WorkerCondition(const manage::v1::Worker& worker, const std::string& state) {
  if (worker.has_stuck_time()) return "stuck";
  if (worker.has_silent_time()) return "silent";
  if (worker.lacks_call()) return "no call";
  return worker.stopping() ? "stopping" : state;
}

void ShowWorkers(CliContext* context, const MonitorArguments& arguments) {
  manage::v1::ListWorkersRequest request;
  request.set_queue(arguments.queue);
  request.set_search(arguments.search);
  request.set_limit(1000);
  const auto response =
      CallManage<manage::v1::ListWorkersResponse>(context, "ListWorkers", request);
  if (!response.has_value()) return;
  nlohmann::json list = nlohmann::json::array();
  std::vector<TableRow> rows = {{"WORKER", "VERSION", "ADDRESS", "NODE", "STATE", "JOBS",
                                 "ABANDONED", "LAST HEARD", "QUEUES"}};
  for (const manage::v1::Worker& worker : response->workers()) {
    const std::string state =
        EnumWord(manage::v1::WorkerState_Name(worker.state()), "WORKER_STATE_");
    const std::vector<std::string> queues(worker.queues().begin(), worker.queues().end());
    list.push_back({{"identity", WorkerIdentityJson(worker.identity())},
                    {"address", worker.address()},
                    {"node_id", worker.node_id()},
                    {"protocol", worker.protocol()},
                    {"queues", queues},
                    {"state", state},
                    {"abandoned_handlers", worker.abandoned_handlers()},
                    {"connect_time", TimeText(worker.connect_time())},
                    {"last_heard_time", TimeText(worker.last_heard_time())}});
    if (worker.knows_waits()) list.back()["knows_waits"] = true;
    if (worker.lacks_credits()) list.back()["lacks_credits"] = true;
    if (worker.lacks_call()) list.back()["lacks_call"] = true;
    if (worker.stopping()) list.back()["stopping"] = true;
    if (worker.has_silent_time()) list.back()["silent_time"] = TimeText(worker.silent_time());
    if (worker.has_held_jobs()) list.back()["held_jobs"] = worker.held_jobs();
    if (worker.has_busy_time()) list.back()["busy_time"] = TimeText(worker.busy_time());
    if (worker.has_stuck_time()) list.back()["stuck_time"] = TimeText(worker.stuck_time());
    rows.push_back({CellOrDash(worker.identity().name()), CellOrDash(worker.identity().version()),
                    CellOrDash(worker.address()), absl::StrCat(worker.node_id()),
                    WorkerCondition(worker, state),
                    worker.has_held_jobs() ? absl::StrCat(worker.held_jobs()) : "-",
                    absl::StrCat(worker.abandoned_handlers()), TimeText(worker.last_heard_time()),
                    Printable(absl::StrJoin(queues, " "))});
  }
  PrintMonitorList(context, list, rows, "no workers\n");
  if (response->truncated()) NoteOmission("there are more workers: use --queue or --search");
  for (const uint64_t node : response->unreachable_node_ids()) {
    NoteOmission(absl::StrCat("node ", node, " did not answer, so its workers are missing"));
  }
}

void ShowFailures(CliContext* context, const MonitorArguments& arguments) {
  manage::v1::GroupFailuresRequest request;
  request.set_queue(arguments.queue);
  request.set_scan_limit(arguments.scan_limit);
  const auto response =
      CallManage<manage::v1::GroupFailuresResponse>(context, "GroupFailures", request);
  if (!response.has_value()) return;
  nlohmann::json list = nlohmann::json::array();
  std::vector<TableRow> rows = {{"JOBS", "QUEUE", "STATE", "GROUP", "LAST", "EXAMPLE", "ERROR"}};
  bool has_letters = false;
  for (const manage::v1::FailureGroup& group : response->groups()) {
    const v1::JobFilter& filter = group.filter();
    list.push_back(
        {{"queue", group.queue()},
         {"state", StateText(group.state())},
         {"type", group.type()},
         {"pattern", group.pattern()},
         {"jobs", group.jobs()},
         {"first_time", TimeText(group.first_time())},
         {"last_time", TimeText(group.last_time())},
         {"example_job_id", group.example_job_id()},
         {"filter", {{"error_group", filter.error_group()}, {"bound", filter.bound()}}}});
    std::string error = CellOrDash(ErrorText(group.type(), group.pattern()));
    if (!group.origin_queue().empty()) {
      list.back()["origin_queue"] = group.origin_queue();
      absl::StrAppend(&error, " (dead letters from ", Printable(group.origin_queue()), ")");
      has_letters = true;
    }
    rows.push_back({absl::StrCat(group.jobs()), Printable(group.queue()), StateText(group.state()),
                    Printable(filter.error_group()), TimeText(group.last_time()),
                    absl::StrCat(group.example_job_id()), error});
  }
  PrintMonitorList(context, list, rows, "no failed jobs\n");
  if (has_letters) {
    NoteOmission(
        "to run a group of dead letters again, fill in its row's QUEUE and GROUP: "
        "holdfast jobs move --queue QUEUE --to-origin --match group=GROUP");
  }
  if (!response->next_page_token().empty()) {
    NoteOmission(absl::StrCat("examined ", response->scanned_jobs(), " of ", response->total_jobs(),
                              " jobs: see --scan-limit"));
  }
  if (response->ungrouped_jobs() > 0) {
    NoteOmission(absl::StrCat(response->ungrouped_jobs(), " more jobs have rarer errors"));
  }
  if (response->omitted_queues() > 0) {
    NoteOmission(
        arguments.queue.empty()
            ? absl::StrCat(response->omitted_queues(), " more queues have failures: use --queue")
            : "the dead letter queue could not be read, so its jobs are missing");
  }
  if (!arguments.queue.empty()) return;
  // The node knows of no failures in a shard that it cannot read.
  v1::ListQueuesRequest shards;
  shards.set_page_size(1);
  shards.set_stale(true);
  shards.set_allow_partial(true);
  const auto listed = context->client().Call(&v1::Holdfast::Stub::ListQueues, shards);
  if (listed.ok()) MissingShards(context).AddFrom(*listed);
  if (absl::IsUnavailable(listed.status())) context->Fail(listed.status());
}

}  // namespace

void AddMonitorCommands(CLI::App* app, CliContext* context) {
  AddStatusCommand(app, context);
  auto arguments = std::make_shared<MonitorArguments>();
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* const command = app->add_subcommand(name, help);
    AddQueueWord(command);
    command->add_option("--queue", arguments->queue, "Only this queue");
    return command->callback([context, run, arguments] { run(context, *arguments); });
  };
  add("problems", "Shows what is wrong with queues and nodes, and since when", ShowProblems);
  add("workers", "Lists the workers of all nodes", ShowWorkers)
      ->add_option("--search", arguments->search, "Only names or addresses that contain this");
  add("failures",
      "Groups failed jobs by their error. For a stack and a log: holdfast jobs show EXAMPLE",
      ShowFailures)
      ->add_option("--scan-limit", arguments->scan_limit, "Maximum number of jobs to examine")
      ->capture_default_str()
      ->check(CLI::Range(1u, 100'000u));
}

}  // namespace holdfast
