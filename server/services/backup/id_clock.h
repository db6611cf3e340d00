// A whole restore or recovery cannot know of an earlier one whose cluster is lost. So it lets the
// wall clock choose its ids and tokens: the later it happens, the higher they are (ADR 45).
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_ID_CLOCK_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_ID_CLOCK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace holdfast {

// More ids than a shard, and more tokens than a job, can have used since the backup.
inline constexpr uint64_t kRestoreStep = uint64_t{1} << 32;

struct IdClock {
  absl::Time now = {};
  absl::Time source = {};  // of the backup, or of the disk's last command. Before 2025: unknown
};

// FAILED_PRECONDITION if `now` cannot be right: it is well before `source`, or the ids have no room
// for it. With more than one step, the operator has chosen the ids, and any time passes.
absl::Status CheckIdClock(const IdClock& clock, uint64_t steps);

// How far a shard's id counter advances from `next_sequence`, besides its steps of kRestoreStep.
uint64_t SkipByClock(const IdClock& clock, uint64_t next_sequence, uint32_t shards);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_ID_CLOCK_H_
