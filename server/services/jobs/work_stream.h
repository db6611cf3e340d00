// One Work call: keeps reserves waiting in the engine while the worker may be given jobs, pushes
// what they grant, and executes and answers the worker's settlements.
//
//   kOpening ──Subscribe──▶ kRunning ──half-close, break, trouble──▶ kEnding ──the engine owes
//   nothing, all is told──▶ kClosed (holder closed, Finish called)
//
// Pushing may stop before: the worker asks for it, or the node drains. Then settlements go on.
//
// In files by duty: work_stream.cc decides and acts; work_stream_read.cc takes what the worker
// says; work_stream_push.cc reserves jobs for it; work_stream_write.cc tells it.
//
// Invariants: at most one read and one write are under way; it is closed by the last thread that
// acts for it; the holder is closed exactly once, after the engine's last answer; jobs granted but
// not written are returned; once `pushing_stopped` is in the outbox nothing is granted any more;
// the settlements of a job reach the engine in their order, but a touch waits for none.
// Bounds: kSettlementsMax settlements without results, then reading stops; kReservesMax reserves
// of at most kReserveJobsMax jobs out; none while granted jobs wait for a write.
// Thread-safety: thread-safe (its loop and the engine's meet here). Ownership: deletes itself in
// OnDone.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_WORK_STREAM_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_WORK_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/work.pb.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/grant_steps.h"
#include "server/services/jobs/push_budget.h"
#include "server/services/jobs/result_order.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/settlement_faults.h"
#include "server/services/jobs/settlement_line.h"
#include "server/services/jobs/work_outbox.h"

namespace holdfast {

class WorkStreamCall final : private rpc::Observer, private LastingCall {
 public:
  static constexpr uint32_t kSettlementsMax = 128;
  static constexpr int kSettlementsPerMessageMax = 100;
  static constexpr uint32_t kReservesMax = 2;
  static constexpr uint32_t kReserveJobsMax = 256;

  static void Start(const CallEnvironment& environment, rpc::Call* call);

 private:
  enum class Phase : uint8_t { kOpening, kRunning, kEnding, kClosed };

  using Settling = WorkOutbox::Settling;
  using Settled = WorkOutbox::Settled;
  using GrantedJob = WorkOutbox::GrantedJob;

  // A reserve that is out. `id` is known once the engine's Reserve has returned.
  struct Waiting {
    uint64_t number = 0;
    uint32_t jobs = 0;
    ReserveId id;
    bool cancel = false;  // as soon as the id is known
  };
  struct Timer {
    bool set = false;
  };
  // What to do next, decided under the lock and done without it: the engine may call
  // back at once.
  struct Next {
    bool read = false;
    bool write = false;
    uint64_t reserve_number = 0;  // 0: none
    uint32_t reserve_max = 0;
    std::vector<ReserveId> cancel;
    HandOut give_back;
    LeaseRefs look_at;
  };

  WorkStreamCall(const CallEnvironment& environment, rpc::Call* call)
      : environment_(environment), call_(call), returns_(environment.engine) {}

  // --- Reading. A violation ends the stream.
  grpc::Status TakeRead(const rpc::Received& received);
  Violation Take(const v1::WorkRequest& message, const SettlementFaults& faults);
  Violation Subscribe(const v1::Subscribe& message);
  Violation AddCredits(uint32_t credits);
  Violation Skip(const v1::SkippedQueues& message);
  // `fault`: why it cannot be parsed; nullptr: it could.
  void Settle(const v1::Settlement& settlement, const FieldError* fault);
  // Delete, release, bury or touch. `copy`: nullptr, or it owns the settlement, which then waits in
  // line_.
  void SettleLeases(const v1::Settlement& settlement, const FieldError* fault,
                    std::shared_ptr<const v1::Settlement> copy);
  // Request: CompleteRequest or AddStepsRequest.
  template <class Request>
  void Complete(Settling settling, const Request& request);
  // `number`: of order_.
  void Answer(uint64_t number, Settled&& settled);
  void LetGoOf(const Settled& settled) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- Pushing.
  void DecideReserve(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Reserve(uint64_t number, uint32_t max);
  void Reserved(uint64_t number, ExecuteResult&& result, GrantSteps steps);
  // Takes in what a reserve brought; REQUIRES that its Waiting is gone from waiting_.
  void TakeGrants(ExecuteResult&& result, GrantSteps steps, Next* next)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CancelReserves(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // For good. Jobs that are not written go back.
  void StopPushing(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LeaseEnded(const EndedLease& lease);
  // Notifies the worker and the registry if the stream can get no jobs for lack of credits.
  void WatchCredits() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Now and then, for leases whose ends were not told.
  void DecideLook(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Asks the engine whether the worker still holds it.
  void LookAt(const LeaseRef& lease);

  // --- Deciding and acting. Whatever happens: lock, ++acting_, change, Decide, unlock, Act.
  void Decide(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Act(Next* next);
  // True: everything is over, and the caller is the one to Close.
  bool DecideClose() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends the stream: no more reads of interest, reserves or jobs.
  void End(grpc::Status why, Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Break(Next* next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Decides again after `delay`, unless it is set already.
  void Set(Timer* timer, absl::Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Close();

  // --- Writing.
  void Write();
  // Writes in a later task of the loop. REQUIRES: `writing_` is set, which keeps the call alive.
  void WriteSoon();

  void OnRead(const rpc::Received* received) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(MonotonicTime deadline) override;
  void EndNow() override;
  void Abort() override;

  const CallEnvironment environment_;
  rpc::Call* const call_;
  ReturnPath returns_;
  // Timers hold it weakly. They run on the call's loop, like OnDone.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();

  const std::shared_ptr<SettlementLine> line_ = std::make_shared<SettlementLine>();

  // Of the write that is under way.
  WorkOutbox writing_outbox_;

  // Set by the subscription, before the first reserve; constant from then on.
  std::vector<std::string> queues_;
  LogDuration lease_;
  bool knows_waits_ = false;
  bool accepts_lapsed_ = true;
  Holder holder_;
  LeasesAtClose at_close_ = LeasesAtClose::kExpire;
  uint32_t held_jobs_max_ = 0;  // 0: the worker gives credits
  uint32_t shards_ = 1;
  std::string worker_;  // its name in records

  absl::Mutex mutex_;
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kOpening;
  int acting_ ABSL_GUARDED_BY(mutex_) = 0;  // threads that are not done with this call
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool read_all_ ABSL_GUARDED_BY(mutex_) = false;  // half-closed, or broken
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;    // nothing can be written any more
  bool vanished_ ABSL_GUARDED_BY(mutex_) = false;  // the client left before it got the status
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  grpc::Status why_ ABSL_GUARDED_BY(mutex_);  // the stream's status

  std::unique_ptr<WorkerPresence> presence_ ABSL_GUARDED_BY(mutex_);  // may be nullptr

  bool pushing_ ABSL_GUARDED_BY(mutex_) = true;  // false: StopPushing
  // Those of queues_ that the worker does not skip. While it skips all, the last such list stays.
  std::vector<std::string> wanted_queues_ ABSL_GUARDED_BY(mutex_);
  bool skips_all_ ABSL_GUARDED_BY(mutex_) = false;
  // Of `pushing_stopped`, once the worker has asked for it.
  enum class StopNotice : uint8_t { kNotAsked, kOwed, kTold };
  StopNotice stop_notice_ ABSL_GUARDED_BY(mutex_) = StopNotice::kNotAsked;
  PushBudget budget_ ABSL_GUARDED_BY(mutex_);
  bool watches_credits_ ABSL_GUARDED_BY(mutex_) = false;
  bool lacks_credits_ ABSL_GUARDED_BY(mutex_) = false;  // as presence_ knows it
  // It has never had credits, and gets a warning when first_credits_ ends.
  bool awaits_credits_ ABSL_GUARDED_BY(mutex_) = false;
  Timer first_credits_ ABSL_GUARDED_BY(mutex_);
  // True once it has been given a job that keeps a record. Until then its name is not logged.
  bool has_recorded_jobs_ ABSL_GUARDED_BY(mutex_) = false;
  bool plenty_ ABSL_GUARDED_BY(mutex_) = false;  // the last reserve got all it asked for
  uint64_t next_number_ ABSL_GUARDED_BY(mutex_) = 1;
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  // Leases that were cancelled while reserves were in flight. A late reply may still have them.
  std::vector<LeaseRef> early_ends_ ABSL_GUARDED_BY(mutex_);
  Timer pause_ ABSL_GUARDED_BY(mutex_);         // no reserve until then
  Timer look_ ABSL_GUARDED_BY(mutex_);          // for leases whose ends were missed
  size_t looking_ ABSL_GUARDED_BY(mutex_) = 0;  // LookAt that are not answered

  // Settlements without a result that may leave. By shard.
  ResultOrder<Settled> order_ ABSL_GUARDED_BY(mutex_);
  WorkOutbox outbox_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_WORK_STREAM_H_
