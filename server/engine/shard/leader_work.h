// Work that runs on a shard's leader and follows it through failovers.
//
//   Add ──▶ waits ──OnLeaderStart──▶ runs ──OnApplied, after each entry──┐
//             ▲                       │ ▲                                │
//             └─────OnLeaderStop──────┘ └────────────────────────────────┘
//
// Every replica has its own instance of a work, and only the leader's runs. A work keeps its
// progress in the log, because the next leader starts from the machine's state alone. A deposed
// leader may not know it yet, so the work's commands must be harmless when they are repeated or
// stale. A work that takes time and timers from the host's loop also runs in the simulator.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_LEADER_WORK_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_LEADER_WORK_H_

#include <functional>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "server/engine/shard/apply_barriers.h"
#include "server/engine/shard/pacing/submission.h"
#include "server/engine/shard/shard_leadership.h"

namespace holdfast {

// The host calls these on the shard's loop. They may submit commands and set timers, but must not
// block, and must not add or remove a work.
class LeaderWork {
 public:
  virtual ~LeaderWork() = default;

  // This replica leads, has applied all entries of earlier leaders, and has kOldestServedLevel.
  virtual void OnLeaderStart() = 0;
  // The leader has applied an entry. This is on the hot path: compare something cheap, and leave
  // the rest to a timer.
  virtual void OnApplied() = 0;
  // This replica has lost the leadership, the node is stopping, or the work was removed. Its timers
  // still fire, and its commands in flight are still answered.
  virtual void OnLeaderStop() = 0;
};

// Runs the works of one shard, in the order in which they were added, and is their access to it.
//
// Invariant: a work's OnLeaderStart and OnLeaderStop alternate, with OnApplied only between them.
// Thread-safety: loop-bound with its shard, except for loop().
// Ownership: Parts outlive it. A work lives until the loop has run or dropped all its tasks.
class LeaderWorkHost {
 public:
  struct Parts {
    Executor* loop = nullptr;
    const Machine* machine = nullptr;
    ShardLeadership* leadership = nullptr;
    std::function<void(Submission)> submit;
    const ApplyBarriers* barriers = nullptr;  // nullptr: there are no standbys
  };

  explicit LeaderWorkHost(Parts parts) : parts_(std::move(parts)) {}

  // Starts the work at once if this replica leads. REQUIRES: the host does not have it.
  void Add(LeaderWork* work);
  // Stops the work if it runs. The host never calls it again. REQUIRES: the host has it.
  void Remove(LeaderWork* work);

  // --- For the works.
  Executor* loop() const { return parts_.loop; }
  const Machine& machine() const { return *parts_.machine; }
  LogTime Now() const { return parts_.leadership->Now(); }
  bool has_standbys() const {
    return parts_.barriers != nullptr && parts_.barriers->has_standbys();
  }
  // Proposes a command on this replica only. If it does not lead, or another leader replaces the
  // entry, the answer is UNAVAILABLE: the next leader makes its own decision.
  void Submit(Submission submission) const;

  // --- For the shard.
  void BeginTerm();
  void Applied() {
    if (!in_term_) return StartIfDue();
    for (LeaderWork* const work : works_) work->OnApplied();
  }
  // Does nothing outside a term.
  void EndTerm();

 private:
  void StartIfDue();

  const Parts parts_;
  std::vector<LeaderWork*> works_;
  bool in_term_ = false;
  bool awaits_level_ = false;  // this replica leads, but the works have not started
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_LEADER_WORK_H_
