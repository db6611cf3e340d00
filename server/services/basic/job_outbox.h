// The jobs that are leased for a basic worker, but have not been written to it yet.
//
// Invariant: each job either keeps its slot and is marked as delivered, or is given back without a
// trace.
// Bounds: the jobs of one reserve. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/monotonic_time.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/services/basic/worker_slots.h"

namespace holdfast {

class JobOutbox {
 public:
  // Of a response with several jobs.
  static constexpr size_t kResponseBytesMax = 1 << 20;

  // By default, gRPC cancels a call that sends it more.
  static constexpr size_t kClientBytesDefault = 4 << 20;

  // `engine` and `slots` outlive it.
  JobOutbox(Engine* engine, WallShift wall_shift, WorkerSlots* slots)
      : returns_(engine), wall_shift_(wall_shift), slots_(slots) {}

  // True if no job waits for a write.
  bool empty() const { return waiting_.empty(); }
  // Of the waiting jobs and the response that is being written.
  size_t bytes() const;
  // REQUIRES: it is empty.
  void Add(ExecuteResult&& reserved, MonotonicTime now);
  // Forgets a waiting job whose lease has ended.
  void Withdraw(const LeaseRef& lease);

  // The next ReserveResponse, with at most `jobs` jobs. They take their slots now. On an error,
  // none does. REQUIRES: so many slots are free, and one of the next three has followed the last
  // call.
  absl::StatusOr<std::string> TakeResponse(size_t jobs, std::string_view call);
  void Written(MonotonicTime now);
  // The node has ended the call before the worker had that response. Its jobs go back.
  void Unwritten();
  // The worker has ended it. A job that may have been too large for the worker keeps its slot, and
  // is abandoned. If it went back, it would be first again, and block the jobs behind it.
  void CutOff();

  // REQUIRES: it is not empty.
  MonotonicTime added_at() const { return added_at_; }
  // When the first waiting job has used up half of its lease.
  MonotonicTime stale_at() const { return empty() ? MonotonicTime::InfiniteFuture() : stale_at_; }
  void GiveBackWaiting();

 private:
  struct Waiting {
    Grant grant;
    PayloadRef payload;
    LeaseSpan span;
  };

  ReturnPath returns_;
  const WallShift wall_shift_;
  WorkerSlots* const slots_;
  std::vector<Waiting> waiting_;
  MonotonicTime stale_at_;
  MonotonicTime added_at_;
  HandOut writing_;
  size_t writing_bytes_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_
