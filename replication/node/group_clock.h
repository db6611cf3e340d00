// A group's log time ("Log time" in docs/internals/replication.md): on the leader the clock that
// stamps entries, on a follower an estimate of it.
//
//   a leader's message says its log time ──▶ a follower's estimate, which runs on
//                                                   │ the follower is elected
//                                                   ▼
//   the last entry, and how long it is here ──▶ the latest of them ──▶ the new leader's clock
//
// Messages travel, so an estimate is late, never early. Raft elects only replicas that have heard
// from the last leader, or had its entries before they restarted: the node keeps the estimate
// across restarts (ClusterClock). Without one, a leader takes the early end of what the cluster's
// clocks agree on.
//
// A leader's clock runs on the boot-time clock, and at most 1 part in kSlewParts faster or slower,
// towards the median of the voters' cluster clocks. It never goes back or stands still, and steps
// forward only while nothing waits for a log time.
//
// Older builds tell their wall clock instead. While there may be some, an estimate counts only if
// it is near what most clocks say.
//
// Thread-safety: thread-compatible; owned by one Group. All times are in microseconds.

#ifndef HOLDFAST_REPLICATION_NODE_GROUP_CLOCK_H_
#define HOLDFAST_REPLICATION_NODE_GROUP_CLOCK_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/peer_clocks.h"
#include "replication/replicated_log.h"

namespace holdfast {

class GroupClock final : public LogClock {
 public:
  // The clock gains or loses at most 0.5 %.
  static constexpr int64_t kSlewParts = 200;

  struct Options {
    ShardId shard;
    ReplicaId self;
    // How long a reading counts. Messages of a healthy group travel less than that, so clocks that
    // are further apart disagree.
    int64_t fresh_micros = 0;
  };
  // `voters`: of the group, at any time. Both outlive it.
  GroupClock(const Options& options, const std::vector<ReplicaId>* voters, ClusterClock* node);

  // --- Messages.
  // A message of `peer` says `told`. Ignored if no clock can say so.
  void Observe(ReplicaId peer, int64_t told);
  // The same, of who leads the group in `term`.
  void ObserveLeader(Term term, int64_t told);
  // What this replica's messages say: a leader's log time, or the node's cluster clock.
  int64_t Tell() const;

  // This replica leads from now on, or no longer. Repeated calls change nothing.
  void SetLeading(bool leads);
  // Corrects the node's cluster clock if this replica leads and most clocks show for a while that
  // it is wrong. To be called now and then.
  void CorrectNode();

  // The replica is vacant, so no leader would correct its estimate. REQUIRES: it does not lead.
  void Forget();

  // --- LogClock.
  LogTime Now() override;
  void Begin(const LogTimeStart& start) override;
  void CatchUp() override;

 private:
  int64_t At(int64_t boot) const;
  void Set(int64_t boot, int64_t time);
  void SetExact(int64_t boot, int64_t time);
  int64_t Agreed(int64_t boot) const;

  const ShardId shard_;
  const int64_t slack_;
  const std::vector<ReplicaId>* const voters_;
  ClusterClock* const node_;
  std::atomic<int64_t>* const noted_;  // what the node keeps of this clock
  PeerClocks peers_;

  bool leading_ = false;
  bool known_ = false;  // there is an estimate, or this replica has led
  bool exact_ = false;  // what is known does not hang on a wall clock
  Term term_;           // of the leader that the estimate is from
  int64_t boot_ = 0;    // when the three below were set
  int64_t time_ = 0;    // log time then
  int64_t behind_ = 0;  // of a leader: by how much it was behind what the clocks agree on
  std::optional<int64_t> estimate_;  // from SetLeading to Begin: an exact one, less the boot time
  std::optional<int64_t> wrong_since_;  // the node's clock, by the boot-time clock
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_GROUP_CLOCK_H_
