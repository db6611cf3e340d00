#include "tests/cluster/chaos/travel_audit.h"

#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/lasting_faults.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/travel_log.h"
#include "tests/cluster/workload.h"
#include "tests/harness/server_process.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

absl::Status CountTravellersIn(const char* queue, v1::JobState state, PatientClient* client,
                               TravelCensus* census) {
  v1::ListJobsRequest request;
  request.set_queue(queue);
  request.set_state(state);
  request.set_view(v1::JOB_VIEW_FULL);
  request.set_page_size(1000);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListJobs, request));
    for (const v1::Job& job : page.jobs()) {
      census->jobs.push_back(
          {StepOfBody(job.body()), job.id(), queue, job.batch(), state == v1::JOB_STATE_BURIED});
    }
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

absl::Status RequireTasksEnded(PatientClient* client) {
  ASSIGN_OR_RETURN(const auto list,
                   client->CallPath<manage::v1::ListTasksResponse>(
                       absl::StrCat(kManageMethods, "ListTasks"), manage::v1::ListTasksRequest()));
  for (const manage::v1::Task& task : list.tasks()) {
    if (task.state() != manage::v1::TASK_STATE_RUNNING) continue;
    return absl::DeadlineExceededError("a task does not end: " + task.ShortDebugString());
  }
  return absl::OkStatus();
}

absl::StatusOr<TravelCensus> TakeTravelCensus(PatientClient* client) {
  RETURN_IF_ERROR(RequireTasksEnded(client));
  TravelCensus census;
  for (const char* queue : AllTravelQueues()) {
    for (const v1::JobState state : {v1::JOB_STATE_READY, v1::JOB_STATE_DELAYED,
                                     v1::JOB_STATE_RESERVED, v1::JOB_STATE_BURIED}) {
      RETURN_IF_ERROR(CountTravellersIn(queue, state, client, &census));
    }
  }
  v1::ListBatchesRequest request;
  request.set_page_size(1000);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListBatches, request));
    for (const v1::Batch& batch : page.batches()) {
      if (batch.name().starts_with(kChorePrefix)) continue;
      census.batches[batch.name()] = {batch.state() == v1::BATCH_STATE_ENDED,
                                      MemberCountsOf(batch)};
    }
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return census;
}

}  // namespace

absl::StatusOr<std::string> TravelAudit::RunHoldfast(std::vector<std::string> arguments) {
  std::filesystem::create_directories(directory_);
  arguments.insert(arguments.begin(), binary_);
  ASSIGN_OR_RETURN(const std::unique_ptr<Process> process,
                   Process::Start({.command = arguments, .log_path = directory_ + "/log"}));
  ASSIGN_OR_RETURN(const Exit exit, process->Wait(kWaitPatience));
  if (!exit.signalled && exit.code == 0) return process->Log();
  return absl::InternalError(absl::StrCat(absl::StrJoin(arguments, " "), " ended with ",
                                          exit.ToString(), ": ", process->Log()));
}

absl::StatusOr<uint64_t> TravelAudit::BackUp(const std::vector<std::string>& addresses) {
  const std::string path = directory_ + "/backup";
  std::filesystem::remove_all(path);
  const std::string endpoint = absl::StrJoin(addresses, ",");
  RETURN_IF_ERROR(RunHoldfast({"backup", "create", path, "--endpoint", endpoint}).status());
  // `show` does not read the rows, so it would leave out the jobs on their way.
  ASSIGN_OR_RETURN(const std::string shown,
                   RunHoldfast({"backup", "verify", path, "--format", "json"}));
  const nlohmann::json summary = nlohmann::json::parse(shown, nullptr, /*allow_exceptions=*/false);
  if (!summary.is_object()) return absl::InternalError("backup verify printed " + shown);
  return summary.value("on_their_way", uint64_t{0});
}

absl::StatusOr<TravelCensus> TravelAudit::AwaitCensus(const std::vector<std::string>& addresses,
                                                      Check check) {
  const StopSignal never;
  PatientClient client(addresses, &never);
  v1::UpdateQueueRequest widen;
  widen.mutable_queue()->set_name(kNarrowQueue);
  widen.mutable_update_mask()->add_paths("max_jobs");
  RETURN_IF_ERROR(client.Call(&v1::Holdfast::Stub::UpdateQueue, widen).status());
  const MonotonicTime deadline = MonotonicTime::Now() + kWaitPatience;
  for (;; never.WaitFor(absl::Milliseconds(250))) {
    const bool is_last = MonotonicTime::Now() > deadline;
    absl::StatusOr<TravelCensus> census = TakeTravelCensus(&client);
    if (!is_last && !(census.ok() && check(*census).empty())) continue;
    // A copy may still be on its way. Only a backup counts the outboxes of all shards at once.
    const absl::StatusOr<uint64_t> on_their_way =
        TravelAudit(binary_, directory_ + "/outbox").BackUp(addresses);
    if (!on_their_way.ok()) {
      census = on_their_way.status();
    } else if (*on_their_way > 0) {
      census = absl::DeadlineExceededError(absl::StrCat(*on_their_way, " jobs stay in the outbox"));
    } else {
      census = TakeTravelCensus(&client);
    }
    if (is_last || (census.ok() && check(*census).empty())) return census;
  }
}

absl::StatusOr<TravelCensus> TravelAudit::AwaitCensusOfBackup(Check check) {
  const ServerOptions options = {.binary = binary_,
                                 .data_directory = directory_ + "/restored",
                                 .log_path = directory_ + "/log-restored"};
  RETURN_IF_ERROR(RunHoldfast({"backup", "restore", directory_ + "/backup", "--data-dir",
                               options.data_directory})
                      .status());
  ASSIGN_OR_RETURN(const std::unique_ptr<ServerProcess> node, ServerProcess::Start(options));
  return AwaitCensus({node->address()}, check);
}

}  // namespace holdfast::testing
