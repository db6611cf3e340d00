// The daemon's Pusher for one shard in one process, with a sender that leads to the model's
// receivers and shows each request and answer to the judge.
//
// Thread-safety: loop-bound with its shard, except for Stop.
// Ownership: the process owns it, so a crash drops the answers that are on their way.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLICA_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLICA_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/pusher.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/push/obstacle_trial.h"
#include "tests/sim/push/pause_judge.h"
#include "tests/sim/push/push_call_counter.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/push/push_receivers.h"
#include "tests/sim/push/push_request_judge.h"
#include "tests/sim/trace.h"

namespace holdfast::sim {

class PushReplica final : private PushSender, private LeaderWork {
 public:
  struct Parts {
    PushReceivers* receivers = nullptr;
    PushRequestJudge* judge = nullptr;
    const PauseJudge* pauses = nullptr;
    ObstacleTrial* obstacles = nullptr;
    Trace* trace = nullptr;
  };

  // Starts the pusher.
  PushReplica(EngineNode* node, ShardId shard, const Parts& parts);

  void Stop(std::function<void()> drained) { pusher_.Stop(std::move(drained)); }

 private:
  // A success that this reign has heard. A round ends when the leader applies an entry that it made
  // after the round began. Rounds count only while the pusher has no call in flight for the job, so
  // they measure its missed chances to log, however slow the cluster is.
  struct Success {
    const PushTry* request = nullptr;
    LogTime round_began = {};
    int rounds = 0;
  };

  void Send(PushAttempt attempt, PushAnswered done) override;
  void OnLeaderStart() override { BeginReign(); }
  void OnApplied() override;
  void OnLeaderStop() override { BeginReign(); }

  void BeginReign();
  // `request`: nullptr if nothing was sent.
  void Answer(uint64_t number, PushTry* request, const PushAnswer& answer);
  void TraceRequest(const PushTry& request, const std::string& what) const;

  EngineNode* const node_;
  LeaderWorkHost* const host_;
  const Parts parts_;
  PushCallCounter engine_;
  Pusher pusher_;
  Reign reign_;
  uint64_t requests_ = 0;
  std::map<uint64_t, PushAnswered> in_flight_;  // by number
  std::vector<Success> successes_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_REPLICA_H_
