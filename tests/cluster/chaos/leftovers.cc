#include "tests/cluster/chaos/leftovers.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/lease_calls.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

// The jobs of a node that has gone are released after 10 s.
constexpr absl::Duration kLastReleaseWithin = absl::Seconds(15);

absl::StatusOr<std::vector<v1::Queue>> ListEveryQueue(PatientClient* client) {
  std::vector<v1::Queue> queues;
  v1::ListQueuesRequest request;
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListQueues, request));
    queues.insert(queues.end(), page.queues().begin(), page.queues().end());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return queues;
}

std::string DescribeHandOut(const v1::Job& job) {
  const absl::Time granted = absl::FromUnixMicros(GrantOf(job).granted_micros);
  return absl::StrCat("node ", job.holder().node_id(), " leased it at ",
                      absl::FormatTime("%H:%M:%E3S", granted, absl::UTCTimeZone()));
}

absl::Status RecordJobsInState(const std::string& queue, v1::JobState state, PatientClient* client,
                               ObservationLog* log) {
  v1::ListJobsRequest request;
  request.set_queue(queue);
  request.set_state(state);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListJobs, request));
    log->Record([&](Observations& seen) {
      for (const v1::Job& job : page.jobs()) {
        seen.leftovers.push_back({.queue = queue,
                                  .job_id = job.id(),
                                  .is_buried = state == v1::JOB_STATE_BURIED,
                                  .charges = job.failures() + job.losses(),
                                  .hand_out = DescribeHandOut(job)});
      }
    });
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

}  // namespace

absl::Status RecordLeftovers(PatientClient* client, ObservationLog* log) {
  const absl::Time deadline = absl::Now() + kLastReleaseWithin;
  const auto has_reserved = [](const v1::Queue& queue) { return queue.counts().reserved() > 0; };
  std::vector<v1::Queue> queues;
  do {
    StopSignal().WaitFor(absl::Milliseconds(200));
    ASSIGN_OR_RETURN(queues, ListEveryQueue(client));
  } while (std::any_of(queues.begin(), queues.end(), has_reserved) && absl::Now() < deadline);
  for (const v1::Queue& queue : queues) {
    log->Record([&](Observations& seen) {
      seen.expired_leases[queue.name()] = queue.counts().total_timeouts();
    });
    if (queue.counts().reserved() + queue.counts().buried() == 0) continue;
    for (const v1::JobState state : {v1::JOB_STATE_RESERVED, v1::JOB_STATE_BURIED}) {
      RETURN_IF_ERROR(RecordJobsInState(queue.name(), state, client, log));
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast::testing
