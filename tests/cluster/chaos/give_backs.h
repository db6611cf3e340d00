// Clients that act as if the answer to a Reserve was lost, and give its job back.
//
// A round that meets an error ends early and records only what it knows.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_GIVE_BACKS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_GIVE_BACKS_H_

#include <string>

#include "absl/status/status.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"

namespace holdfast::testing {

// Fills a rate-limited queue and collects some hand-outs. Then it repeats and gives back each call,
// and keeps every job that it can get in between.
absl::Status RunRateRound(const std::string& queue, PatientClient* client, ObservationLog* log);

// Gives back a job with a `waiting` key, and records what that left on the job. The round has a
// queue of its own, so that no late Reserve of another round can take the job.
absl::Status RunWaitingKeyRound(PatientClient* client, ObservationLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_GIVE_BACKS_H_
