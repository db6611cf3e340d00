// Counts the cores that this process may use, which can be far fewer than the machine has.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_USABLE_CORES_H_
#define HOLDFAST_SERVER_CONFIG_USABLE_CORES_H_

#include <cstdint>

namespace holdfast {

// The cores in the calling thread's affinity mask, or the cgroup's quota if that is less. At
// least 1.
uint32_t UsableCores();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_USABLE_CORES_H_
