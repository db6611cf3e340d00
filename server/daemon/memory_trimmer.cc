#include "server/daemon/memory_trimmer.h"

#include <malloc.h>
#include <pthread.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>

#include "absl/time/time.h"

namespace holdfast {
namespace {

constexpr absl::Duration kTrimLookEvery = absl::Seconds(4);
// Nearly idle: a quarter of a core.
constexpr absl::Duration kTrimIdleCpu = absl::Seconds(1);
constexpr int kTrimBusyLooksMax = 75;  // five minutes
// A trim of a fragmented heap is slow. The next one waits until the process has used this many
// times as much CPU, since it cannot have freed much without working.
constexpr int kWorkPerTrim = 2;
constexpr absl::Duration kLimitLookEvery = absl::Milliseconds(100);
constexpr int kRestPerUrgentTrim = 20;

// 0 without /proc.
uint64_t OwnResidentBytes() {
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

absl::Duration CpuTimeOf(clockid_t clock) {
  timespec time = {};
  clock_gettime(clock, &time);
  return absl::DurationFromTimespec(time);
}

}  // namespace

MemoryTrimmer::MemoryTrimmer(uint64_t limit_bytes)
    : limit_bytes_(limit_bytes), thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "trimmer");
}

MemoryTrimmer::~MemoryTrimmer() {
  stop_.Notify();
  thread_.join();
}

absl::Duration MemoryTrimmer::TrimNearLimit() {
  if (limit_bytes_ == 0) return kTrimLookEvery;
  const uint64_t before = OwnResidentBytes();
  if (before < limit_bytes_ / 8 * 5) {
    has_warned_ = false;
    return before < limit_bytes_ / 32 ? kTrimLookEvery : kLimitLookEvery;
  }
  const absl::Duration begin = CpuTimeOf(CLOCK_THREAD_CPUTIME_ID);
  malloc_trim(0);
  const absl::Duration took = CpuTimeOf(CLOCK_THREAD_CPUTIME_ID) - begin;
  if (const uint64_t after = OwnResidentBytes(); after > limit_bytes_ / 10 * 9 && !has_warned_) {
    has_warned_ = true;
    spdlog::warn(
        "the node uses {} of its {} MiB of memory: give it more, or use fewer queues, request ids "
        "or connections",
        after >> 20, limit_bytes_ >> 20);
  }
  return std::max(kLimitLookEvery, kRestPerUrgentTrim * took);
}

bool MemoryTrimmer::WatchFor(absl::Duration duration) {
  while (duration > absl::ZeroDuration()) {
    const absl::Duration rest = TrimNearLimit();
    if (stop_.WaitForNotificationWithTimeout(rest)) return false;
    duration -= rest;
  }
  return true;
}

void MemoryTrimmer::Run() {
  absl::Duration cpu_before;
  absl::Duration cpu_due;
  int looks = 0;
  while (WatchFor(kTrimLookEvery)) {
    const absl::Duration cpu = CpuTimeOf(CLOCK_PROCESS_CPUTIME_ID);
    const bool is_time = cpu - cpu_before < kTrimIdleCpu && cpu >= cpu_due;
    cpu_before = cpu;
    if (++looks < kTrimBusyLooksMax && !is_time) continue;
    looks = 0;
    const absl::Duration begin = CpuTimeOf(CLOCK_THREAD_CPUTIME_ID);
    malloc_trim(0);
    cpu_due = cpu + (1 + kWorkPerTrim) * (CpuTimeOf(CLOCK_THREAD_CPUTIME_ID) - begin);
  }
}

}  // namespace holdfast
