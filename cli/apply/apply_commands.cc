#include "cli/apply/apply_commands.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/apply/apply_checks.h"
#include "cli/apply/apply_plan.h"
#include "cli/apply/apply_review.h"
#include "cli/apply/export_notes.h"
#include "cli/apply/setup_files.h"
#include "cli/apply/stored_setup.h"
#include "cli/apply/yaml/yaml_writer.h"

namespace holdfast {
namespace {

struct ApplyArguments {
  std::vector<std::string> files;
  bool dry_run = false;
  bool retroactive_ttl = false;
  PruneOptions pruning;
};

constexpr const char* kApplyActionWords[] = {"create", "update", "delete"};
constexpr const char* kApplyKindWords[] = {"queue", "group",  "secret",
                                           "push",  "secret", "schedule"};

// A queue can have 100,000 steps for groups, and each call waits for a synced write. They run in
// rounds, so that the output keeps up.
constexpr size_t kApplyCallsInFlightMax = 32;
constexpr size_t kApplyRoundStepsMax = 1000;

// Such as "create schedule digest of queue mail".
std::string ApplyStepTitle(const ApplyStep& step) {
  return absl::StrCat(kApplyActionWords[static_cast<size_t>(step.action)],
                      step.kind == ApplyStep::Kind::kGroup ? " overrides of " : " ",
                      kApplyKindWords[static_cast<size_t>(step.kind)], step.name.empty() ? "" : " ",
                      step.name, step.kind == ApplyStep::Kind::kQueue ? " " : " of queue ",
                      step.queue);
}

void PrintApplyStep(const ApplyStep& step) {
  std::puts(Printable(ApplyStepTitle(step)).c_str());
  for (const auto& [key, before, after] : step.differences) {
    if (before.has_value()) std::puts(Printable(absl::StrCat("  - ", key, ": ", *before)).c_str());
    if (after.has_value()) std::puts(Printable(absl::StrCat("  + ", key, ": ", *after)).c_str());
  }
  std::fflush(stdout);
}

nlohmann::json ApplyStepJson(const ApplyStep& step) {
  nlohmann::json json = {{"action", kApplyActionWords[static_cast<size_t>(step.action)]},
                         {"kind", kApplyKindWords[static_cast<size_t>(step.kind)]},
                         {"queue", step.queue},
                         {"keys", nlohmann::json::object()}};
  if (!step.name.empty()) json["name"] = step.name;
  for (const auto& [key, before, after] : step.differences) {
    if (before.has_value()) json["keys"][key]["before"] = *before;
    if (after.has_value()) json["keys"][key]["after"] = *after;
  }
  return json;
}

absl::Status RunApplyStep(const ApplyStep& step, Client* client) {
  const absl::Status status = step.run(client);
  if (step.action == ApplyStep::Action::kDelete && absl::IsNotFound(status))
    return absl::OkStatus();
  return AtFilePlace(absl::StrCat(step.place, "could not ", ApplyStepTitle(step), ": "), status);
}

// The first steps that may run at the same time. REQUIRES: there are steps.
std::span<const ApplyStep> NextApplyRound(std::span<const ApplyStep> steps) {
  const auto joins = [&first = steps.front()](const ApplyStep& step) {
    return first.kind == ApplyStep::Kind::kGroup && step.kind == first.kind &&
           step.action == first.action;
  };
  size_t size = 1;
  while (size < std::min(steps.size(), kApplyRoundStepsMax) && joins(steps[size])) ++size;
  return steps.first(size);
}

// Returns a result for each step. After a failure, no further step starts, and those get nullopt.
std::vector<std::optional<absl::Status>> RunApplyRound(std::span<const ApplyStep> steps,
                                                       Client* client) {
  std::vector<std::optional<absl::Status>> results(steps.size());
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t at = next++; at < steps.size(); at = next++) {
      if (!results[at].emplace(RunApplyStep(steps[at], client)).ok()) next = steps.size();
    }
  };
  std::vector<std::thread> callers(std::min(steps.size(), kApplyCallsInFlightMax) - 1);
  for (std::thread& caller : callers) caller = std::thread(work);
  work();
  for (std::thread& caller : callers) caller.join();
  return results;
}

// Stops at the first failure, so nothing is pruned unless its replacement exists.
void RunApplyPlan(CliContext* context, const ApplyPlan& plan, const ApplyArguments& arguments) {
  nlohmann::json done = nlohmann::json::array();
  absl::Status status;
  while (status.ok() && done.size() < plan.steps.size()) {
    const auto round = NextApplyRound(std::span(plan.steps).subspan(done.size()));
    std::vector<std::optional<absl::Status>> results(round.size(), absl::OkStatus());
    if (!arguments.dry_run) results = RunApplyRound(round, &context->client());
    for (size_t at = 0; at < round.size(); ++at) {
      if (!results[at].has_value()) continue;
      status.Update(*results[at]);
      if (!results[at]->ok()) continue;
      done.push_back(ApplyStepJson(round[at]));
      if (!context->json()) PrintApplyStep(round[at]);
    }
  }
  if (!status.ok()) {
    context->Fail(status);
    std::fprintf(stderr,
                 "holdfast: stopped after %zu of %zu changes. Apply the file again to finish\n",
                 done.size(), plan.steps.size());
  }
  for (const std::string& note : plan.notes)
    std::fprintf(stderr, "holdfast: %s\n", context->Pastable(Printable(note)).c_str());
  if (context->json())
    return context->PrintJson({{"changes", done}, {"dry_run", arguments.dry_run}});
  if (plan.steps.empty()) {
    std::puts("no changes");
  } else if (done.size() == plan.steps.size()) {
    std::printf("%zu %s %s\n", done.size(), done.size() == 1 ? "change" : "changes",
                arguments.dry_run ? "planned, none made" : "made");
  }
}

// False after a complaint for each guard or warning that rejects the plan.
bool ShowApplyWarnings(CliContext* context, const ApplyPlan& plan, ClientWarnings* warnings) {
  std::set<std::pair<const WarningKind*, std::string>> seen;
  for (const ApplyWarning& each : plan.warnings) {
    if (!seen.emplace(each.kind, each.queue).second) continue;
    const absl::Status status = warnings->LogOrReject(*each.kind, each.queue, each.detail);
    if (!status.ok()) context->Fail(status);
  }
  // Only the node knows where it may push, and which queues have had workers. The step itself
  // reports any other error.
  for (const ApplyStep& step : plan.steps) {
    if (step.rehearse == nullptr) continue;
    const absl::Status status = step.rehearse(&context->client());
    const bool is_unchecked =
        absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnknown(status);
    if (IsRejectedWarning(status) || is_unchecked) context->Fail(AtFilePlace(step.place, status));
  }
  return context->exit_code() == kExitOk;
}

// The cluster already matches the file, so a failure costs only a guard in a later apply.
void StoreAppliedSettings(const ApplyPlan& plan, Client* client) {
  for (const auto& [queue, settings] : plan.applied) {
    const absl::Status status = settings.Store(queue, client);
    if (status.ok()) continue;
    const std::string note =
        absl::StrCat("could not record which settings of queue ", queue,
                     " come from the file: ", status.message(), ". Apply it again to do that");
    std::fprintf(stderr, "holdfast: %s\n", Printable(note).c_str());
    if (!absl::IsPermissionDenied(status)) return;
  }
}

void RunApplyCommand(CliContext* context, const ApplyArguments& arguments) {
  const absl::StatusOr<std::vector<YamlNode>> queues = ReadSetupFiles(arguments.files);
  if (!queues.ok()) return context->Misuse(queues.status());
  const auto warnings = context->TakeOverWarnings(ReviewedWarningCodes());
  Client* const client = &context->client();
  if (context->exit_code() != kExitOk) return;
  const TtlReach ttl = arguments.retroactive_ttl ? TtlReach::kAllJobs : TtlReach::kLaterJobs;
  const absl::StatusOr<ApplyPlan> plan = PlanApply(*queues, arguments.pruning, ttl, client);
  const absl::Status status = plan.ok() ? CheckApplyPlan(*plan, client) : plan.status();
  if (absl::IsInvalidArgument(status)) return context->Misuse(status);
  if (!status.ok()) return context->Fail(status);
  if (!ShowApplyWarnings(context, *plan, warnings.get())) return;
  for (const ApplyStep& step : plan->keeps) {
    const absl::Status kept = arguments.dry_run ? absl::OkStatus() : RunApplyStep(step, client);
    if (!kept.ok()) return context->Fail(kept);
  }
  RunApplyPlan(context, *plan, arguments);
  if (!arguments.dry_run && context->exit_code() == kExitOk) StoreAppliedSettings(*plan, client);
}

absl::Status FillExportJson(const YamlNode& node, nlohmann::json* json) {
  if (node.kind == YamlNode::Kind::kScalar) {
    if (!IsUtf8(node.text))
      return absl::FailedPreconditionError(
          "a schedule's body is binary. Export it without --format json");
    *json = node.text;
    return absl::OkStatus();
  }
  const bool is_list = node.kind == YamlNode::Kind::kList;
  *json = is_list ? nlohmann::json::array() : nlohmann::json::object();
  for (const YamlNode& child : node.children) {
    RETURN_IF_ERROR(FillExportJson(child, is_list ? &json->emplace_back() : &(*json)[child.key]));
  }
  return absl::OkStatus();
}

void RunExportCommand(CliContext* context, const std::string& prefix) {
  ExportNotes notes;
  const absl::StatusOr<YamlNode> root = ExportStoredSetup(prefix, &context->client(), &notes);
  if (!root.ok()) return context->Fail(root.status());
  if (context->json()) {
    nlohmann::json json;
    if (const absl::Status filled = FillExportJson(*root, &json); !filled.ok())
      return context->Fail(filled);
    context->PrintJson(json);
  } else {
    std::fputs(WriteYaml(*root).c_str(), stdout);
  }
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) {
    context->Fail(
        absl::DataLossError("could not write to standard output, so the export is incomplete"));
  }
  for (const std::string& line : notes.Lines(&context->client())) {
    std::fprintf(stderr, "holdfast: %s\n", Printable(line).c_str());
  }
}

}  // namespace

void AddApplyCommands(CLI::App* app, CliContext* context) {
  const auto arguments = std::make_shared<ApplyArguments>();
  CLI::App* command = app->add_subcommand(
      "apply", "Makes queues, groups, schedules and subscribers match a YAML file");
  command
      ->add_option("-f,--file", arguments->files,
                   "YAML or JSON, or - for standard input; may be repeated")
      ->type_name("FILE")
      ->required();
  command->add_flag("--dry-run", arguments->dry_run, "Show the changes without making them");
  command->add_flag("--retroactive-ttl", arguments->retroactive_ttl,
                    "Apply a shorter ttl to the waiting jobs too, counted from their enqueue");
  CLI::Option* const prune =
      command->add_flag("--prune", arguments->pruning.prune,
                        "Delete the undeclared schedules, push settings "
                        "and limits of groups in the file's queues. Queues, jobs and pauses stay");
  command
      ->add_option_function<std::string>(
          "--prefix", [arguments](const std::string& text) { arguments->pruning.prefix = text; },
          "Also prune in other queues whose names begin with this")
      ->check([](const std::string& text) {
        return std::string(text.empty() ? "is empty. For all queues, use --all" : "");
      })
      ->needs(prune);
  command
      ->add_flag_callback(
          "--all", [arguments] { arguments->pruning.prefix = ""; },
          "Also prune in all other queues")
      ->needs(prune)
      ->excludes("--prefix");
  command
      ->add_flag("--force", arguments->pruning.force,
                 "Prune even if that deletes more than the file declares")
      ->needs(prune);
  command->callback([context, arguments] { RunApplyCommand(context, *arguments); });

  const auto prefix = std::make_shared<std::string>();
  command = app->add_subcommand("export",
                                "Prints the file for holdfast apply, and names what it leaves out");
  command->add_option("--prefix", *prefix, "Only queues whose names begin with this");
  command->callback([context, prefix] { RunExportCommand(context, *prefix); });
}

}  // namespace holdfast
