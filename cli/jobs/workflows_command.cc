#include "cli/jobs/workflows_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"
#include "cli/jobs/task_commands.h"
#include "cli/jobs/workflow_tree.h"
#include "cli/output/history_output.h"
#include "cli/output/job_output.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {
namespace {

constexpr uint32_t kWorkflowsPageSizeMax = 1000;

struct WorkflowsArguments {
  std::string queue;
  std::string state;
  uint32_t limit = 50;
};

const char* WorkflowStateWord(const v1::Job& job) {
  if (job.state() == v1::JOB_STATE_DELAYED) return "waiting";
  if (job.has_end()) return job.end().outcome() == v1::JOB_OUTCOME_FAILED ? "failed" : "finished";
  return job.state() == v1::JOB_STATE_BURIED ? "failed" : "running";
}

std::string WorkflowWaitText(const v1::Job& job) {
  if (job.set_aside()) return "for a worker with a newer library";
  if (!job.has_suspend_time()) return "until " + TimeText(job.ready_time());
  std::vector<std::string> parts;
  if (const uint32_t children = job.open_children(); children > 0) {
    parts.push_back(absl::StrCat("for ", children, children == 1 ? " child" : " children"));
  }
  if (job.has_wake_time()) parts.push_back("until " + TimeText(job.wake_time()));
  return parts.empty() ? "for a message" : absl::StrJoin(parts, ", or ");
}

std::string WorkflowDetailCell(const v1::Job& job) {
  if (job.state() == v1::JOB_STATE_READY) return "ready for a worker";
  if (job.state() == v1::JOB_STATE_RESERVED) return absl::StrCat("attempt ", job.attempts());
  std::string failure;
  if (!job.failure_records().empty()) {
    const v1::FailureRecord& record = *job.failure_records().rbegin();
    failure = ShortErrorText(record.type(), record.message());
  }
  if (job.has_end()) {
    const v1::JobOutcome outcome = job.end().outcome();
    return outcome == v1::JOB_OUTCOME_FAILED ? failure : JobOutcomeText(outcome);
  }
  if (job.state() == v1::JOB_STATE_BURIED) {
    const bool has_expired = job.buried_reason() == v1::BURIED_REASON_EXPIRED;
    return failure.empty() || has_expired ? ReasonText(job.buried_reason()) : failure;
  }
  // A suspension sets the failures to 0, but keeps their records.
  const bool awaits_retry = job.failures() > 0 && !job.has_suspend_time() && !failure.empty();
  return WorkflowWaitText(job) + (awaits_retry ? ", after " + failure : "");
}

// All pages as one. A queue that may have more is among its incomplete queues. nullopt after a
// complaint.
std::optional<manage::v1::ListWorkflowsResponse> FetchWorkflows(
    CliContext* context, const WorkflowsArguments& arguments) {
  manage::v1::ListWorkflowsRequest request;
  request.set_queue(arguments.queue);
  manage::v1::WorkflowState state = manage::v1::WORKFLOW_STATE_UNSPECIFIED;
  if (manage::v1::WorkflowState_Parse("WORKFLOW_STATE_" + absl::AsciiStrToUpper(arguments.state),
                                      &state)) {
    request.set_state(state);
  }
  manage::v1::ListWorkflowsResponse all;
  do {
    const uint32_t left = arguments.limit - static_cast<uint32_t>(all.jobs_size());
    request.set_page_size(std::min(left, kWorkflowsPageSizeMax));
    const auto page =
        CallManage<manage::v1::ListWorkflowsResponse>(context, "ListWorkflows", request);
    if (!page.has_value()) return std::nullopt;
    all.MergeFrom(*page);
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty() &&
           static_cast<uint32_t>(all.jobs_size()) < arguments.limit);
  if (!request.page_token().empty()) all.add_incomplete_queues(arguments.queue);
  return all;
}

nlohmann::json WorkflowsJson(const manage::v1::ListWorkflowsResponse& list) {
  nlohmann::json out = {{"workflows", nlohmann::json::array()},
                        {"incomplete_queues", nlohmann::json::array()},
                        {"omits_queues", list.omits_queues()}};
  for (const v1::Job& job : list.jobs()) {
    nlohmann::json workflow = JobJson(job);
    workflow.erase("body");
    workflow.erase("attributes");
    workflow["workflow_state"] = WorkflowStateWord(job);
    out["workflows"].push_back(std::move(workflow));
  }
  for (const std::string& queue : list.incomplete_queues()) {
    out["incomplete_queues"].push_back(queue);
  }
  return out;
}

std::string WorkflowsTable(const manage::v1::ListWorkflowsResponse& list) {
  if (list.jobs().empty()) return "";
  std::vector<TableRow> rows = {{"JOB", "QUEUE", "STATE", "CREATED", "DETAIL"}};
  for (const v1::Job& job : list.jobs()) {
    rows.push_back({absl::StrCat(job.id()), Printable(job.queue()), WorkflowStateWord(job),
                    TimeText(job.create_time()), Printable(WorkflowDetailCell(job))});
  }
  return TableText(rows);
}

// Lines for standard error. Empty: the list is complete, and speaks for itself.
std::string WorkflowsNotes(const manage::v1::ListWorkflowsResponse& list,
                           const WorkflowsArguments& arguments) {
  std::string notes;
  if (!list.incomplete_queues().empty() && !arguments.queue.empty()) {
    notes = "holdfast: there may be more workflows. To see them, raise --limit\n";
  } else if (!list.incomplete_queues().empty()) {
    const auto quote = [](std::string* out, const std::string& name) { *out += ShellWord(name); };
    notes = absl::StrCat("holdfast: there may be more workflows in ",
                         absl::StrJoin(list.incomplete_queues(), ", ", quote),
                         ". To see them: holdfast workflows QUEUE\n");
  }
  if (list.omits_queues()) {
    notes +=
        "holdfast: some queues were not examined, because there are too many or a shard is "
        "unavailable. To see one: holdfast workflows QUEUE\n";
  }
  if (!notes.empty() || !list.jobs().empty()) return notes;
  if (arguments.state == "finished") {
    return "holdfast: no finished workflows. One is listed only if it or its queue has "
           "--keep-finished\n";
  }
  return absl::StrCat("holdfast: no ", arguments.state, arguments.state.empty() ? "" : " ",
                      "workflows. A workflow is listed from its first step until it is done\n");
}

void RunWorkflows(CliContext* context, const WorkflowsArguments& arguments) {
  const auto list = FetchWorkflows(context, arguments);
  if (!list.has_value()) {
    if (arguments.queue == "list" && context->exit_code() == kExitRefused) {
      std::fputs("holdfast: to list the workflows of all queues: holdfast workflows\n", stderr);
    }
    return;
  }
  if (context->json()) {
    context->PrintJson(WorkflowsJson(*list));
  } else {
    std::fputs(WorkflowsTable(*list).c_str(), stdout);
  }
  std::fflush(stdout);
  std::fputs(WorkflowsNotes(*list, arguments).c_str(), stderr);
}

}  // namespace

void AddWorkflowsCommand(CLI::App* app, CliContext* context) {
  CLI::App* const command =
      app->add_subcommand("workflows", "Lists the running, waiting and failed workflows");
  const auto arguments = std::make_shared<WorkflowsArguments>();
  command->add_option("queue,--queue", arguments->queue, "Queue; default: all")
      ->check(CheckNameArgument);
  command
      ->add_option("--state", arguments->state,
                   "Only workflows in this state; finished ones need a record")
      ->check(CLI::IsMember({"running", "waiting", "failed", "finished"}));
  command->add_option("--limit", arguments->limit, "Maximum number of workflows")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1'000'000u));
  command->callback([context, arguments] { RunWorkflows(context, *arguments); });
}

}  // namespace holdfast
