// One Reserve call of the basic API. It sends a job for each free slot, and its LeaseKeeper looks
// after their leases (docs/adr/0049-the-basic-api.md).
//
//   kOpening ──▶ kTakingOver ──▶ kRunning ──the node stops──────────▶ kExtending ◀─┐
//                                   ├───────the node ends the call──▶ kWatching ───┤
//                                   └───────the worker leaves───────▶ kAbandoning ◀┘
//
// The first cause counts. The object outlasts its call until the keeper has nothing more to do, so
// a stopping node waits for the last extensions. In kWatching, it stays for as long as the worker
// has jobs, to notice the end of its connection.
//
// Bounds: one reserve and one write at a time. Unsent jobs count against the transport's limit on
// responses. At that limit, they go back, and the call waits for room.
// Thread-safety: loop-bound, except for the methods of LastingCall. Ownership: it deletes itself.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/monotonic_time.h"
#include "rpc/call.h"
#include "server/engine/engine.h"
#include "server/services/basic/job_outbox.h"
#include "server/services/basic/lease_keeper.h"
#include "server/services/basic/loop_tasks.h"
#include "server/services/basic/worker_slots.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"

namespace holdfast {

class ReserveStream final : private rpc::Observer, private LastingCall, private LoopTasks::Owner {
 public:
  // `environment` outlives the call.
  static void Start(const CallEnvironment* environment, rpc::Call* call);
  // These leases are about to be settled. If the holder's call is on the current loop, it reserves
  // the next jobs now, so that the commands can share an entry of the log. `queue`: the one for
  // which the caller has permission.
  static void ExpectSettlements(const Executor* loop, const Holder& holder, std::string_view queue,
                                const LeaseRefs& leases);
  // True if the call would do that at once, and this many are at least half of its slots.
  static bool IsReadyFor(const Executor* loop, const Holder& holder, size_t settlements);

 private:
  enum class Phase : uint8_t {
    kOpening,
    kTakingOver,
    kRunning,
    kWatching,
    kExtending,
    kAbandoning
  };
  enum class Writing : uint8_t { kIdle, kBusy, kFailed };
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  ReserveStream(const CallEnvironment* environment, rpc::Call* call);

  grpc::Status Open(const rpc::Received& received);
  bool has_ended() const { return phase_ > Phase::kRunning; }

  // Every event ends with it.
  void Advance() override;
  void Run(MonotonicTime now);
  void Write(MonotonicTime now);
  // False if the worker has been silent, and has not responded to a ping yet.
  bool CheckAwake(MonotonicTime now);
  void Ping(MonotonicTime now);
  int64_t SilentMicros() const;
  bool MayReserve() const;
  void Reserve();
  void Reserved(ExecuteResult&& result);
  void Hear(const EndedLease& notice);
  // REQUIRES: `phase` is one of the last three.
  void End(Phase phase, grpc::Status why);
  void WindDown(MonotonicTime now);
  void Abandon();
  // Tells the connection and the list of workers what the worker holds.
  void Publish(size_t jobs, MonotonicTime now);
  MonotonicTime NextWake() const;
  void Close();

  void OnRead(const rpc::Received* received) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(MonotonicTime deadline) override;
  void EndNow() override;
  void Abort() override;
  // The node is stopping, and repeats no command after `give_up_at`.
  void Stop(MonotonicTime give_up_at);

  const CallEnvironment* const environment_;
  rpc::Call* call_;  // nullptr after OnDone
  const std::shared_ptr<rpc::Connection> connection_;
  const std::shared_ptr<Engine> callers_engine_;
  LoopTasks tasks_;

  Phase phase_ = Phase::kOpening;
  grpc::Status why_;
  std::vector<std::string> queues_;
  bool is_stopping_ = false;
  Holder holder_;
  std::string name_;  // ReserveResponse.call
  WorkerSlots slots_;
  LeaseKeeper keeper_;
  JobOutbox outbox_;
  std::unique_ptr<WorkerPresence> presence_;  // may be nullptr
  WorkerReport reported_;
  int64_t heard_micros_ = 0;  // as the list of workers knows it
  bool is_busy_ = false;      // counted in Connection::busy_calls

  std::optional<ReserveId> reserving_;
  Writing writing_ = Writing::kIdle;
  size_t lacking_bytes_ = 0;  // the room that the last jobs did not find

  MonotonicTime reserve_at_;           // no reserve before this
  MonotonicTime write_at_;             // the next response, even without jobs
  MonotonicTime pinged_at_ = kNever;   // while the worker has not responded
  MonotonicTime end_at_ = kNever;      // before the deadline
  MonotonicTime finish_at_ = kNever;   // the worker gets its status, at the latest
  MonotonicTime give_up_at_ = kNever;  // no command is repeated after this
  // By the loop's clock.
  int64_t sent_micros_ = -1;  // of the first job after the worker was heard
  int64_t ended_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_
