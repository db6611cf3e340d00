// Decides when the callers of a load generator start their jobs, and times the jobs.
//
// By default, a caller starts its next job as soon as the last one ends. With LOAD_RATE in the
// environment, that many jobs are planned for each second. Latency then counts from a job's planned
// start, so a server that stalls cannot hide by slowing its client.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_BENCH_PACER_H_
#define HOLDFAST_TESTS_BENCH_PACER_H_

#include <sys/epoll.h>
#include <sys/prctl.h>

#include <algorithm>
#include <cerrno>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <span>

#include "absl/time/time.h"
#include "base/check.h"
#include "base/monotonic_time.h"
#include "cli/bench/histogram.h"

namespace holdfast {

// Caller has a method BeginJob(MonotonicTime start).
template <class Caller>
class Pacer {
 public:
  explicit Pacer(int seconds) : seconds_(seconds) {
    if (const char* const rate = std::getenv("LOAD_RATE")) rate_ = std::strtod(rate, nullptr);
    prctl(PR_SET_TIMERSLACK, 1);
  }

  // Starts the clock.
  void Begin() { begin_ = MonotonicTime::Now(); }
  bool TimeIsUp() const { return MonotonicTime::Now() >= begin_ + absl::Seconds(seconds_); }

  // The caller has room for a job.
  void Add(Caller* caller) {
    if (rate_ > 0) return idle_.push_back(caller);
    caller->BeginJob(MonotonicTime::Now());
  }
  void EndJob(Caller* caller, MonotonicTime start) {
    latency_.Record(absl::ToInt64Microseconds(MonotonicTime::Now() - start));
    Add(caller);
  }

  // Begins the jobs that are due. False: there was none.
  bool BeginDueJobs() {
    const uint64_t before = planned_;
    for (; !idle_.empty() && NextStart() <= MonotonicTime::Now(); ++planned_) {
      idle_.front()->BeginJob(NextStart());
      idle_.pop_front();
    }
    return planned_ > before;
  }

  // Waits until a socket is ready or a job is due, and returns the events.
  std::span<epoll_event> Wait(int epoll, std::span<epoll_event> room) const {
    const absl::Duration most = absl::Milliseconds(10);
    const timespec timeout = absl::ToTimespec(
        idle_.empty() ? most
                      : std::clamp(NextStart() - MonotonicTime::Now(), absl::ZeroDuration(), most));
    const int size = static_cast<int>(room.size());
    // valgrind does not know epoll_pwait2.
    const int ready = rate_ > 0 ? epoll_pwait2(epoll, room.data(), size, &timeout, nullptr)
                                : epoll_wait(epoll, room.data(), size, 10);
    CHECK(ready >= 0 || errno == EINTR);
    return room.first(static_cast<size_t>(std::max(ready, 0)));
  }

  // Prints the fields of `holdfast bench --format json` that the benchmarks read.
  void Print() const {
    std::printf(R"({"jobs": %)" PRIu64 R"(, "jobs_per_second": %.1f, "failures": 0, )"
                R"("latency_micros": {"p50": %)" PRIu64 R"(, "p99": %)" PRIu64 "}}\n",
                latency_.count(), static_cast<double>(latency_.count()) / seconds_,
                latency_.Percentile(0.5), latency_.Percentile(0.99));
  }

 private:
  MonotonicTime NextStart() const {
    return begin_ + absl::Seconds(static_cast<double>(planned_) / rate_);
  }

  const int seconds_;
  double rate_ = 0;  // 0: as fast as the server answers
  MonotonicTime begin_;
  uint64_t planned_ = 0;
  std::deque<Caller*> idle_;
  Histogram latency_;
};

}  // namespace holdfast

#endif  // HOLDFAST_TESTS_BENCH_PACER_H_
