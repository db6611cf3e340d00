// Finds the jobs that workers have left behind in any queue of a cluster.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_LEFTOVERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_LEFTOVERS_H_

#include "absl/status/status.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"

namespace holdfast::testing {

// Waits for the server to release the jobs of closed streams. Then records the reserved and buried
// jobs, and the expired leases. Errors: those of the calls. REQUIRES: all workers have stopped.
absl::Status RecordLeftovers(PatientClient* client, ObservationLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_LEFTOVERS_H_
