// The calls that a stopping server waits for: reserves and streams. It ends them in three steps,
// each firmer than the last: Drain, EndNow, Abort.
//
// Thread-safety: thread-safe. Ownership: calls own themselves and leave before they go.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_

#include <cstddef>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"

namespace holdfast {

class LastingCall {
 public:
  // The server is about to stop; the call ends by itself as soon as it can, at `deadline` by
  // force: EndNow. All three run under the registry's lock, and must not call Leave.
  virtual void Drain(MonotonicTime deadline) = 0;
  // Ends with UNAVAILABLE, whatever it waits for, as soon as the engine owes it nothing.
  virtual void EndNow() {}
  // Ends without waiting for the client to read, so that unsent jobs go back.
  virtual void Abort() {}

 protected:
  ~LastingCall() = default;
};

class CallRegistry {
 public:
  // False: the server drains already, the call must not begin.
  bool Enter(LastingCall* call) ABSL_LOCKS_EXCLUDED(mutex_);
  // For a call that does not wait. It may begin during a drain, and gets no Drain. False: the
  // server is already waiting for its last calls.
  bool EnterBriefly(LastingCall* call) ABSL_LOCKS_EXCLUDED(mutex_);
  // REQUIRES: the call has submitted its last command, including the return of undelivered jobs.
  void Leave(LastingCall* call) ABSL_LOCKS_EXCLUDED(mutex_);
  void Drain(MonotonicTime deadline) ABSL_LOCKS_EXCLUDED(mutex_);
  // Blocks until no call is left. False: the deadline came first.
  bool AwaitNone(MonotonicTime deadline) ABSL_LOCKS_EXCLUDED(mutex_);
  void EndAll() ABSL_LOCKS_EXCLUDED(mutex_);
  void AbortAll() ABSL_LOCKS_EXCLUDED(mutex_);

  bool draining() const ABSL_LOCKS_EXCLUDED(mutex_);
  size_t size() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  enum class Span : uint8_t { kLasting, kBrief };

  mutable absl::Mutex mutex_;
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  bool awaited_ ABSL_GUARDED_BY(mutex_) = false;
  absl::flat_hash_map<LastingCall*, Span> calls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_CALL_REGISTRY_H_
