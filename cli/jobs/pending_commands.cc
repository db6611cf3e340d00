#include "cli/jobs/pending_commands.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/flags/values.h"

namespace holdfast {
namespace {

struct PendingVerb {
  const char* name;
  v1::PendingAction action;
  const char* done;
  const char* help;
};
constexpr PendingVerb kPendingVerbs[] = {
    {"release", v1::PENDING_ACTION_RELEASE, "released", "Lets pending jobs run, after a commit"},
    {"cancel", v1::PENDING_ACTION_CANCEL, "cancelled", "Removes pending jobs, after a rollback"},
    {"renew", v1::PENDING_ACTION_RENEW, "renewed", "Starts the timeout of pending jobs again"}};

void SettlePendingJobs(CliContext* context, const PendingVerb& verb,
                       const std::vector<std::string>& jobs) {
  v1::SettlePendingRequest request;
  request.set_action(verb.action);
  for (const std::string& text : jobs) {
    const absl::StatusOr<v1::Lease> parsed = ParseLease(text);
    if (!parsed.ok()) {
      return context->Misuse(absl::InvalidArgumentError(absl::StrCat(
          "'", text, "' must have the form JOB_ID:TOKEN, as 'holdfast enqueue --pending' prints. ",
          "To remove a job without its token, use holdfast jobs cancel")));
    }
    v1::PendingJob* const job = request.add_jobs();
    job->set_job_id(parsed->job_id());
    job->set_token(parsed->token());
  }
  const auto response = context->Call(&v1::Holdfast::Stub::SettlePending, request);
  if (!response.has_value()) return;
  nlohmann::json results = nlohmann::json::array();
  for (int i = 0; i < std::min(response->results_size(), request.jobs_size()); ++i) {
    const v1::EnqueueResult& result = response->results(i);
    std::string line = absl::StrCat(request.jobs(i).job_id());
    nlohmann::json& item = results.emplace_back();
    item["id"] = request.jobs(i).job_id();
    if (result.has_error()) {
      context->FailItem(line, result.error());
      item["error"] = result.error().message();
      continue;
    }
    item["result"] = verb.done;
    absl::StrAppend(&line, " ", verb.done);
    if (result.deduplicated()) {
      item["duplicate_of"] = result.job_id();
      absl::StrAppend(&line, " (duplicate of job ", result.job_id(), ")");
    } else if (result.replaced()) {
      item["replaced"] = true;
      line += " (replaced an earlier job)";
    }
    context->Say(line);
  }
  if (context->json()) context->PrintJson(results);
}

}  // namespace

void EnqueuePendingJobs(CliContext* context, const v1::EnqueuePendingRequest& request) {
  const auto response = context->Call(&v1::Holdfast::Stub::EnqueuePending, request);
  if (!response.has_value()) return;
  nlohmann::json results = nlohmann::json::array();
  for (const v1::EnqueueResult& result : response->results()) {
    if (result.has_error()) {
      context->FailItem("job refused", result.error());
      results.push_back({{"error", result.error().message()}});
      continue;
    }
    const std::string text = absl::StrCat(result.job_id(), ":", response->token());
    results.push_back({{"id", result.job_id()}, {"pending", text}});
    context->Say(text);
  }
  if (context->json()) context->PrintJson(results);
}

void AddPendingCommands(CLI::App* app, CliContext* context) {
  CLI::App* const pending =
      app->add_subcommand("pending", "Releases, cancels or renews the jobs of enqueue --pending");
  pending->require_subcommand(1);
  for (const PendingVerb& verb : kPendingVerbs) {
    const auto jobs = std::make_shared<std::vector<std::string>>();
    CLI::App* const command = pending->add_subcommand(verb.name, verb.help);
    command->add_option("jobs", *jobs, "JOB_ID:TOKEN, as enqueue --pending prints it")
        ->required()
        ->expected(1, 1000);
    command->callback([context, verb, jobs] { SettlePendingJobs(context, verb, *jobs); });
  }
}

}  // namespace holdfast
