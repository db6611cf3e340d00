// Finds the memory and CPU limits of this process's cgroup, in version 1 or 2 (cgroups(7)).
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_CGROUP_LIMITS_H_
#define HOLDFAST_SERVER_CONFIG_CGROUP_LIMITS_H_

#include <cstdint>
#include <string>

namespace holdfast {

// The lowest limit of the cgroup and its visible ancestors. 0: there is none, or it cannot be read.
// `root` is put before every path, for tests.
uint64_t CgroupMemoryBytes(const std::string& root = "");
// The same for the CPU quota, rounded up to whole cores.
uint64_t CgroupCores(const std::string& root = "");

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_CGROUP_LIMITS_H_
