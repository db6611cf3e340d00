// This node's waits for the jobs of a shard that another node leads.
//
// The waits share one session at the leader (forward/wait_server.h). At most two requests are in
// flight: a poll, and one that adds or cancels waits. After any failure or election the session is
// forgotten, and all waits are sent again with the time that they have left.
//
// Bounds: the router bounds the number of waits. Thread-safety: loop-bound with its shard.
// Ownership: the pointers outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_WAITS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_WAITS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/routing/read_route.h"
#include "server/engine/shard/job_waits.h"

namespace holdfast {

class RemoteWaits {
 public:
  RemoteWaits(Executor* executor, Forwarder* forwarder, const ReadRoute* route)
      : executor_(executor), forwarder_(forwarder), route_(route) {}

  // As JobWaits::Resume and TakeOwn.
  void Add(MovingWait wait);
  std::vector<MovingWait> TakeAll();
  // False if the wait is not here.
  bool Cancel(WaitId id);

  void OnLeaderChanged();
  // As those of JobWaits.
  void Drain();
  void Stop();

 private:
  struct Wait {
    MovingWait moving = {};
    int64_t deadline_micros = 0;
  };
  using Waits = std::map<WaitId, Wait>;
  enum class Purpose : uint8_t { kUpdate, kPoll };

  void PumpSoon();
  void Pump();
  std::vector<PeerWait> TakeUnsent();
  void Send(Purpose purpose, const ReadRequest& request);
  void OnReply(Purpose purpose, WaitReply reply);
  void OnNews(WaitNews news);
  void OnFailure();
  void ForgetSession();
  void SetTick();
  void OnTick();
  // With the time that it has left.
  JobWait RequestOf(const Wait& wait) const;
  Wait Remove(Waits::iterator it);
  // Also tells the leader.
  void Fail(Waits::iterator it, const absl::Status& why);
  void FailAll(const absl::Status& why);

  Executor* const executor_;
  Forwarder* const forwarder_;
  const ReadRoute* const route_;
  Waits waits_;
  std::map<std::string, size_t> by_queue_;  // none is 0
  absl::btree_set<std::pair<int64_t, WaitId>> by_deadline_;
  int64_t give_up_micros_ = 0;  // unless a poll is answered or the leader changes
  uint32_t failures_ = 0;       // since then
  bool is_pump_posted_ = false;
  bool is_tick_set_ = false;
  bool draining_ = false;
  bool stopped_ = false;

  // Of the present session.
  uint64_t round_ = 0;    // replies and timers of earlier rounds are ignored
  uint64_t session_ = 0;  // 0: not open yet
  absl::btree_set<WaitId> unsent_;
  std::vector<WaitId> cancelled_;  // that the leader still has
  bool is_updating_ = false;
  bool is_polling_ = false;
  bool is_paused_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_REMOTE_WAITS_H_
