// The reserves that wait at this node for a shard that another node leads, in a placed cluster.
// It watches their queues at the leader (forward/watch_server.h), and passes the leader's offers
// on to those that have waited longest.
//
//              a waiter comes             the request is sent
//   (unknown) ───────────────▶ wanted ──────────────────────▶ armed
//                               ▲  ▲     new leader, lost reply │ │
//                               │  └────────────────────────────┘ │ offer
//                               └───────────── resting ◀──────────┘
//                  a reserve was answered, a waiter comes, or kRestMicros
//
// The leader checks each new watch for ready jobs. So a wake-up that took nothing is passed on by
// the next offer, and no job is missed between two watches. The rest keeps the leader from offering
// jobs again that woken reserves are about to take. A queue without waiters is forgotten.
//
// Bounds: as WaitingReserves. Thread-safety: loop-bound with its shard. Ownership: Parts outlive
// it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_WATCHER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_WATCHER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/earliest_timer.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/forward/watch_codec.h"
#include "server/engine/shard/waiter_table.h"
#include "server/engine/shard/waiting_reserves.h"

namespace holdfast {

class QueueWatcher {
 public:
  static constexpr int64_t kRestMicros = WaitingReserves::kOfferAgainMicros;
  // After this many offers in a row that brought no job, only time ends a queue's rest.
  static constexpr uint32_t kMissesMax = 4;

  struct Options {
    ShardId shard = {};
    NodeId node = {};
    size_t waiters_max = 0;
  };
  struct Parts {
    Executor* executor = nullptr;
    Forwarder* forwarder = nullptr;
  };

  QueueWatcher(const Options& options, const Parts& parts)
      : options_(options), parts_(parts), waiting_(options.waiters_max) {}

  // Answers the waiter as Shard::Reserve does one that is `offer_only`, or with RESOURCE_EXHAUSTED
  // if the leader has no room for its watches.
  void Park(WaiterPtr waiter);
  // False: this reserve does not wait here.
  bool Cancel(ReserveId id);
  // The leader has answered a reserve of these queues.
  void Tried(const std::vector<std::string>& queues, const Outcome& outcome);
  size_t WaitersFor(std::string_view queue) { return waiting_.table()->CountFor(queue); }

  // The other replica that leads. ReplicaId(): none, and the waiters stay.
  void OnLeader(ReplicaId leader);
  // Makes an offer to all waiters, so that they wait elsewhere.
  void OfferToAll();
  // Answers all waiters with kNothingReady, and lets no more wait.
  void Drain();
  // The same with UNAVAILABLE. Sends nothing.
  void Stop();

 private:
  struct Watch {
    bool is_armed = false;
    uint64_t sequence = 0;  // of the request that armed it
    uint32_t misses = 0;
    bool declines_set_aside = false;  // such jobs were offered, and no waiter has knows_waits
  };

  void Want(const std::string& queue, const Watch& watch);
  void Answer(WaiterPtr waiter, ExecuteResult result);
  void FlushSoon();
  void Flush();
  void Send(std::vector<WatchedQueue> changes);
  void Replied(uint64_t sequence, const WatchReply& reply);
  void Offered(const WatchedQueue& offer, uint64_t sequence);
  void BeginEpoch();
  void Renew();
  void Forget();
  void EndRestsLater();
  void DropLater(const std::string& queue);
  void SetDeadlineTimer();

  const Options options_;
  const Parts parts_;
  WaitingReserves waiting_;
  ReplicaId leader_;

  std::map<std::string, Watch> watches_;  // has every queue that has waiters
  // Queues of watches_.
  std::set<std::string> wanted_;
  std::map<std::string, int64_t> resting_;  // until when
  std::set<std::string> left_;              // may have no waiters
  size_t armed_ = 0;

  uint64_t epoch_ = 0;
  // Of the present epoch.
  uint64_t next_sequence_ = 0;
  size_t polls_ = 0;                  // requests without a reply
  std::vector<std::string> dropped_;  // the leader still watches them

  int64_t pause_micros_ = 0;  // after the latest of some failures in a row
  bool is_paused_ = false;
  bool is_flush_posted_ = false;
  bool is_rest_timer_set_ = false;
  bool is_drop_timer_set_ = false;
  EarliestTimer deadline_timer_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_WATCHER_H_
