#include "tests/cluster/chaos/transactions.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "client/duration.h"
#include "client/status.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

constexpr int kLooksForTimeoutMax = 200;

absl::StatusOr<v1::PendingJob> BeginTransaction(const std::string& queue, const char* key,
                                                absl::Duration timeout, PatientClient* client) {
  v1::EnqueuePendingRequest request;
  request.set_queue(queue);
  request.set_request_id(MakeRequestId());
  *request.mutable_timeout() = ToProto(timeout);
  v1::JobSpec* const spec = request.add_jobs();
  spec->set_dedup_key(key);
  spec->set_group("group");
  ASSIGN_OR_RETURN(const auto added, client->Call(&v1::Holdfast::Stub::EnqueuePending, request));
  if (added.results(0).has_error()) return FromRpcStatus(added.results(0).error());
  v1::PendingJob job;
  job.set_job_id(added.results(0).job_id());
  job.set_token(added.token());
  return job;
}

// A job that is not found is left to the checker.
absl::Status SettleTransaction(const v1::PendingJob& job, v1::PendingAction action,
                               PatientClient* client) {
  v1::SettlePendingRequest request;
  *request.add_jobs() = job;
  request.set_action(action);
  ASSIGN_OR_RETURN(const auto settled, client->Call(&v1::Holdfast::Stub::SettlePending, request));
  if (!settled.results(0).has_error()) return absl::OkStatus();
  const absl::Status status = FromRpcStatus(settled.results(0).error());
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::StatusOr<std::vector<uint64_t>> ListIdsInState(const std::string& queue, v1::JobState state,
                                                     PatientClient* client) {
  v1::ListJobsRequest request;
  request.set_queue(queue);
  request.set_state(state);
  ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListJobs, request));
  std::vector<uint64_t> ids;
  for (const v1::Job& job : page.jobs()) ids.push_back(job.id());
  return ids;
}

absl::Status RunTransactions(const std::string& queue, PatientClient* client, ObservationLog* log) {
  ASSIGN_OR_RETURN(const auto undone, BeginTransaction(queue, "a", absl::Hours(1), client));
  ASSIGN_OR_RETURN(const auto committed, BeginTransaction(queue, "a", absl::Hours(1), client));
  ASSIGN_OR_RETURN(const auto abandoned, BeginTransaction(queue, "b", absl::Seconds(1), client));
  TransactionRound round = {.committed = committed.job_id(), .abandoned = abandoned.job_id()};
  for (int looks = 0; looks < kLooksForTimeoutMax && round.ready_while_open.empty(); ++looks) {
    StopSignal().WaitFor(absl::Milliseconds(300));
    RETURN_IF_ERROR(SettleTransaction(committed, v1::PENDING_ACTION_RENEW, client));
    ASSIGN_OR_RETURN(round.ready_while_open, ListIdsInState(queue, v1::JOB_STATE_READY, client));
  }
  RETURN_IF_ERROR(SettleTransaction(undone, v1::PENDING_ACTION_CANCEL, client));
  RETURN_IF_ERROR(SettleTransaction(committed, v1::PENDING_ACTION_RELEASE, client));
  ASSIGN_OR_RETURN(round.ready_at_end, ListIdsInState(queue, v1::JOB_STATE_READY, client));
  ASSIGN_OR_RETURN(round.delayed_at_end, ListIdsInState(queue, v1::JOB_STATE_DELAYED, client));
  log->Record([&round](Observations& seen) { seen.transactions.push_back(round); });
  return absl::OkStatus();
}

}  // namespace

absl::Status RunTransactionRound(PatientClient* client, ObservationLog* log) {
  v1::DeleteQueueRequest cleanup;
  cleanup.set_name("transactions-" + MakeRequestId());
  absl::Status status = RunTransactions(cleanup.name(), client, log);
  status.Update(client->Call(&v1::Holdfast::Stub::DeleteQueue, cleanup).status());
  return status;
}

}  // namespace holdfast::testing
