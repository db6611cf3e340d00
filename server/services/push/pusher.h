// Pushes the jobs of a shard's push queues while this node leads it (queue/model/push.h).
//
// Thread-safety: thread-safe.
// Ownership: the engine, the sender and the loop must have run or dropped all callbacks and tasks
// before the pusher is destroyed. The destructor touches none of them.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSHER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSHER_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/push/push_follow_ups.h"
#include "server/services/push/push_monitor.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/server_turns.h"

namespace holdfast {

class PushWork;

class Pusher {
 public:
  // `held_bytes` can lower the budget of HeldShares. A node's pushers should share `servers`.
  Pusher(LeaderWorkHost* host, Engine* engine, PushSender* sender, uint64_t held_bytes = UINT64_MAX,
         std::shared_ptr<SharedServers> servers = nullptr,
         ReportedPaths reported_paths = ReportedPaths::kNone);
  ~Pusher();
  Pusher(const Pusher&) = delete;
  Pusher& operator=(const Pusher&) = delete;

  // These two take effect on the shard's loop, in order.
  void Start();
  // No further push begins. `drained` is called on the loop once the pushes in flight have been
  // answered and logged, and the other jobs given back.
  void Stop(std::function<void()> drained);

  // Does not wait for the loop. REQUIRES: the loop still exists.
  PushSnapshot Snapshot() const;

 private:
  const std::unique_ptr<PushWork> work_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSHER_H_
