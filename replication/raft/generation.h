// The upper bits of a term count the forced recoveries of its group. Each recovery continues in the
// first term of the next generation.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_REPLICATION_RAFT_GENERATION_H_
#define HOLDFAST_REPLICATION_RAFT_GENERATION_H_

#include <cstdint>

#include "base/types.h"

namespace holdfast {

inline constexpr int kGenerationShift = 40;

inline uint32_t GenerationOf(Term term) {
  return static_cast<uint32_t>(term.value() >> kGenerationShift);
}

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_RAFT_GENERATION_H_
