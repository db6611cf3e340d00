// Follows the standbys of one shard while this replica leads it: their lag, the barriers that wait
// for them, and whether they are protected.
//
// The outbox deletes a job at its source only after a barrier at its target. So a standby never
// has the deletion without the arrival, although it copies each shard at its own pace.
//
// A barrier skips a standby that is over 5 s behind, because a dead one would otherwise fill the
// outbox. So would a slow one, which is why an outbox that is filling up allows only half a second.
// A skipped standby is unprotected until it has the skipped entry. A new leader cannot know what
// its predecessor skipped, so it counts its own first entry as skipped.
//
// Bounds: 16,384 waiting barriers. Thread-safety: loop-bound; owned by one Group.
// Ownership: the executor outlives it.

#ifndef HOLDFAST_REPLICATION_NODE_STANDBY_WATCH_H_
#define HOLDFAST_REPLICATION_NODE_STANDBY_WATCH_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/node/commit_ages.h"
#include "replication/raft/core.h"
#include "replication/standby_barrier.h"

namespace holdfast {

struct StandbyProgress {
  ReplicaId replica;
  // The age of the oldest committed entry that it lacks, rounded up. nullopt: it may lack entries
  // of earlier leaders, whose age is unknown.
  std::optional<int64_t> lag_micros;
  bool is_protected = false;
};

class StandbyWatch final : public StandbyBarrier {
 public:
  static constexpr int64_t kSkipAfterMicros = 5'000'000;

  explicit StandbyWatch(const Executor* executor) : executor_(executor) {}

  // --- From the cluster.
  // Sets the cluster's standbys, whether or not the group has them yet.
  void Set(const std::vector<ReplicaId>& replicas);
  // Whether the disk has room for the log that absent standbys will need. At first it has.
  void SetHasRoom(bool has_room) { has_room_ = has_room; }
  // Ascending. Empty unless this replica leads.
  std::vector<StandbyProgress> Progress() const;
  // A replica that has this entry lacks nothing that was committed over a second ago. nullopt: this
  // replica does not lead.
  std::optional<LogIndex> CommittedASecondAgo() const;

  // --- StandbyBarrier.
  bool has_standbys() const override { return !standbys_.empty(); }
  void Await(Patience patience, Done done) override;

  // --- From the group.
  // Notes whether `core` leads. REQUIRES: End is called before the core is destroyed.
  void Follow(const raft::Core& core) {
    const Term led = core.role() == raft::Role::kLeader ? core.term() : Term();
    if (led != term_) OnTermChange(core);
  }
  // Fails the barriers that wait.
  void End();
  void Tick();
  void OnAppendResponse(ReplicaId from) {
    if (!waiting_.empty() && standbys_.contains(from)) Look();
  }
  bool NeedsLog(ReplicaId replica) const { return has_room_ && standbys_.contains(replica); }

 private:
  struct Standby {
    int64_t known_micros = 0;  // when this node learned that it is a standby
    // The rest is of the present term.
    LogIndex match = {};
    LogIndex skipped = {};
    // As CommitAges::LackedSince, but it keeps its value when samples are merged.
    int64_t lacks_since_micros = 0;
  };
  struct Barrier {
    LogIndex index;
    Patience patience = Patience::kUsual;
    Done done;
  };

  void OnTermChange(const raft::Core& core);
  // Updates the standbys, and ends the barriers that have nothing left to wait for.
  void Look();
  int64_t LagOf(const Standby& standby, LogIndex match) const;

  const Executor* const executor_;
  std::map<ReplicaId, Standby> standbys_;
  bool has_room_ = true;

  // While this replica leads.
  const raft::Core* core_ = nullptr;
  Term term_;
  LogIndex first_;  // the term's first entry
  std::optional<CommitAges> ages_;
  std::vector<Barrier> waiting_;  // ascending
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_STANDBY_WATCH_H_
