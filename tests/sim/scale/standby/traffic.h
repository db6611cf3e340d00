// A steady load on the outboxes. In each *hop*, a client enqueues a job, reserves one, and
// completes it with a follow-up for another shard. Some calls go through a standby. Besides the
// rules of Calls:
//
//   no command waits for a standby    in calm, it is faster than any round trip between regions
//   a switch-over fails no call       in calm, and holds none for over 1 s and ten round trips
//   a lease outlasts its leader       every Complete is accepted
//   each follow-up arrives once
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRAFFIC_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRAFFIC_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "base/prng.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "tests/sim/scale/calls.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/standby/standby_faults.h"

namespace holdfast::sim::scale {

class Traffic {
 public:
  // REQUIRES: the cluster's Clients exist.
  Traffic(Cluster* cluster, const StandbyFaults* faults);

  void Start();
  // Also enqueues a job in shard 0 every few milliseconds, while `goes_on` returns true.
  void Rush(const std::function<bool()>& goes_on);
  // Begins no further hop, and runs the world until all follow-ups have arrived. False: a rule is
  // broken.
  bool Drain();

 private:
  using Done = std::function<void(const ExecuteResult&)>;
  struct Request {
    const char* what = "";
    ShardId shard = {};
    std::function<void(Engine&, Done)> send = nullptr;
    Done then = nullptr;
  };

  // Repeats the request until it has a response.
  void Send(const Request& request);
  void JudgeCall(const Request& request, NodeId node, int64_t began, const absl::Status& status);
  RequestIdentity NewRequest();
  std::string QueueOf(ShardId shard, const char* stem) const;
  void Enqueue(ShardId shard, const char* stem, const Done& then);
  void Reserve(ShardId shard);
  void Complete(ShardId shard, const LeaseRef& held);
  // Shards without a leader count none.
  uint64_t CountArrivals() const;

  Cluster* const cluster_;
  World& world_;
  const StandbyFaults* const faults_;
  Calls calls_;
  Prng random_;
  bool is_draining_ = false;
  uint64_t requests_ = 0;
  uint64_t open_hops_ = 0;
  uint64_t follow_ups_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRAFFIC_H_
