// A thread that serves slow calls one at a time, and may block. It starts with its first call.
//
// Identities take turns, so one of them cannot starve the others.
//
// Bounds: 64 waiting calls for each identity, and 1,024 in all. Further calls, and those that have
// waited for 10 s, get OVERLOADED.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_CALL_THREAD_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_CALL_THREAD_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/net/lazy_loop.h"

namespace holdfast {

class CallThread {
 public:
  // `name`: of the thread, at most 15 characters.
  explicit CallThread(const char* name) : loop_(name) {}

  // Either runs `work`, which must finish the call sooner or later, or refuses the call.
  void Run(rpc::Call* call, std::function<void()> work);
  // The same without a call: runs either `work` or `refuse`.
  void Run(const std::string& identity, std::function<void()> work,
           std::function<void(const Failure&)> refuse);
  // As Run, but finishes the call with the result of `work`.
  void Answer(rpc::Call* call, std::function<std::optional<Failure>()> work);
  // Waits for the running work. Refuses waiting and later calls.
  void Stop();

 private:
  struct Waiting {
    std::function<void()> work;
    std::function<void(const Failure&)> refuse;
    MonotonicTime since;
  };
  Waiting TakeNext();

  std::atomic<bool> stopped_{false};
  absl::Mutex mutex_;
  std::multimap<std::string, Waiting> waiting_ ABSL_GUARDED_BY(mutex_);  // by identity
  std::string last_served_ ABSL_GUARDED_BY(mutex_);
  LazyLoop loop_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_CALL_THREAD_H_
