// Whether this replica may propose, as the state machine hears it.
//
//   kFollowing ──an entry of its own term is delivered──▶ kCatchingUp ──applied──▶ kLeading
//       ▲                                                      │                       │
//       └──────────────────── another leader or term ──────────┴───────────────────────┘
//
// The core of a new leader leads at once. The replica proposes only when its state machine has
// applied an entry of the leader's own term, and with it all entries of earlier terms.
//
// Thread-safety: thread-compatible; owned by one Group. Ownership: the state machine outlives it.

#ifndef HOLDFAST_REPLICATION_NODE_LEADERSHIP_H_
#define HOLDFAST_REPLICATION_NODE_LEADERSHIP_H_

#include <cstdint>

#include "absl/status/status.h"
#include "base/types.h"
#include "replication/node/state_machine.h"
#include "replication/raft/core.h"
#include "replication/raft/types.h"

namespace holdfast {

class Leadership {
 public:
  explicit Leadership(StateMachine* machine) : machine_(machine) {}

  // `entry` was delivered to the state machine.
  void OnDelivered(const raft::Entry& entry, const raft::Core& core) {
    if (state_ != State::kFollowing || core.role() != raft::Role::kLeader) return;
    if (entry.term != core.term()) return;
    state_ = State::kCatchingUp;
    from_ = {entry.term, entry.index};
  }
  // Begins or stops to lead by the core's role and what the state machine has applied.
  void Update(const raft::Core& core, LogIndex applied);
  // Refuses proposals with `why` from now on, and tells the state machine if this replica led.
  void Stop(const absl::Status& why);
  // As Stop, but it leads again in the same term once `until` is applied. REQUIRES: leading().
  void Suspend(LogIndex until, const absl::Status& why);

  bool leading() const { return state_ == State::kLeading; }
  // Why proposals are refused. REQUIRES: !leading().
  const absl::Status& refusal() const { return refusal_; }
  // CHECKs what must hold at any time. For tests.
  void CheckInvariants(LogIndex applied) const;

 private:
  enum class State : uint8_t { kFollowing, kCatchingUp, kLeading };

  StateMachine* const machine_;
  State state_ = State::kFollowing;
  raft::EntryId from_;  // not kFollowing: the entry of its own term that must be applied
  absl::Status refusal_ = absl::UnavailableError("the shard is starting");
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_LEADERSHIP_H_
