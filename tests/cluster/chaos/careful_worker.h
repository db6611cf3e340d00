// A worker that gives the server no reason to charge a job. It reads each Work stream to its end,
// half-closes when the node drains, and deletes the jobs that it receives.
//
// It deletes by anonymous unary calls at any node, and sends nothing after its subscription. So a
// revoked stream ends only if the server ends it unprompted.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_CAREFUL_WORKER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_CAREFUL_WORKER_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/worker_tokens.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

struct CarefulWorkerOptions {
  std::string address;  // of the node for all its streams
  std::vector<std::string> queues;
  absl::Duration lease;
  // nullptr: it is anonymous and subscribes with ON_DISCONNECT_EXPIRE. Otherwise, it subscribes
  // with ON_DISCONNECT_RELEASE and holds each job for a while, so that a revocation finds some.
  const WorkerTokens* tokens = nullptr;
};

// Deletes the jobs, and tries again for those whose shard was unavailable.
void DeleteLeases(PatientClient* client, v1::DeleteRequest request);

// Opens one stream after another until `stop` is set.
void RunCarefulWorker(const CarefulWorkerOptions& options, PatientClient* client,
                      const StopSignal& stop, ObservationLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_CAREFUL_WORKER_H_
