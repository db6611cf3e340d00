#include "server/config/usable_cores.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <thread>

#include "server/config/cgroup_limits.h"

namespace holdfast {

uint32_t UsableCores() {
  uint64_t cores = std::thread::hardware_concurrency();
  // The call fails if the mask is shorter than the kernel's, which can have 8,192 bits.
  std::array<cpu_set_t, 8> mask = {};
  if (sched_getaffinity(0, sizeof(mask), mask.data()) == 0) {
    cores = static_cast<uint64_t>(CPU_COUNT_S(sizeof(mask), mask.data()));
  }
  if (const uint64_t quota = CgroupCores(); quota != 0) cores = std::min(cores, quota);
  return std::max(static_cast<uint32_t>(cores), 1u);
}

}  // namespace holdfast
