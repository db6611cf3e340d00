#include "tests/cluster/chaos/clients.h"

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/cluster/beanstalk_connection.h"
#include "tests/cluster/connection.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kConnectWithin = absl::Seconds(1);

}  // namespace

Clients::Clients(const ClientCounts& counts, const Cluster* cluster, Prng* random,
                 SharedState* shared)
    : cluster_(*cluster) {
  Start(counts.producers, MakeProducer, Protocol::kGrpc, random, shared);
  Start(counts.workers, MakeWorker, Protocol::kGrpc, random, shared);
  Start(counts.stream_workers, MakeStreamWorker, Protocol::kGrpc, random, shared);
  Start(counts.beanstalk_producers, MakeBeanstalkProducer, Protocol::kBeanstalkd, random, shared);
  Start(counts.beanstalk_workers, MakeBeanstalkWorker, Protocol::kBeanstalkd, random, shared);
}

Clients::~Clients() { Stop(); }

void Clients::Start(int count, Maker make, Protocol protocol, Prng* random, SharedState* shared) {
  for (int i = 0; i < count; ++i) {
    WorkloadClient* const client = clients_.emplace_back(make(shared, random->Next())).get();
    threads_.emplace_back(
        [this, client, protocol, seed = random->Next()] { Drive(client, protocol, seed); });
  }
}

void Clients::Stop() {
  stop_.Set();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

void Clients::Settle(v1::Holdfast::StubInterface* server) {
  const StopSignal never;
  for (const auto& client : clients_) client->Settle({.server = server, .stop = &never});
}

void Clients::Drive(WorkloadClient* client, Protocol protocol, uint64_t seed) {
  Prng random(seed);
  while (!stop_.IsSet()) {
    const int node = static_cast<int>(random.Below(static_cast<uint64_t>(cluster_.size())));
    const auto stay = absl::Milliseconds(static_cast<int64_t>(random.Between(200, 8000)));
    Round round = {.stop = &stop_, .until = absl::Now() + stay};
    if (protocol == Protocol::kGrpc) {
      const auto connection = Connection::Open(cluster_.AddressOf(node), kConnectWithin);
      if (!connection.ok()) continue;
      round.server = (*connection)->stub();
      client->Run(round);
      continue;
    }
    const auto connection =
        BeanstalkConnection::Open(cluster_.BeanstalkAddressOf(node), kConnectWithin);
    if (!connection.ok()) {
      round.PauseAfterRefusal();
      continue;
    }
    round.beanstalkd = connection->get();
    client->Run(round);
  }
}

}  // namespace holdfast::testing
