// Pages of one shard's batches and of its outbox's lanes. All of them are in memory.
//
// Thread-safety: functions without state; called on the machine's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_TRAVEL_LISTS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_TRAVEL_LISTS_H_

#include "queue/machine.h"
#include "server/engine/engine.h"

namespace holdfast {

// Sets the code, `batches` and `more`.
void ListShardBatches(const Machine& machine, const BatchListQuery& query, QueryResult* result);
// Sets `lanes`, `more` and `last_departure`. Waits are counted up to `result->now`.
void ListShardLanes(const Machine& machine, const LaneListQuery& query, QueryResult* result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_TRAVEL_LISTS_H_
