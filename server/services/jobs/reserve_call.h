// One Reserve call: waits in the engine, and gives the jobs back if the caller is gone.
//
// Thread-safety: thread-safe (its loop and the engine's meet here). Ownership: deletes itself in
// OnDone.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_RESERVE_CALL_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_RESERVE_CALL_H_

#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/engine/engine.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"

namespace holdfast {

class ReserveCall final : private rpc::Observer, private LastingCall {
 public:
  // What one answer carries at most, so that it fits into a client's default message limit.
  static constexpr size_t kPayloadBytesMax = kReserveBytesMax;

  // `environment` outlives the call. `engine` is used in place of the environment's.
  static void Start(const CallEnvironment& environment, Engine* engine, rpc::Call* call,
                    const v1::ReserveRequest& request, v1::ReserveResponse* response);

 private:
  ReserveCall(const CallEnvironment& environment, Engine* engine, rpc::Call* call,
              v1::ReserveResponse* response)
      : environment_(environment), engine_(engine), call_(call), response_(response) {}

  void Begin(ReserveRequest&& request);
  void Answered(ExecuteResult&& result);
  // The grants as jobs of the response, as many as fit; the others are returned.
  absl::Status TellGrants(ExecuteResult* result);
  void GiveBack(absl::Span<const Grant> grants, const RequestIdentity& reserve);

  void OnCancel() override;
  void OnDone() override;
  void Drain(MonotonicTime deadline) override;
  void Abort() override;

  const CallEnvironment& environment_;
  Engine* const engine_;
  rpc::Call* const call_;
  v1::ReserveResponse* const response_;
  // Set before the engine is asked.
  RequestIdentity identity_;
  bool notes_start_ = false;
  bool knows_waits_ = false;
  MonotonicTime waits_until_;                 // in the past if the call does not wait
  std::unique_ptr<WorkerPresence> presence_;  // nullptr: the worker is anonymous

  // Written before Finish, read in OnDone.
  bool replayed_ = false;
  std::vector<Grant> told_;  // the jobs in the response, unless an earlier answer owns them

  absl::Mutex mutex_;
  ReserveId id_ ABSL_GUARDED_BY(mutex_);
  bool answered_ ABSL_GUARDED_BY(mutex_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_RESERVE_CALL_H_
