// Asks single shards, where the router would ask all of them and fail if one does.
//
// Bounds: it waits for 2 s in all.
// Thread-safety: any thread that may block and is not the engine's.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_SHARD_ANSWERS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_SHARD_ANSWERS_H_

#include <span>
#include <vector>

#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/node/node_engine.h"

namespace holdfast {

// One result for each shard, in order. UNAVAILABLE for a shard that does not answer in time.
std::vector<QueryResult> AskEachShard(NodeEngine* node, std::span<const ShardId> shards,
                                      const Query& query);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_SHARD_ANSWERS_H_
