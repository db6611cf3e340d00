#include <unistd.h>

#include <cstdio>

#include "base/printable.h"
#include "cli/flags/context.h"
#include "cli/flags/label_flags.h"
#include "cli/flags/missing_hints.h"
#include "cli/output/job_output.h"

namespace holdfast {
namespace {

struct ReserveArguments {
  std::vector<std::string> queues;
  std::optional<absl::Duration> wait;
  std::optional<absl::Duration> lease;
  uint32_t max = 1;
  std::string worker;
  uint64_t expected_revision = 0;
  bool note_start = false;
};

void RunReserve(CliContext* context, const ReserveArguments& arguments) {
  v1::ReserveRequest request;
  for (const std::string& queue : arguments.queues) request.add_queues(queue);
  request.set_max_jobs(arguments.max);
  if (!arguments.worker.empty()) request.mutable_worker()->set_name(arguments.worker);
  if (arguments.wait.has_value()) *request.mutable_wait() = ToProto(*arguments.wait);
  if (arguments.lease.has_value()) *request.mutable_lease() = ToProto(*arguments.lease);
  request.set_expected_revision(arguments.expected_revision);
  request.set_note_start(arguments.note_start);
  const auto response = context->Call(&v1::Holdfast::Stub::Reserve, request);
  if (!response.has_value()) return;
  if (context->json()) {
    nlohmann::json jobs = nlohmann::json::array();
    for (const v1::Job& job : response->jobs()) jobs.push_back(JobJson(job));
    context->PrintJson(jobs);
  } else {
    for (const v1::Job& job : response->jobs()) {
      std::printf("%s\n", LeaseText(job.lease()).c_str());
      if (!job.group().empty()) {
        // Scripts read the lease and the body from standard output.
        std::fflush(stdout);
        std::fprintf(stderr, "group: %s\n", Printable(job.group()).c_str());
      }
      PrintBody(job.body(), stdout);
    }
  }
  if (response->jobs_size() == 0) {
    if (!context->json()) std::fprintf(stderr, "holdfast: nothing is ready\n");
    // Scripts poll with this command, and must not pay for a hint each time.
    if (isatty(STDERR_FILENO) != 0) SayIfQueueIsMissing(context);
    context->SetExit(kExitNothing);
  }
}

}  // namespace

void AddReserveCommand(CLI::App* app, CliContext* context) {
  CLI::App* command =
      app->add_subcommand("reserve", "Leases jobs, and prints the lease and the body of each");
  auto arguments = std::make_shared<ReserveArguments>();
  command->add_option("queue", arguments->queues, "Queues to take from")->required();
  AddDuration(command, "--wait", &arguments->wait, "How long to wait for a job; default: no wait");
  AddDuration(command, "--lease", &arguments->lease, "Length of the lease; default: the job's own");
  command->add_option("--max", arguments->max, "Maximum number of jobs")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1000u));
  command->add_option("--worker", arguments->worker, "The name to show in holdfast workers");
  AddExpectedRevision(command, &arguments->expected_revision);
  command->add_flag("--note-start", arguments->note_start,
                    "Remember when the jobs were handed out, even without a record");
  command->callback([context, arguments] { RunReserve(context, *arguments); });
}

}  // namespace holdfast
