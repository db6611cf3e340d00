#include "server/engine/node/system_clocks.h"

#include <time.h>

#include <fstream>

namespace holdfast {
namespace {

int64_t ReadSystemClock(clockid_t clock) {
  timespec now;
  clock_gettime(clock, &now);
  return int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

}  // namespace

SystemClocks::SystemClocks() {
  std::ifstream in("/proc/sys/kernel/random/boot_id");
  std::getline(in, boot_id_);  // "" where there is no /proc
}

int64_t SystemClocks::BootMicros() const { return ReadSystemClock(CLOCK_BOOTTIME); }
int64_t SystemClocks::WallMicros() const { return ReadSystemClock(CLOCK_REALTIME); }

}  // namespace holdfast
