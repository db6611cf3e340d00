// About how much disk space a copy of a shard takes.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_REPLICA_SIZE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_REPLICA_SIZE_H_

#include <cstdint>

#include "queue/machine.h"

namespace holdfast {

// An estimate of what the state store adds to a payload: a record, and its keys in the indexes.
inline constexpr uint64_t kStoredRecordBytes = 64;

// Counts the payloads and records of live and finished jobs and of the outbox, and the records of
// dedup keys and request ids. Ignores compression. Takes time in proportion to the queues.
uint64_t EstimateReplicaBytes(const Machine& machine);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_REPLICA_SIZE_H_
