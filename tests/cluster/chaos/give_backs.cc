#include "tests/cluster/chaos/give_backs.h"

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/careful_worker.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

using JobsStub = v1::Holdfast::Stub;

constexpr int kGiveBacksPerRound = 8;
constexpr int kLooksAfterGiveBackMax = 20;

// The lease outlasts the run, so only a give-back can return the job.
v1::ReserveRequest RepeatableReserve(const std::string& queue, absl::Duration wait) {
  v1::ReserveRequest request;
  request.add_queues(queue);
  request.set_request_id(MakeRequestId());
  *request.mutable_wait() = ToProto(wait);
  *request.mutable_lease() = ToProto(absl::Hours(24));
  return request;
}

absl::Status GiveBackReserve(v1::ReserveRequest request, PatientClient* client) {
  request.set_give_back(true);
  return client->Call(&JobsStub::Reserve, request).status();
}

absl::Status ReserveAndKeep(const std::string& queue, absl::Duration wait, PatientClient* client,
                            ObservationLog* log) {
  v1::ReserveRequest request = RepeatableReserve(queue, wait);
  request.set_max_jobs(10);
  const int64_t asked_micros = NowMicros();
  ASSIGN_OR_RETURN(const auto answer, client->Call(&JobsStub::Reserve, request));
  v1::DeleteRequest done;
  for (const v1::Job& job : answer.jobs()) {
    log->Record([&](Observations& seen) { seen.kept.push_back({asked_micros, NowMicros()}); });
    *done.add_leases() = job.lease();
  }
  DeleteLeases(client, done);
  return absl::OkStatus();
}

absl::Status GiveBackKeyedJob(const std::string& queue, PatientClient* client,
                              ObservationLog* log) {
  v1::EnqueueRequest enqueue;
  enqueue.set_queue(queue);
  v1::JobSpec* const spec = enqueue.add_jobs();
  spec->set_dedup_key("key");
  spec->set_dedup_scope(v1::DEDUP_SCOPE_WAITING);
  RETURN_IF_ERROR(client->Call(&JobsStub::Enqueue, enqueue).status());
  const v1::ReserveRequest reserve = RepeatableReserve(queue, absl::ZeroDuration());
  ASSIGN_OR_RETURN(const auto reserved, client->Call(&JobsStub::Reserve, reserve));
  if (reserved.jobs().empty()) return absl::OkStatus();
  RETURN_IF_ERROR(GiveBackReserve(reserve, client));

  v1::PeekRequest peek;
  peek.set_job_id(reserved.jobs(0).id());
  for (int looks = 0; looks < kLooksAfterGiveBackMax; ++looks) {
    ASSIGN_OR_RETURN(const auto peeked, client->Call(&JobsStub::Peek, peek));
    const v1::Job& job = peeked.job();
    if (job.state() == v1::JOB_STATE_RESERVED) continue;
    ASSIGN_OR_RETURN(const auto repeat, client->Call(&JobsStub::Enqueue, enqueue));
    if (repeat.results(0).has_error()) break;
    log->Record([&](Observations& seen) {
      seen.given_back.push_back({.job_id = job.id(),
                                 .attempts = job.attempts(),
                                 .charges = job.failures() + job.losses(),
                                 .has_key = repeat.results(0).deduplicated()});
    });
    break;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunRateRound(const std::string& queue, PatientClient* client, ObservationLog* log) {
  v1::EnqueueRequest enqueue;
  enqueue.set_queue(queue);
  for (int i = 0; i < 4 * kGiveBacksPerRound; ++i) enqueue.add_jobs();
  absl::Status status = client->Call(&JobsStub::Enqueue, enqueue).status();
  std::vector<v1::ReserveRequest> calls;
  while (status.ok() && calls.size() < kGiveBacksPerRound) {
    calls.push_back(RepeatableReserve(queue, absl::Seconds(1)));
    status = client->Call(&JobsStub::Reserve, calls.back()).status();
  }
  for (const v1::ReserveRequest& call : calls) {
    if (status.ok()) status = ReserveAndKeep(queue, absl::ZeroDuration(), client, log);
    if (status.ok()) status = client->Call(&JobsStub::Reserve, call).status();
    RETURN_IF_ERROR(GiveBackReserve(call, client));
  }
  for (int i = 0; status.ok() && i < kGiveBacksPerRound / 2; ++i) {
    status = ReserveAndKeep(queue, absl::Seconds(1), client, log);
  }
  return status;
}

absl::Status RunWaitingKeyRound(PatientClient* client, ObservationLog* log) {
  v1::DeleteQueueRequest cleanup;
  cleanup.set_name("given-back-" + MakeRequestId());
  absl::Status status = GiveBackKeyedJob(cleanup.name(), client, log);
  status.Update(client->Call(&JobsStub::DeleteQueue, cleanup).status());
  return status;
}

}  // namespace holdfast::testing
