// The calls that a stopping server waits for: reserves and streams. It ends them in three steps,
// each firmer than the last: Drain, EndNow, Abort.
//
// Thread-safety: thread-safe. Ownership: calls own themselves and leave before they go.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/striped_count.h"

namespace holdfast {

class LastingCall {
 public:
  // The server is about to stop; the call ends by itself as soon as it can, at `deadline` by
  // force: EndNow. All three run under a lock of the registry, and must not call Leave.
  virtual void Drain(MonotonicTime deadline) = 0;
  // Ends with UNAVAILABLE, whatever it waits for, as soon as the engine owes it nothing.
  virtual void EndNow() {}
  // Ends without waiting for the client to read, so that unsent jobs go back.
  virtual void Abort() {}

 protected:
  ~LastingCall() = default;

 private:
  friend class CallRegistry;
  enum class Span : uint8_t { kLasting, kBrief };

  size_t registry_stripe_ = 0;
  // In the stripe's list, and guarded by its mutex.
  LastingCall* next_ = nullptr;
  LastingCall** link_ = nullptr;  // what points to this call; nullptr: it is in no list
  Span span_ = Span::kLasting;
};

class CallRegistry {
 public:
  // False: the server drains already, the call must not begin.
  bool Enter(LastingCall* call) { return Add(call, Span::kLasting); }
  // For a call that does not wait. It may begin during a drain, and gets no Drain. False: the
  // server is already waiting for its last calls.
  bool EnterBriefly(LastingCall* call) { return Add(call, Span::kBrief); }
  // Also for a call that was not let in.
  // REQUIRES: the call has submitted its last command, including the return of undelivered jobs.
  void Leave(LastingCall* call);
  void Drain(MonotonicTime deadline);
  // Blocks until no call is left. False: the deadline came first. REQUIRES: Drain was called.
  bool AwaitNone(MonotonicTime deadline);
  void EndAll();
  void AbortAll();

  bool draining() const { return draining_; }

 private:
  using Span = LastingCall::Span;
  // A call enters the stripe of its thread, so that loops do not share a lock.
  struct alignas(64) Stripe {
    absl::Mutex mutex;
    LastingCall* first ABSL_GUARDED_BY(mutex) = nullptr;
  };

  bool Add(LastingCall* call, Span span);

  std::array<Stripe, kThreadStripes> stripes_;
  std::atomic<bool> draining_ = false;
  std::atomic<bool> awaited_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_
