#include "cli/finish_command.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/job_key.h"
#include "cli/result_flags.h"

namespace holdfast {
namespace {

struct FinishArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  ResultFlags result;
};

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
  const auto response = context->client().Call(&v1::Holdfast::Stub::FinishJob, request);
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
  command->callback([context, arguments] { RunJobsFinish(context, *arguments); });
}

}  // namespace holdfast
