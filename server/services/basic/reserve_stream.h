// One Reserve call of the basic API. It sends a job for each free slot, and keeps the leases, so
// that the worker needs no timer (docs/adr/0049-the-basic-api.md).
//
//   kOpening ──request──▶ kRunning ──the node ends the call──▶ kExtending ──▶ kFinished
//                            └───────the worker leaves───────▶ kAbandoning ──▶ kFinished
//
// The first cause counts. The call finishes once the engine owes it nothing, so a stopping node
// waits for the last touches. If those take long, the worker gets the status earlier.
//
// Bounds: one reserve and one write at a time, and a touch and a read for each slot.
// Thread-safety: loop-bound, except for the methods of LastingCall. The engine's callbacks post to
// the loop. Ownership: it deletes itself in OnDone.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/monotonic_time.h"
#include "rpc/call.h"
#include "server/engine/engine.h"
#include "server/services/basic/job_outbox.h"
#include "server/services/basic/worker_slots.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"

namespace holdfast {

class ReserveStream final : private rpc::Observer, private LastingCall {
 public:
  // `environment` outlives the call.
  static void Start(const CallEnvironment* environment, rpc::Call* call);

 private:
  enum class Phase : uint8_t { kOpening, kRunning, kExtending, kAbandoning, kFinished };
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  ReserveStream(const CallEnvironment* environment, rpc::Call* call);

  grpc::Status Open(const rpc::Received& received);

  // Does all that is due. Every event ends with it.
  void Advance();
  void Write(MonotonicTime now);
  void Reserve();
  void Reserved(ExecuteResult&& result);
  void KeepLeases(MonotonicTime now);
  void Abandon();
  void Hear(const EndedLease& notice);
  // `phase`: kExtending or kAbandoning.
  void End(Phase phase, grpc::Status why);
  // Tells the connection and the list of workers what the worker holds.
  void Publish(size_t jobs);
  MonotonicTime NextWake() const;
  void WakeAt(MonotonicTime at, MonotonicTime now);
  void NoteFreeze();

  // Runs `change` and then Advance on the loop, unless the call is done by then. Any thread.
  template <class Change>
  void Post(Change change);
  // A callback for the engine that posts `then(result)`. The call stays open until then.
  template <class Result, class Then>
  auto Await(Then then);

  void OnRead(const rpc::Received* received) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(MonotonicTime deadline) override;
  void EndNow() override;
  void Abort() override;

  const CallEnvironment* const environment_;
  rpc::Call* const call_;
  // Confined to the caller. The node keeps leases in its own name, also after a token has lapsed.
  Engine* const callers_engine_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // tasks hold it weakly

  Phase phase_ = Phase::kOpening;
  grpc::Status why_;
  std::vector<std::string> queues_;
  Holder holder_;
  WorkerSlots slots_;
  JobOutbox outbox_;
  std::unique_ptr<WorkerPresence> presence_;  // may be nullptr
  WorkerReport reported_;
  bool is_busy_ = false;  // counted in Connection::busy_calls

  size_t awaited_ = 0;  // callbacks of the engine
  std::optional<ReserveId> reserving_;
  bool is_writing_ = false;  // stays set once a write has failed

  MonotonicTime reserve_at_;  // no reserve before this
  MonotonicTime write_at_;    // the next response, even without jobs
  MonotonicTime end_at_ = kNever;
  MonotonicTime abandon_at_ = kNever;
  MonotonicTime abort_at_ = kNever;
  MonotonicTime give_up_at_ = kNever;  // no command is repeated after this
  MonotonicTime wake_at_ = kNever;     // of the earliest timer
  MonotonicTime thawed_at_ = MonotonicTime::InfinitePast();
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_RESERVE_STREAM_H_
