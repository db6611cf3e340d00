// Makes Abseil's timed waits, and with them gRPC's timers, follow the monotonic clock.
//
// Abseil 20220623 turns each timeout into a time of the wall clock and gives that to the kernel.
// If the clock is then set back by an hour, a wait of one second takes an hour and a second. gRPC
// waits for its next timer in the same way, so its deadlines, keepalive pings and reconnects stop
// for that hour as well.
//
// Abseil lets a program replace the two functions with which its threads wait for each other: they
// are weak symbols in its library (absl/synchronization/internal/per_thread_sem.h). These are the
// same semaphore, but what is left of a timeout is taken when the wait begins, and then measured by
// the monotonic clock. Abseil 20230802 and later do so themselves for timeouts, but not for
// deadlines, which gRPC 1.51 gives them. So they need these functions too.

#include <errno.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "absl/base/config.h"

#if !defined(HOLDFAST_UNTESTED_ABSEIL) && \
    (ABSL_LTS_RELEASE_VERSION < 20220623 || ABSL_LTS_RELEASE_VERSION > 20240722)
#error "This file uses internals of Abseil 20220623 to 20240722. For another version, build with"
#error "--copt=-DHOLDFAST_UNTESTED_ABSEIL, and check that //base:monotonic_waits_test passes."
#endif

#include "absl/base/internal/thread_identity.h"
#include "absl/synchronization/internal/create_thread_identity.h"
#include "absl/synchronization/internal/kernel_timeout.h"
#include "absl/synchronization/internal/per_thread_sem.h"
#include "absl/synchronization/internal/waiter.h"
#include "base/check.h"

namespace {

using absl::base_internal::ThreadIdentity;
using absl::synchronization_internal::KernelTimeout;

constexpr int64_t kNanosPerSecond = 1'000'000'000;

// How often the thread was woken and has not noticed yet. Abseil zeroes it before the first use and
// keeps its memory after the thread's end.
std::atomic<int32_t>* SemaphoreOf(ThreadIdentity* identity) {
  static_assert(ABSL_WAITER_MODE == ABSL_WAITER_MODE_FUTEX &&
                sizeof(absl::synchronization_internal::Waiter) == sizeof(std::atomic<int32_t>));
  return reinterpret_cast<std::atomic<int32_t>*>(identity->waiter_state.data);
}

int64_t Nanos(const timespec& time) { return time.tv_sec * kNanosPerSecond + time.tv_nsec; }

int64_t NowNanos(clockid_t clock) {
  timespec now;
  clock_gettime(clock, &now);
  return Nanos(now);
}

timespec MonotonicDeadline(KernelTimeout timeout) {
#if defined(ABSL_LTS_RELEASE_VERSION) && ABSL_LTS_RELEASE_VERSION < 20230802
  const int64_t left = Nanos(timeout.MakeAbsTimespec()) - NowNanos(CLOCK_REALTIME);
#else
  // The limit, 146 years, keeps the sum below from overflowing.
  const int64_t left = std::min(Nanos(timeout.MakeRelativeTimespec()), INT64_MAX / 2);
#endif
  const int64_t nanos = NowNanos(CLOCK_MONOTONIC) + std::max<int64_t>(left, 0);
  return {.tv_sec = nanos / kNanosPerSecond, .tv_nsec = nanos % kNanosPerSecond};
}

}  // namespace

extern "C" void ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemPost)(ThreadIdentity* identity) {
  std::atomic<int32_t>* const semaphore = SemaphoreOf(identity);
  if (semaphore->fetch_add(1, std::memory_order_release) > 0) return;  // it has not slept yet
  syscall(SYS_futex, semaphore, FUTEX_WAKE_PRIVATE, 1);
}

extern "C" bool ABSL_INTERNAL_C_SYMBOL(AbslInternalPerThreadSemWait)(KernelTimeout timeout) {
  std::atomic<int32_t>* const semaphore =
      SemaphoreOf(absl::synchronization_internal::GetOrCreateCurrentThreadIdentity());
  timespec deadline = {};
  if (timeout.has_timeout()) deadline = MonotonicDeadline(timeout);
  for (;;) {
    int32_t woken = semaphore->load(std::memory_order_relaxed);
    while (woken > 0) {
      if (semaphore->compare_exchange_weak(woken, woken - 1, std::memory_order_acquire,
                                           std::memory_order_relaxed)) {
        return true;
      }
    }
    const int64_t result =
        syscall(SYS_futex, semaphore, FUTEX_WAIT_BITSET_PRIVATE, 0,
                timeout.has_timeout() ? &deadline : nullptr, nullptr, FUTEX_BITSET_MATCH_ANY);
    if (result == 0) continue;
    if (errno == ETIMEDOUT) return false;
    CHECK(errno == EAGAIN || errno == EINTR);  // woken just now, or by a signal
  }
}
