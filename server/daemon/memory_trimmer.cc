#include "server/daemon/memory_trimmer.h"

#include <malloc.h>
#include <pthread.h>

#include <ctime>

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

absl::Duration CpuTimeOf(clockid_t clock) {
  timespec time = {};
  clock_gettime(clock, &time);
  return absl::DurationFromTimespec(time);
}

}  // namespace

MemoryTrimmer::MemoryTrimmer() : thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "trimmer");
}

MemoryTrimmer::~MemoryTrimmer() {
  stop_.Notify();
  thread_.join();
}

void MemoryTrimmer::Run() {
  absl::Duration cpu_before;
  absl::Duration cpu_due;
  int looks = 0;
  while (!stop_.WaitForNotificationWithTimeout(kTrimLookEvery)) {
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
