// A producer that sends single jobs for one queue on an EnqueueStream, without waiting for the
// acknowledgements. It repeats nothing, so the ids of one stream must rise.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_ORDERED_PRODUCER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_ORDERED_PRODUCER_H_

#include <string>

#include "absl/time/time.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

struct OrderedProducerOptions {
  std::string address;  // of the node for all its streams
  std::string queue;
  absl::Duration pause;  // between two messages
};

// Opens one stream after another until `stop` is set.
void RunOrderedProducer(const OrderedProducerOptions& options, const StopSignal& stop,
                        ObservationLog* log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_ORDERED_PRODUCER_H_
