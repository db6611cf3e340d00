// Lets the jobs of each group reach the subscribing queues in order.
//
// The outbox keeps the order in which copies are logged. Any one command can be rejected while the
// next succeeds, so a job gets the *turn* to log its copies only once no earlier job of its group
// owes one:
//
//   where the earlier job is        what the later job does
//   held by this pusher             waits for the turn, or goes back if the earlier one does
//   ready, or on its way there      goes back, and is reserved again in order
//   reserved by another holder,     goes back with a hold on the group
//   or delayed by an expired lease
//
// The jobs that wait behind it get their turns with it, as a *chain*. Each entry of a chain
// succeeds only after the one before it (SettlePushCommand::next), so they can share a commit. If
// one is rejected, the later jobs go back.
//
// A job that finds no room also goes back with a hold. A job that owes a copy is never put aside,
// and has no note unless its copies need several commands. So a new leader can tell all this from
// the machine's rows, and nothing here must outlast a term.
//
// Bounds: the jobs that the pusher holds. Thread-safety: loop-bound with its shard.
// Ownership: a job is removed before it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_COPY_ORDER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_COPY_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/services/push/held_job.h"
#include "server/services/push/push_route.h"

namespace holdfast {

// How long the job's group should wait. It grows with the job's returns, and with the number of
// groups that wait, so that a queue retries at most 500 groups a second.
LogDuration GroupHoldFor(const Job& job, const PushMoment& at);

class CopyOrder {
 public:
  // About all jobs that the pusher holds, whether or not they owe a copy.
  struct Parts {
    std::function<bool(const Job&)> is_held = {};
    // Those of a group that are certainly reserved, but not in the machine's memory.
    std::function<uint64_t(const Machine&, GroupId)> count_cold = {};
  };
  struct Scene {
    const Machine* machine = nullptr;
    const QueueRecord* queue = nullptr;  // nullptr: the pusher has retired, or the queue is gone
    const PushRoute* route = nullptr;
    Holder holder = {};
    bool is_paused = false;
    // Reserved jobs that are not in memory only await acknowledgements.
    bool trusts_cold_jobs = false;
  };
  using Jobs = std::vector<std::shared_ptr<HeldJob>>;
  struct Turns {
    Jobs closed;
    std::vector<Jobs> chains;  // none is empty
  };

  explicit CopyOrder(Parts parts) : parts_(std::move(parts)) {}

  // These three ignore the jobs that it does not order.
  void Add(HeldJob* job);
  void Remove(const HeldJob& job);
  // The job has got its turn, or may have logged its last copy.
  void Recheck(const HeldJob& job);

  // The caller must advance the closed jobs, and give at least the first of each chain its turn.
  Turns PassTurns(const Scene& scene);

  // True if PassTurns has something to look at.
  bool is_due() const { return !due_.empty(); }
  // The jobs that wait for their turn, as of the last PassTurns.
  uint64_t waiting() const { return waiting_; }

 private:
  struct Waiter {
    HeldJob* job = nullptr;
    bool is_checked = false;  // no earlier job outside of the line owes a copy
  };
  struct Line {
    std::map<std::pair<SetKey, LeaseToken>, Waiter> jobs;
    SetKey left = SetKey::Max();  // the first job that has gone back since the last look
    uint64_t waiting = 0;
  };
  // The first job of a group that may owe a copy, and is not held.
  struct Obstacle {
    SetKey place = SetKey::Max();
    bool lasts = false;  // the next reserve would not get it
  };

  void PassTurn(GroupId group, const Scene& scene, Line* line, Turns* turns) const;
  Obstacle FindObstacle(GroupId group, const Scene& scene) const;

  const Parts parts_;
  std::map<GroupId, Line> lines_;
  std::set<GroupId> due_;
  uint64_t waiting_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_COPY_ORDER_H_
