// The leases of one push queue: reserves jobs and reads their statuses, and gives jobs back.
//
// While the queue has jobs, several reserves are in flight, and their jobs are passed on in order.
// Otherwise, one reserve waits.
//
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it, and it outlives its calls.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_INTAKE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_INTAKE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/services/push/loop_calls.h"

namespace holdfast {

struct TakenJob {
  Job job = {};
  PayloadRef payload = {};
  PushStatuses statuses = {};  // as stored, at the revision job.releases
};

// Malformed statuses count as none, so the job is pushed to everybody again.
PushStatuses StoredStatusesOf(const JobView& view);

class PushIntake {
 public:
  struct Parts {
    Executor* loop = nullptr;
    Engine* engine = nullptr;
    LoopCalls* calls = nullptr;
    std::string queue = {};
    std::function<void(TakenJob)> on_job = {};
    // False: reserved jobs wait here until a later PassOn.
    std::function<bool()> may_pass_on = {};
  };
  struct Demand {
    uint64_t jobs = 0;       // including those that have been asked for
    uint64_t available = 0;  // in the queue, as far as is known
    // A reserve would take a run of one group, whose jobs must not be sent side by side.
    bool one_by_one = false;
    Holder holder = {};
    LogDuration lease = {};
  };

  explicit PushIntake(Parts parts);

  // Sends the jobs that were given back, and then reserves. With no demand, a waiting reserve ends.
  void Pump(const Demand& demand);
  // Calls on_job for the jobs that are complete, in their order.
  void PassOn();
  // The waiting reserve ends, so that the next one can have other terms.
  void CancelWait();
  // The hand-out will leave no trace.
  void GiveBack(const Job& job) { returns_.push_back({.job = job, .queue = {}}); }
  // The job is ready again, and its group hands out nothing for at least this long. This counts as
  // an attempt, but not as a failure.
  void HoldGroup(const Job& job, LogDuration hold);

  bool has_returns() const {
    return !returns_.empty() || !holds_.empty() || !failed_returns_.empty();
  }
  // Not 0: Pump does nothing before this monotonic time, because a call has failed.
  int64_t rest_until() const { return rest_until_; }

 private:
  struct Batch {
    uint32_t asked = 0;
    size_t answers_left = 1;  // the reserve's, and then those about statuses
    std::vector<TakenJob> jobs = {};
  };

  void SendReturns();
  void SubmitReturn(const Command& command);
  void Reserve(const Demand& demand, uint32_t jobs, bool waits);
  void OnReserved(Batch* batch, ExecuteResult result);
  void OnStatuses(TakenJob* taken, const JobResult& result);
  void Rest();

  const Parts parts_;
  std::deque<Batch> batches_;
  uint64_t asked_ = 0;  // by all of them
  ReserveId waiting_;   // 0: no reserve waits
  bool is_cancelled_ = false;
  bool was_empty_ = false;  // the last reserve found nothing, whatever the queue's counts say
  int64_t rest_until_ = 0;
  std::vector<Grant> returns_;
  std::vector<ReleaseCommand> holds_;
  // The holder stays open, so a return that failed is repeated. Otherwise its leases would expire.
  std::vector<Command> failed_returns_;
  ReturnPath return_path_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_INTAKE_H_
