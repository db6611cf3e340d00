// Sends a core's messages to the other replicas, and a snapshot with the state that it stands for.
//
// A follower that needs entries which were cut from the log gets a snapshot. The last durable state
// is pinned for that when the log was asked for a snapshot. It stays pinned for further followers
// until some time has passed since its last use.
//
// An append that only tells a commit may wait for the next message (raft::Message::may_wait). A
// follower that wants it at once sets the context of its kAppendResponse, which the core ignores.
//
// Thread-safety: loop-bound to the executor. Ownership: everything in Parts outlives it.

#ifndef HOLDFAST_REPLICATION_NODE_PEER_SENDER_H_
#define HOLDFAST_REPLICATION_NODE_PEER_SENDER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group_clock.h"
#include "replication/node/group_io.h"
#include "replication/node/replica_log.h"
#include "replication/node/round_trips.h"
#include "replication/node/standby_watch.h"
#include "replication/node/state_machine.h"
#include "replication/raft/core.h"
#include "replication/raft/types.h"

namespace holdfast {

class PeerSender {
 public:
  struct Parts {
    Executor* executor = nullptr;
    GroupIo* io = nullptr;
    StateMachine* machine = nullptr;
    ReplicaLog* log = nullptr;
    const GroupClock* clock = nullptr;
    const StandbyWatch* standbys = nullptr;  // nullptr: there are none
  };

  // `pin_micros`: how long a state stays pinned after its last use.
  PeerSender(ReplicaId self, int64_t pin_micros, const Parts& parts);

  // Messages to this replica itself are stepped by `core`, which also hears of snapshots that
  // cannot be sent. Moves from the messages.
  void Send(absl::Span<raft::Message> messages, raft::Core* core);

  // As ReplicatedLog::WantCommitsAtOnce.
  void WantCommitsAtOnce(bool on) { wants_commits_ = on; }
  // Notes whether the sender of a message wants commits at once, and how long it took to respond.
  void Hear(const raft::Message& message);
  const RoundTrips& round_trips() const { return round_trips_; }

  // Whether the log was asked for a snapshot, and no state is being pinned for it.
  bool NeedsState() const { return parts_.log->wants_snapshot() && !pinning_; }
  // Pins the last durable state and offers it to the log. Then calls `done`, or with DATA_LOSS if
  // the state cannot be read. Without a durable state `done` is dropped: the core asks again.
  // REQUIRES: NeedsState().
  void PinState(absl::AnyInvocable<void(const absl::Status&) &&> done);
  // Releases the state if its time is over, and times the next appends.
  void Tick(int64_t now);

  // Lowers `cut`, the last entry to be cut from the log, so that a follower can continue from the
  // snapshot that it is receiving. Otherwise, under load, it would need one snapshot after another.
  // A follower counts until it has passed `cut`, or needs entries at or before `least`.
  // A standby always counts, because a snapshot would have to cross regions.
  LogIndex LimitCut(LogIndex cut, LogIndex least, const raft::Status& status);
  // Whether LimitCut gave up on a follower, which has not reached the commit index of then since.
  bool HasStalled(const raft::Status& status) const;

  // The replica is dropped: releases the state, also one that is being pinned, and forgets the
  // followers.
  void Clear();

 private:
  void MarkUrgency(raft::Message* message) const;
  void SendSnapshot(raft::Message message, raft::Core* core);
  absl::Status Offer(std::shared_ptr<const PinnedState> state);
  void ReleaseState();

  const ReplicaId self_;
  const int64_t pin_micros_;
  const Parts parts_;
  std::shared_ptr<const PinnedState> state_;
  std::string source_;  // names state_ in snapshot messages
  int64_t expires_micros_ = 0;
  bool pinning_ = false;
  uint64_t pins_made_ = 0;
  std::vector<ReplicaId> catching_up_;     // as of the last LimitCut
  std::map<ReplicaId, LogIndex> stalled_;  // members, and the entry with which they have recovered
  uint64_t clears_ = 0;
  bool wants_commits_ = false;
  std::vector<ReplicaId> eager_;  // the followers that want commits at once
  RoundTrips round_trips_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_PEER_SENDER_H_
