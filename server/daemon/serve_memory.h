// Applies a MemoryBudget to the process and its engine.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_MEMORY_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_MEMORY_H_

#include "server/config/memory_budget.h"
#include "server/config/serve_config.h"
#include "server/engine/node/node_engine.h"

namespace holdfast {

// Plans for this machine and cgroup, and logs the result.
MemoryBudget PlanNodeMemory(const ServeConfig& config);

// REQUIRES: no other thread has started.
void TuneAllocator(const MemoryBudget& budget);

// REQUIRES: `options` has its number of shards.
void SizeEngine(const MemoryBudget& budget, NodeEngine::Options* options);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_MEMORY_H_
