// Clients that use the nodes of a cluster, each one node after the other, on threads of their own.
//
// They write down what they see into a SharedState (workload.h), and never repeat a call that was
// refused.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_CLIENTS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_CLIENTS_H_

#include <cstdint>
#include <memory>
#include <thread>
#include <vector>

#include "base/prng.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

struct ClientCounts {
  int producers = 3;
  int workers = 4;
  int stream_workers = 3;
  int beanstalk_producers = 2;
  int beanstalk_workers = 4;
};

// Thread-safety: thread-compatible. Ownership: the cluster and the shared state outlive it.
class Clients {
 public:
  // Starts them.
  Clients(const ClientCounts& counts, const Cluster* cluster, Prng* random, SharedState* shared);
  // Stops.
  ~Clients();
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  // Waits for the calls under way.
  void Stop();
  // Finds out what became of calls without an answer. REQUIRES: stopped.
  void Settle(v1::Holdfast::StubInterface* server);

 private:
  enum class Protocol { kGrpc, kBeanstalkd };
  using Maker = std::unique_ptr<WorkloadClient> (*)(SharedState*, uint64_t);

  void Start(int count, Maker make, Protocol protocol, Prng* random, SharedState* shared);
  void Drive(WorkloadClient* client, Protocol protocol, uint64_t seed);

  const Cluster& cluster_;
  StopSignal stop_;
  std::vector<std::unique_ptr<WorkloadClient>> clients_;
  std::vector<std::thread> threads_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_CLIENTS_H_
