// Estimates how long each follower takes to acknowledge an append, for timeouts that must grow with
// the distance.
//
// It times at most one append to each follower in a tick. An estimate falls at once and rises
// slowly, so a follower that is only busy for a while still counts as near.
//
// Bounds: 16 followers. Thread-safety: thread-compatible. Ownership: the executor outlives it.

#ifndef HOLDFAST_REPLICATION_NODE_ROUND_TRIPS_H_
#define HOLDFAST_REPLICATION_NODE_ROUND_TRIPS_H_

#include <cstdint>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/raft/types.h"

namespace holdfast {

class RoundTrips {
 public:
  explicit RoundTrips(const Executor* executor) : executor_(executor) {}

  // Both ignore all but appends and their responses.
  void OnSent(const raft::Message& message);
  void OnReceived(const raft::Message& message);
  void Tick();

  // 0: it has been timed fewer than `samples_min` times.
  int64_t MicrosTo(ReplicaId replica, uint64_t samples_min) const;

 private:
  enum class State : uint8_t { kWantsSample, kWaits, kRests };
  struct Follower {
    ReplicaId replica;
    State state = State::kWantsSample;
    LogIndex awaited = {};
    int64_t sent_micros = 0;
    int64_t estimate_micros = 0;
    uint64_t samples = 0;
  };

  const Executor* const executor_;
  std::vector<Follower> followers_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_ROUND_TRIPS_H_
