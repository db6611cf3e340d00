#include "cli/jobs/finish_command.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/flags/job_key.h"
#include "cli/jobs/result_flags.h"
#include "cli/jobs/workflow_tree.h"

namespace holdfast {
namespace {

struct FinishArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  // As text, the answer `false` would count as true.
  ResultFlags result = {.value = std::nullopt, .format = {}, .prefers_json = true};
  bool cancel_children = false;
};

// The id of a workflow is easily given in place of its approval's. A caller that may not inspect
// the job is not stopped.
absl::Status CheckIsNoParent(uint64_t id, Client* client) {
  const absl::StatusOr<v1::Job> job = FetchWorkflowJob(id, {.result_bytes_max = 1}, client);
  if (!job.ok()) return absl::OkStatus();
  if (job->open_children() == 0) {
    if (!job->has_suspend_time()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "job ", id, " waits for a message or a timer. To answer it, use `holdfast jobs send ", id,
        "`. To end it without running the rest, add --cancel-children"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "job ", id, " waits for its children. To answer one, use its id from `holdfast jobs tree ",
      id, "`. To end this job and cancel them, add --cancel-children"));
}

// An error if the step can never be answered, so that a script does not repeat it forever.
absl::Status CheckMayStillArrive(const v1::JobKey& key, Client* client) {
  v1::ListStepsRequest request;
  request.set_job_id(key.parent_id());
  request.set_result_bytes_max(1);
  std::vector<v1::Step> rows;
  for (uint32_t count = 1; rows.size() < count;
       request.set_offset(static_cast<uint32_t>(rows.size()))) {
    const auto page = client->Call(&v1::Holdfast::Stub::ListSteps, request);
    if (!page.ok() || page->steps().empty()) break;
    rows.insert(rows.end(), page->steps().begin(), page->steps().end());
    count = page->step_count();
  }
  for (const WorkflowNode& step : FoldStepRows(rows)) {
    if (IsWorkflowEvent(step.kind)) continue;
    if (step.name != key.step() || step.state == "open" || step.is_reset) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("that step of job ", key.parent_id(), " has already ended: ", step.state));
  }
  const absl::StatusOr<v1::Job> parent =
      FetchWorkflowJob(key.parent_id(), {.result_bytes_max = 1}, client);
  if (!parent.ok() || !parent->has_end()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("job ", key.parent_id(), " has already ended"));
}

void RunJobsFinish(CliContext* context, const FinishArguments& arguments) {
  if (arguments.id == 0 && !arguments.key.has_value()) return SayJobIsNotNamed(context);
  v1::FinishJobRequest request;
  request.set_job_id(arguments.id);
  if (arguments.key.has_value()) *request.mutable_key() = *arguments.key;
  if (arguments.result.value.has_value()) {
    absl::StatusOr<v1::WorkResult> result = arguments.result.Read();
    if (!result.ok()) return context->Misuse(result.status());
    *request.mutable_result() = *std::move(result);
  }
  if (arguments.id != 0 && !arguments.cancel_children) {
    const absl::Status is_plain = CheckIsNoParent(arguments.id, &context->client());
    if (!is_plain.ok()) return context->Fail(is_plain);
  }
  const auto response = context->client().Call(&v1::Holdfast::Stub::FinishJob, request);
  if (absl::IsNotFound(response.status()) && request.key().parent_id() != 0) {
    const absl::Status may_arrive = CheckMayStillArrive(request.key(), &context->client());
    if (!may_arrive.ok()) return context->Fail(may_arrive);
  }
  if (!response.ok()) {
    // Scripts repeat an answer that came too early, so "not found" has its own exit code.
    if (arguments.key.has_value()) return FailWithKey(context, *arguments.key, response.status());
    if (absl::IsNotFound(response.status())) context->SetExit(kExitNothing);
    return context->Fail(response.status());
  }
  // The response to a retry may have no id.
  const uint64_t id = response->job_id() != 0 ? response->job_id() : arguments.id;
  if (!context->json()) {
    std::puts(id == 0 ? "finished" : absl::StrCat(id, " finished").c_str());
    return;
  }
  nlohmann::json json = {{"result", "finished"}};
  if (id != 0) json["id"] = id;
  context->PrintJson(json);
}

}  // namespace

void AddJobsFinishCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "finish", "Ends a job as done without a worker, for example to answer an approval");
  const auto arguments = std::make_shared<FinishArguments>();
  command->add_option("id", arguments->id, "The job's id");
  AddJobKeyFlags(command, &arguments->key)->excludes("id");
  arguments->result.AddTo(command);
  command->add_flag("--cancel-children", arguments->cancel_children,
                    "Finish a job that waits for children, and cancel those");
  command->callback([context, arguments] { RunJobsFinish(context, *arguments); });
}

}  // namespace holdfast
