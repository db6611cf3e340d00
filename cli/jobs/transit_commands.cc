// `holdfast transit`: the jobs on their way from one queue to another.

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/utf8.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/context.h"
#include "cli/flags/values.h"
#include "cli/jobs/task_commands.h"
#include "cli/output/job_output.h"
#include "proto/holdfast/manage/v1/waits.pb.h"

namespace holdfast {
namespace {

// Each call deletes for 5 s. Only a source that keeps up with that could need more.
constexpr int kTransitDeleteCallsMax = 100;

// Stands for the end of a transit that is not a queue. No queue can have this name.
constexpr char kTransitParents[] = "<parents>";

struct TransitArguments {
  std::string queue;
  std::string source;
  std::string target;
  uint32_t limit = 20;
  bool bodies = false;
  std::vector<uint64_t> jobs;
  bool all = false;
  bool yes = false;
};

// An unset shell variable must not mean "all queues".
std::string CheckTransitQueue(const std::string& text) {
  if (text.empty()) return "must not be empty";
  return IsUtf8(text) ? "" : "must be UTF-8";
}

// As Transit.kind.
const char* TransitKindOf(const TransitArguments& arguments) {
  if (arguments.source == kTransitParents) return "children";
  return arguments.target == kTransitParents ? "results" : "";
}

std::string TransitJobCount(uint64_t jobs) {
  return absl::StrCat(jobs, jobs == 1 ? " job" : " jobs");
}

std::optional<manage::v1::ListTransitResponse> FetchTransits(CliContext* context,
                                                             const std::string& queue) {
  manage::v1::ListTransitRequest request;
  request.set_queue(queue);
  return CallManage<manage::v1::ListTransitResponse>(context, "ListTransit", request);
}

void RunTransitList(CliContext* context, const TransitArguments& arguments) {
  const auto response = FetchTransits(context, arguments.queue);
  if (!response.has_value()) return;
  const auto cell = [](const std::string& text) { return text.empty() ? "-" : Printable(text); };
  nlohmann::json list = nlohmann::json::array();
  std::vector<TableRow> rows = {{"SOURCE", "TARGET", "JOBS", "BYTES", "SINCE", "REJECTED WITH"}};
  for (const manage::v1::Transit& transit : response->transits()) {
    list.push_back({{"source_queue", transit.source_queue()},
                    {"target_queue", transit.target_queue()},
                    {"jobs", transit.jobs()},
                    {"bytes", transit.bytes()},
                    {"since", TimeText(transit.since())},
                    {"error_reason", transit.error_reason()}});
    if (!transit.kind().empty()) {
      list.back().update({{"kind", transit.kind()}, {"parent_shard", transit.parent_shard()}});
    }
    rows.push_back({cell(transit.kind() == "children" ? kTransitParents : transit.source_queue()),
                    cell(transit.kind() == "results" ? kTransitParents : transit.target_queue()),
                    absl::StrCat(transit.jobs()), absl::StrCat(transit.bytes()),
                    TimeText(transit.since()), cell(transit.error_reason())});
  }
  if (context->json()) {
    context->PrintJson(list);
  } else {
    std::fputs(list.empty() ? "no jobs in transit\n" : TableText(rows).c_str(), stdout);
  }
  if (response->truncated()) {
    std::fputs("holdfast: only the 1000 pairs that have waited longest were examined\n", stderr);
  }
}

nlohmann::json TransitJobJson(const manage::v1::TransitJob& job,
                              const TransitArguments& arguments) {
  nlohmann::json out = {{"id", job.id()},
                        {"kind", job.kind()},
                        {"leave_time", TimeText(job.leave_time())},
                        {"body_bytes", job.body_bytes()}};
  if (!job.group().empty()) out["group"] = job.group();
  if (!arguments.bodies) return out;
  if (IsUtf8(job.body())) {
    out["body"] = job.body();
  } else {
    out["body_base64"] = absl::Base64Escape(job.body());
  }
  return out;
}

void PrintTransitJob(const manage::v1::TransitJob& job, const TransitArguments& arguments) {
  std::printf("%-12llu %-11s %8u bytes  left %s%s%s\n", static_cast<unsigned long long>(job.id()),
              Printable(job.kind()).c_str(), job.body_bytes(), TimeText(job.leave_time()).c_str(),
              job.group().empty() ? "" : "  group ",
              job.group().empty() ? "" : ShellWord(job.group()).c_str());
  if (arguments.bodies) PrintBody(job.body(), stdout);
}

// Chooses the shard whose children or results have waited longest. False after an error.
bool ChooseParentShard(CliContext* context, manage::v1::ListTransitJobsRequest* request) {
  const auto response = FetchTransits(
      context, request->kind() == "children" ? request->target_queue() : request->source_queue());
  if (!response.has_value()) return false;
  const auto first =
      std::ranges::find(response->transits(), request->kind(), &manage::v1::Transit::kind);
  if (first != response->transits().end()) request->set_parent_shard(first->parent_shard());
  return true;
}

void RunTransitJobs(CliContext* context, const TransitArguments& arguments) {
  manage::v1::ListTransitJobsRequest request;
  request.set_source_queue(arguments.source);
  request.set_target_queue(arguments.target);
  request.set_kind(TransitKindOf(arguments));
  if (!request.kind().empty() && !ChooseParentShard(context, &request)) return;
  nlohmann::json list = nlohmann::json::array();
  uint32_t left = arguments.limit;
  do {
    request.set_page_size(std::min(left, uint32_t{1000}));
    const auto page =
        CallManage<manage::v1::ListTransitJobsResponse>(context, "ListTransitJobs", request);
    if (!page.has_value()) return;
    for (const manage::v1::TransitJob& job : page->jobs()) {
      if (context->json()) {
        list.push_back(TransitJobJson(job, arguments));
      } else {
        PrintTransitJob(job, arguments);
      }
    }
    request.set_page_token(page->next_page_token());
    left -= std::min(left, static_cast<uint32_t>(page->jobs_size()));
  } while (left > 0 && !request.page_token().empty());
  if (context->json()) context->PrintJson(list);
  std::fflush(stdout);
  if (!request.page_token().empty()) {
    std::fputs("holdfast: there may be more jobs; raise --limit\n", stderr);
  }
}

// True if the jobs should be deleted.
bool ConfirmTransitDelete(CliContext* context, const TransitArguments& arguments) {
  if (!arguments.all || arguments.yes || isatty(STDIN_FILENO) == 0) return true;
  const auto response = FetchTransits(context, arguments.source);
  if (!response.has_value()) return false;
  std::string jobs = "all jobs";
  for (const manage::v1::Transit& transit : response->transits()) {
    if (transit.source_queue() == arguments.source && transit.target_queue() == arguments.target) {
      jobs = TransitJobCount(transit.jobs());
    }
  }
  return AskToConfirm(context, Printable(absl::StrCat("delete ", jobs, " in transit from ",
                                                      arguments.source, " to ", arguments.target)));
}

void RunTransitDelete(CliContext* context, const TransitArguments& arguments) {
  if (!arguments.all && arguments.jobs.empty()) {
    return context->Misuse(absl::InvalidArgumentError("transit delete needs ids, or --all"));
  }
  if (!ConfirmTransitDelete(context, arguments)) return;
  manage::v1::DeleteTransitJobsRequest request;
  request.set_source_queue(arguments.source);
  request.set_target_queue(arguments.target);
  request.mutable_job_ids()->Add(arguments.jobs.begin(), arguments.jobs.end());
  request.set_all(arguments.all);
  request.set_kind(TransitKindOf(arguments));
  uint64_t deleted = 0;
  std::vector<uint64_t> missing;
  for (int calls = 1;; ++calls) {
    const auto response =
        CallManage<manage::v1::DeleteTransitJobsResponse>(context, "DeleteTransitJobs", request);
    if (!response.has_value() && calls == 1) return;
    if (!response.has_value()) break;
    deleted += response->deleted_jobs();
    missing.assign(response->missing_job_ids().begin(), response->missing_job_ids().end());
    if (!response->more()) break;
    if (calls == kTransitDeleteCallsMax) {
      context->Fail(absl::AbortedError("jobs keep leaving the source. Pause it, and try again"));
      break;
    }
  }
  if (arguments.all && deleted == 0 && context->exit_code() == kExitOk) {
    context->Fail(absl::NotFoundError(
        absl::StrCat("no job is in transit from ", arguments.source, " to ", arguments.target,
                     "; holdfast transit list shows the pairs of queues")));
  }
  for (const uint64_t id : missing) {
    context->Fail(absl::NotFoundError(
        absl::StrCat("job ", id, " is not in transit between these queues. It may have arrived")));
  }
  if (context->json()) {
    return context->PrintJson({{"deleted_jobs", deleted}, {"missing_job_ids", missing}});
  }
  std::printf("%s deleted\n", TransitJobCount(deleted).c_str());
}

}  // namespace

void AddTransitCommands(CLI::App* app, CliContext* context) {
  CLI::App* const transit =
      app->add_subcommand("transit", "Lists or deletes jobs on their way to another queue");
  transit->require_subcommand(1);
  const auto arguments = std::make_shared<TransitArguments>();
  const auto add = [&](const char* name, const char* help, auto* run) {
    return transit->add_subcommand(name, help)->callback([context, run, arguments] {
      run(context, *arguments);
    });
  };
  add("list", "Lists the pairs of queues with jobs in transit", RunTransitList)
      ->add_option("queue", arguments->queue, "Only jobs from or to this queue")
      ->check(CheckTransitQueue);
  CLI::App* const jobs = add("jobs", "Lists the jobs between two queues, in order", RunTransitJobs);
  CLI::App* const remove = add("delete", "Deletes jobs before they arrive", RunTransitDelete);
  for (CLI::App* const command : {jobs, remove}) {
    command->add_option("source", arguments->source, "The queue that the jobs left")
        ->required()
        ->check(CheckTransitQueue);
    command->add_option("target", arguments->target, "The queue that they go to")
        ->required()
        ->check(CheckTransitQueue);
  }
  jobs->add_option("--limit", arguments->limit, "Maximum number of jobs")
      ->capture_default_str()
      ->check(CLI::Range(1U, 1'000'000'000U));
  jobs->add_flag("--bodies", arguments->bodies, "Show the first 1024 bytes of each body, too");
  CLI::Option* const ids =
      remove->add_option("id", arguments->jobs, "Ids from transit jobs")->expected(1, 1000);
  remove->add_flag("--all", arguments->all, "Delete all jobs between the two queues")
      ->excludes(ids);
  AddYesFlag(remove, &arguments->yes);
}

}  // namespace holdfast
