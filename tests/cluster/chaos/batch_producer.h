// Makes batches whose counts are known in advance, for travel_checkers.h.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_BATCH_PRODUCER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_BATCH_PRODUCER_H_

#include <string>

#include "base/prng.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/travel_log.h"

namespace holdfast::testing {

// Fills a new batch in several calls, and closes or cancels it. Some members fail, add members or
// are deleted by id. If a call fails, the batch is left as it is, and is not certain.
void ProduceBatch(const std::string& name, PatientClient* client, Prng* random, TravelLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_BATCH_PRODUCER_H_
