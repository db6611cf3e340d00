// Sends the cancels for parents that have ended before their children (queue/model/workflow.h),
// while this node leads their shard.
//
//   list a lane of ended parents ─▶ read the steps of each ─▶ CancelChildren ─▶ again
//
// It also decides whether a parent waits for its children to stop, and adds its cleanup after that.
// A child that a forced recovery has lost never stops, so the wait ends after kStoppingLongest.
//
// The machine refuses a command whose parents have gone on, so a repeat changes nothing.
//
// Bounds: one command at a time, for at most 1000 parents and kFollowUpsMax cancels. Without ended
// parents it never sets a timer.
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: the engine and the loop must have run or dropped all callbacks and tasks before the
// canceller is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_CHILD_CANCELLER_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_CHILD_CANCELLER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "base/earliest_timer.h"
#include "base/executor.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"

namespace holdfast {

inline constexpr LogDuration kStoppingLongest = LogDuration::Seconds(86'400);

class ChildCanceller final : private LeaderWork {
 public:
  ChildCanceller(LeaderWorkHost* host, Engine* engine)
      : host_(host), loop_(host->loop()), engine_(engine) {}

  void Start() { host_->Add(this); }
  // REQUIRES: Start was called.
  void Stop() { host_->Remove(this); }

 private:
  struct Round;
  using RoundPtr = std::shared_ptr<Round>;

  void OnLeaderStart() override;
  void OnApplied() override { LookIn(0); }
  void OnLeaderStop() override { outbox_ = nullptr; }

  // Does nothing during a round.
  void LookIn(int64_t micros);
  void EndRound(int64_t rest_micros);
  void ListParents(const RoundPtr& round);
  bool IsReviewDue() const;
  // The round for the next lane; nullptr if no lane needs one.
  RoundPtr NextRound();
  void ReadSteps(const RoundPtr& round);
  void Send(const Round& round);

  LeaderWorkHost* const host_;
  Executor* const loop_;
  Engine* const engine_;
  const Outbox* outbox_ = nullptr;  // nullptr: it does not lead
  bool is_in_round_ = false;        // from its timer until its last response
  std::string last_lane_;           // the lanes take turns
  // A review visits each stopping lane, to find the parents that have waited too long.
  LogTime next_review_;
  std::string reviewed_lane_;  // the last one of the current review
  EarliestTimer review_timer_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_CHILD_CANCELLER_H_
