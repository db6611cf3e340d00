#include "server/daemon/serve_memory.h"

#include <malloc.h>
#include <spdlog/spdlog.h>
#include <sys/prctl.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <thread>

#include "server/config/cgroup_limits.h"
#include "server/config/usable_cores.h"

namespace holdfast {

MemoryBudget PlanNodeMemory(const ServeConfig& config) {
  const uint32_t cores = UsableCores();
  MemoryBudget budget = PlanMemory(config, {.cgroup_bytes = CgroupMemoryBytes(), .cores = cores});
  if (const uint32_t all = std::thread::hardware_concurrency(); cores < all) {
    spdlog::info("sized for {} of the machine's {} cores (the CPU affinity and the cgroup's quota)",
                 cores, all);
  }
  if (budget.total_bytes == 0) return budget;
  spdlog::info(
      "sized for {} MiB of memory ({}): {} MiB of cache, {} hot jobs, {} MiB unflushed, {} MiB and "
      "{} commands in flight",
      budget.total_bytes >> 20, config.memory_bytes.has_value() ? "--memory" : "the cgroup's limit",
      budget.block_cache_bytes >> 20, budget.hot_jobs, budget.unflushed_bytes >> 20,
      budget.in_flight_bytes >> 20, budget.in_flight_commands);
  for (const std::string& warning : budget.warnings) spdlog::warn("{}", warning);
  return budget;
}

// NOLINTBEGIN(concurrency-mt-unsafe): mallopt, before the node starts its threads.
void TuneAllocator(const MemoryBudget& budget) {
  // What one thread allocates another frees here, so an arena a thread only fragments memory.
  mallopt(M_ARENA_MAX, 4);
  // After a large body, glibc would keep up to 64 MiB at the top of each arena, out of the
  // trimmer's reach. Fixing that threshold also fixes the one for mmap, which must not stay at 128
  // KiB. A mapped block costs page faults, but leaves no hole.
  mallopt(M_TRIM_THRESHOLD, 4 << 20);
  mallopt(M_MMAP_THRESHOLD, budget.is_tight ? 2 << 20 : 32 << 20);
  // After a flush, glibc would merge all small free blocks at once, and stop a loop for 100 ms.
  mallopt(M_MXFAST, 0);
  // Huge pages would fill the holes again, and give each stack 2 MiB.
  if (budget.is_tight) prctl(PR_SET_THP_DISABLE, 1L, 0L, 0L, 0L);
}
// NOLINTEND(concurrency-mt-unsafe)

void SizeEngine(const MemoryBudget& budget, NodeEngine::Options* options) {
  options->readers = std::min(static_cast<uint32_t>(budget.readers), options->shards);
  options->hot_jobs_max = budget.hot_jobs;
  options->flush.threads = static_cast<uint32_t>(budget.flushers);
  options->flush.unflushed_bytes = budget.unflushed_bytes;
  options->unflushed_bytes_max = 2 * budget.unflushed_bytes;
  options->admission.bytes_max = static_cast<int64_t>(budget.in_flight_bytes);
  options->admission.commands_max = static_cast<int64_t>(budget.in_flight_commands);
  options->tail_bytes_max =
      std::min(options->tail_bytes_max, budget.log_tail_bytes / options->shards);
  // One shard must not fill the queue to a follower.
  options->inflight_bytes_max = budget.peer_send_bytes / 4;
}

}  // namespace holdfast
