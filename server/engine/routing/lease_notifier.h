// Tells other nodes that leases of their holders have ended, and whether the shard has judged them
// lost. In a placed cluster they may have no replica to learn it from.
//
// A lease is sent at most once, so a broken connection can lose it. The loss of the node is
// repeated until the node confirms it. Both are committed facts, and stay true under a new leader.
//
// Bounds: one request in flight for each node, and kLeasesMax leases that wait; further ones are
// dropped. A node is given up after kFailuresMax failures in a row, about a minute.
// Thread-safety: loop-bound with its shard. Ownership: the pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_LEASE_NOTIFIER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_LEASE_NOTIFIER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

#include "base/executor.h"
#include "base/types.h"
#include "queue/model/ended_lease.h"
#include "server/engine/routing/forward/forwarder.h"

namespace holdfast {

class LeaseNotifier {
 public:
  static constexpr size_t kLeasesMax = 65'536;
  static constexpr int64_t kRetryMicros = 250'000;
  static constexpr int kFailuresMax = 240;

  LeaseNotifier(ShardId shard, Executor* loop, Forwarder* forwarder)
      : shard_(shard), loop_(loop), forwarder_(forwarder) {}

  // `lost_incarnation`: of the holder's node.
  void Add(const EndedLease& lease, uint64_t lost_incarnation);
  // Sends nothing from now on.
  void Stop() { is_stopped_ = true; }

 private:
  // Exists while a task, a timer or a request for the node is pending.
  struct Backlog {
    std::deque<EndedLease> leases = {};
    uint64_t lost_incarnation = 0;
    int failures = 0;
  };

  // The part of a backlog that is in flight.
  struct Batch {
    size_t leases = 0;
    uint64_t lost_incarnation = 0;
  };

  void Send(NodeId node);
  void Sent(NodeId node, Batch batch, Forwarder::Result result);

  const ShardId shard_;
  Executor* const loop_;
  Forwarder* const forwarder_;
  std::map<NodeId, Backlog> backlogs_;
  size_t leases_ = 0;  // in all backlogs
  bool is_stopped_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_LEASE_NOTIFIER_H_
