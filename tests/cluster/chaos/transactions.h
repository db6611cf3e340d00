// Transactions with pending jobs, for feature_load.h.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRANSACTIONS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRANSACTIONS_H_

#include "absl/status/status.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"

namespace holdfast::testing {

// Records one TransactionRound, in a temporary queue. Errors: those of the calls.
absl::Status RunTransactionRound(PatientClient* client, ObservationLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRANSACTIONS_H_
