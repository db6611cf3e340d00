#include "cli/jobs/tree_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/utf8.h"
#include "cli/flags/job_key.h"
#include "cli/flags/values.h"
#include "cli/jobs/edit_command.h"
#include "cli/jobs/log_command.h"
#include "cli/jobs/wait_command.h"
#include "cli/jobs/workflow_timeline.h"
#include "cli/jobs/workflow_tree.h"
#include "cli/jobs/workflows_command.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

constexpr uint32_t kTreeTextResultBytes = 60;
constexpr uint32_t kTreeJsonResultBytes = 1024;

struct TreeArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  bool root = false;
  bool full_results = false;
  bool timeline = false;
  WorkflowTreeOptions options;
};

struct TreeTimeline {
  absl::Time now;
  TimelineSpan whole;
};

const char* TreeKindWord(WorkflowNodeKind kind) {
  constexpr const char* kWords[] = {"job",    "value",   "call",    "sleep",   "map",     "timer",
                                    "choice", "message", "receive", "restart", "on_abort"};
  return kWords[static_cast<size_t>(kind)];
}

std::string TreeTimeText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

std::string TreeSpanText(absl::Duration span) {
  const absl::Duration unit = span < absl::Minutes(1) ? absl::Milliseconds(1) : absl::Seconds(1);
  return absl::FormatDuration(absl::Trunc(std::max(span, absl::ZeroDuration()), unit));
}

nlohmann::json TreeResultJson(const v1::WorkResult& result) {
  nlohmann::json out = {
      {"format", EnumWord(v1::ResultFormat_Name(result.format()), "RESULT_FORMAT_")}};
  if (IsUtf8(result.value())) {
    out["value"] = result.value();
  } else {
    out["value_base64"] = absl::Base64Escape(result.value());
  }
  if (result.omitted_bytes() > 0) out["omitted_bytes"] = result.omitted_bytes();
  return out;
}

void AddTreeSpanJson(const WorkflowNode& node, const TreeTimeline& timeline, nlohmann::json* out) {
  const std::optional<TimelineSpan> span = TimelineSpanOf(node, timeline.now);
  if (!span.has_value()) return;
  const absl::Duration offset = std::max(span->begin - timeline.whole.begin, absl::ZeroDuration());
  (*out)["span"] = {{"kind", TimelineSpanWord(span->kind)},
                    {"offset_ms", absl::ToInt64Milliseconds(offset)},
                    {"duration_ms", absl::ToInt64Milliseconds(span->end - span->begin)},
                    {"open", span->is_open}};
}

nlohmann::json TreeNodeJson(const WorkflowNode& node, const std::optional<TreeTimeline>& timeline) {
  nlohmann::json out = {{"kind", TreeKindWord(node.kind)}, {"state", node.state}};
  if (node.kind != WorkflowNodeKind::kJob || !node.name.empty()) out["name"] = node.name;
  if (node.job_id != 0) out["job_id"] = node.job_id;
  if (!node.queue.empty()) out["queue"] = node.queue;
  if (node.start.has_value()) out["start_time"] = TreeTimeText(*node.start);
  if (node.end.has_value()) out["end_time"] = TreeTimeText(*node.end);
  if (node.delay.has_value()) out["delay"] = absl::FormatDuration(*node.delay);
  if (node.result.has_value()) out["result"] = TreeResultJson(*node.result);
  if (node.failure.has_value()) {
    out["failure"] = {{"type", node.failure->type()}, {"message", node.failure->message()}};
    if (!node.failure->stack().empty()) out["failure"]["stack"] = node.failure->stack();
  }
  if (!node.message_id.empty()) out["message_id"] = node.message_id;
  if (node.restarts > 0) out["restarts"] = node.restarts;
  if (node.unread_messages > 0) out["unread_messages"] = node.unread_messages;
  if (node.has_dropped_steps) out["steps_dropped"] = true;
  if (node.is_reset) out["reset"] = true;
  if (node.is_denied) out["permission_denied"] = true;
  if (node.is_unread) out["steps_unread"] = true;
  if (!node.counts.empty()) out["counts"] = node.counts;
  if (node.omitted_steps > 0) out["omitted_steps"] = node.omitted_steps;
  if (timeline.has_value()) AddTreeSpanJson(node, *timeline, &out);
  out["steps"] = nlohmann::json::array();
  for (const WorkflowNode& step : node.steps) out["steps"].push_back(TreeNodeJson(step, timeline));
  return out;
}

std::string TreeDurationCell(const WorkflowNode& node) {
  if (node.delay.has_value()) return TreeSpanText(*node.delay);
  if (!node.start.has_value()) return "";
  if (node.end.has_value()) return TreeSpanText(*node.end - *node.start);
  if (node.state == "cancelled" || node.state == "failed") return "";
  return TreeSpanText(absl::Now() - *node.start) + "+";
}

std::string TreeDetailCell(const WorkflowNode& node) {
  std::vector<std::string> parts;
  parts.reserve(node.counts.size());
  for (const auto& [state, count] : node.counts) parts.push_back(absl::StrCat(count, " ", state));
  if (node.result.has_value()) {
    const bool is_lost = node.result->format() == v1::RESULT_FORMAT_LOST;
    parts.push_back(absl::StrCat(is_lost ? "result lost: " : "", node.result->value(),
                                 node.result->omitted_bytes() > 0 ? "..." : ""));
  }
  if (node.failure.has_value()) {
    parts.push_back(ShortErrorText(node.failure->type(), node.failure->message()));
  }
  if (node.restarts > 0) parts.push_back(absl::StrCat("restarts: ", node.restarts));
  if (node.unread_messages > 0) {
    parts.push_back(absl::StrCat("unread messages: ", node.unread_messages));
  }
  if (node.has_dropped_steps) parts.emplace_back("a repeat starts without its steps");
  if (node.is_reset) parts.emplace_back("runs again after a kick");
  if (node.is_denied) parts.emplace_back("no permission to inspect the queue");
  std::erase(parts, "");
  return Printable(absl::StrJoin(parts, ", "));
}

TableRow TreeCells(const WorkflowNode& node) {
  return {node.job_id == 0 ? "" : absl::StrCat(node.job_id), Printable(node.queue),
          TreeDurationCell(node), TreeDetailCell(node)};
}

// Adds the kind of the node's span to `kinds`.
TableRow TimelineCells(const WorkflowNode& node, const TreeTimeline& timeline,
                       std::set<TimelineSpanKind>* kinds) {
  const std::optional<TimelineSpan> span = TimelineSpanOf(node, timeline.now);
  if (!span.has_value()) return {};
  kinds->insert(span->kind);
  std::string length = TreeSpanText(span->end - span->begin) + (span->is_open ? "+" : "");
  if (span->kind == TimelineSpanKind::kSincePrevious) length = "(" + length + ")";
  return {TreeSpanText(span->begin - timeline.whole.begin),
          span->kind == TimelineSpanKind::kInstant ? "" : length,
          TimelineBar(*span, timeline.whole)};
}

// `branch` goes before the node's name, and `indent` before the branches of its steps. `cells`
// gives the columns after the state. Returns whether anything was left out.
bool AddTreeRows(const WorkflowNode& node, const std::string& branch, const std::string& indent,
                 const std::function<TableRow(const WorkflowNode&)>& cells,
                 std::vector<TableRow>* rows) {
  const bool is_top = node.kind == WorkflowNodeKind::kJob;
  const bool is_map = node.kind == WorkflowNodeKind::kMap;
  rows->push_back({branch + Printable(is_top ? node.queue : node.name) + (is_map ? "[]" : ""),
                   TreeKindWord(node.kind), node.state});
  for (const std::string& cell : cells(node)) rows->back().push_back(cell);
  const bool has_note = node.is_unread || node.omitted_steps > 0;
  bool is_partial = has_note;
  for (const WorkflowNode& step : node.steps) {
    const bool is_last = &step == &node.steps.back() && !has_note;
    is_partial |= AddTreeRows(step, indent + (is_last ? "└─ " : "├─ "),
                              indent + (is_last ? "   " : "│  "), cells, rows);
  }
  if (node.is_unread) rows->push_back({indent + "└─ (not read)"});
  if (node.omitted_steps > 0) {
    rows->push_back({absl::StrCat(indent, "└─ (", node.omitted_steps, " more)")});
  }
  return is_partial;
}

void PrintWorkflowTree(const CliContext& context, const v1::Job& job, const WorkflowNode& tree,
                       const std::optional<TreeTimeline>& timeline) {
  if (context.json()) {
    nlohmann::json json = TreeNodeJson(tree, timeline);
    if (job.parent_id() != 0) json["parent_id"] = job.parent_id();
    return context.PrintJson(json);
  }
  std::string text;
  if (job.parent_id() != 0) {
    text = absl::StrCat("job ", job.id(), " is the step ", ShellWord(job.step()), " of job ",
                        job.parent_id(), "\n");
  }
  std::vector<TableRow> rows = {{"STEP", "KIND", "STATE", "JOB", "QUEUE", "TIME", "RESULT"}};
  if (timeline.has_value()) rows[0] = TableRow{"STEP", "KIND", "STATE", "FROM", "TIME", "TIMELINE"};
  std::set<TimelineSpanKind> kinds;
  const auto cells = [&timeline, &kinds](const WorkflowNode& node) {
    return timeline.has_value() ? TimelineCells(node, *timeline, &kinds) : TreeCells(node);
  };
  const bool is_partial = AddTreeRows(tree, "", "", cells, &rows);
  text += TableText(rows) + (kinds.empty() ? "" : "\n");
  for (const TimelineSpanKind kind : kinds) text += TimelineLegend(kind);
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
  if (!is_partial) return;
  std::fputs(
      "holdfast: some steps are left out. To see more, add --all and a higher --limit, or start at "
      "a child\n",
      stderr);
}

// Stops at the highest ancestor that the caller can see.
absl::StatusOr<v1::Job> FetchWorkflowRoot(v1::Job job, const WorkflowTreeOptions& options,
                                          Client* client) {
  for (uint32_t depth = 0; depth < kDepthMax && job.parent_id() != 0; ++depth) {
    absl::StatusOr<v1::Job> parent = FetchWorkflowJob(job.parent_id(), options, client);
    if (absl::IsNotFound(parent.status()) || absl::IsPermissionDenied(parent.status())) {
      std::fputs(absl::StrCat("holdfast: job ", job.parent_id(),
                              " has gone, or you may not inspect it. The tree starts below it\n")
                     .c_str(),
                 stderr);
      break;
    }
    if (!parent.ok()) return parent;
    job = *std::move(parent);
  }
  return job;
}

void RunJobsTree(CliContext* context, const TreeArguments& arguments) {
  const std::optional<uint64_t> id = ResolveJobId(context, arguments.id, arguments.key);
  if (!id.has_value()) return;
  WorkflowTreeOptions options = arguments.options;
  if (!arguments.full_results) {
    options.result_bytes_max = context->json() ? kTreeJsonResultBytes : kTreeTextResultBytes;
  }
  absl::StatusOr<v1::Job> job = FetchWorkflowJob(*id, options, &context->client());
  if (absl::IsNotFound(job.status())) {
    if (!SayIfJobIsInTransit(context, *id)) SayJobIsUnknown(context, *id);
    return;
  }
  if (job.ok() && arguments.root) job = FetchWorkflowRoot(*job, options, &context->client());
  if (!job.ok()) return context->Fail(job.status());
  WorkflowNode tree;
  const absl::Status status = ReadWorkflowTree(*job, options, &context->client(), &tree);
  std::optional<TreeTimeline> timeline;
  if (arguments.timeline) {
    const absl::Time now = absl::Now();
    timeline = TreeTimeline{.now = now, .whole = WholeTimelineOf(tree, now)};
  }
  PrintWorkflowTree(*context, *job, tree, timeline);
  if (!status.ok()) context->Fail(status);
}

}  // namespace

void AddJobsTreeCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "tree", "Shows the steps and children of a job, or of a finished job's record");
  const auto arguments = std::make_shared<TreeArguments>();
  command->add_option("id", arguments->id, "The job's id");
  AddJobKeyFlags(command, &arguments->key)->excludes("id");
  command->add_flag("--root", arguments->root, "Start at the root of the job's workflow");
  command->add_flag("--timeline", arguments->timeline, "Show where the time went, as bars");
  command->add_flag("--all", arguments->options.all,
                    "Show every item of a map, and more than 100 steps of a job");
  command->add_option("--limit", arguments->options.nodes_max, "Maximum number of steps")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1'000'000u));
  command->add_flag("--full-results", arguments->full_results,
                    "Do not cut results to 60 bytes, or to 1 KiB in JSON");
  command->callback([context, arguments] { RunJobsTree(context, *arguments); });
  AddJobsEditCommand(jobs, context);
  AddJobsLogCommand(jobs, context);
  AddWorkflowsCommand(jobs->get_parent(), context);
}

}  // namespace holdfast
