// The jobs that are leased for a basic worker, but have not been written to it yet.
//
// Invariant: each job is either written and marked as delivered, or given back without a trace.
// Bounds: the jobs of one reserve. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_

#include <cstddef>
#include <string>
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

  // `engine` and `slots` outlive it.
  JobOutbox(Engine* engine, WorkerSlots* slots) : returns_(engine), slots_(slots) {}

  // True if no job waits for a write.
  bool empty() const { return waiting_.empty(); }
  // REQUIRES: it is empty, and each grant has a free slot.
  void Add(ExecuteResult&& reserved, MonotonicTime now);
  // Forgets a waiting job whose lease has ended.
  void Withdraw(const LeaseRef& lease);

  // The next ReserveResponse, which may have no jobs. They take their slots now. On an error, none
  // does. REQUIRES: the last response has had its Written.
  absl::StatusOr<std::string> TakeResponse();
  // False: the worker will never see that response, so its jobs go back.
  void Written(bool ok);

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
  WorkerSlots* const slots_;
  std::vector<Waiting> waiting_;
  MonotonicTime stale_at_;
  HandOut writing_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_JOB_OUTBOX_H_
