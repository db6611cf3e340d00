// The jobs that the pusher of one queue holds: logs their steps, and keeps their leases.
//
// Steps go through the Engine, so they reach the next leader too. A step that fails is tried again
// at each review.
//
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it, and it outlives its calls.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOBS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOBS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/services/push/copy_order.h"
#include "server/services/push/held_job.h"
#include "server/services/push/held_shares.h"
#include "server/services/push/loop_calls.h"
#include "server/services/push/push_board.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/push_route.h"

namespace holdfast {

class HeldJobs {
 public:
  // A lease lasts this much longer than a request may take, whatever the job's own lease length is.
  // That covers a failover. It is renewed when half of this has passed.
  static constexpr LogDuration kLeaseMargin = LogDuration::Seconds(60);

  struct Parts {
    Engine* engine = nullptr;
    LoopCalls* calls = nullptr;
    PushIntake* intake = nullptr;
    HeldShares* shares = nullptr;
    PushBoard* board = nullptr;
    std::function<PushMoment()> moment = {};
    // True if a pause or its ttl forbids sending the job.
    std::function<bool(const HeldJob&, const PushMoment&)> is_stopped = {};
  };

  explicit HeldJobs(Parts parts);

  void Add(TakenJob taken, std::shared_ptr<const PushRoute> route);
  // Takes the job's next step: it joins lines, logs an entry, or goes back. It may then be dropped.
  // Does nothing for a job that has been dropped.
  void Advance(HeldJob* job, const PushMoment& at,
               HeldJob::Repeats repeats = HeldJob::Repeats::kNo);
  void LoseLease(const LeaseRef& lease);
  // The jobs that it has begin no further request.
  void CloseAll();
  // See HeldJob::Outdate.
  void OutdateAll();
  // Lets the next jobs of each group log their copies. Call it after each answer.
  void PassTurns(const CopyOrder::Scene& scene, const PushMoment& at);
  // For all that depends on time. Call it often while there are jobs.
  void Review();
  // From this monotonic time on, a job whose step fails is dropped.
  void set_patience_end(int64_t micros) { patience_end_ = micros; }

  int64_t patience_end() const { return patience_end_; }
  const HeldLoad& load() const { return load_; }
  uint64_t awaiting_turn() const { return order_.waiting(); }

 private:
  struct Held {
    std::shared_ptr<HeldJob> job;
    int64_t since_micros = 0;
  };
  using Key = std::pair<JobId, LeaseToken>;
  using JobPtr = std::shared_ptr<HeldJob>;

  static Key KeyOf(const HeldJob& job) { return {job.job().id, job.job().token}; }
  std::vector<JobPtr> All() const;
  uint64_t CountCold(const Machine& machine, GroupId group) const;
  void BeginChain(const CopyOrder::Jobs& chain, const PushMoment& at);
  void Drop(HeldJob* job);
  void Return(HeldJob* job, const PushMoment& at);
  void OnEntry(const JobPtr& job, PushStep step, bool has_follow_ups, const ExecuteResult& result);
  void OnFailedCall(HeldJob* job, const PushMoment& at);
  void Reread(const JobPtr& job);
  void CloseStale(const PushMoment& at);
  void RenewLeases(const PushMoment& at);

  const Parts parts_;
  const size_t report_bytes_max_;
  std::map<Key, Held> jobs_;
  CopyOrder order_;
  HeldLoad load_;
  bool is_renewing_ = false;
  int64_t patience_end_ = INT64_MAX;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOBS_H_
