// Derives the sizes of a node's caches and buffers from one number: --memory, or the cgroup's
// limit.
//
// Caches are full in normal use, and take about a quarter together. Buffers are nearly empty in
// normal use, so they share the rest: each fits, but not all at once. No size changes the outcome
// of a logged command, so the nodes of a cluster may differ.
//
// Pure.

#ifndef HOLDFAST_SERVER_CONFIG_MEMORY_BUDGET_H_
#define HOLDFAST_SERVER_CONFIG_MEMORY_BUDGET_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/config/serve_config.h"

namespace holdfast {

// A smaller cgroup gets the sizes for this.
inline constexpr uint64_t kMemoryBytesMin = 128 << 20;

struct HostResources {
  uint64_t cgroup_bytes = 0;  // 0: no limit
  uint32_t cores = 1;
};

// The defaults are the sizes without a limit.
struct MemoryBudget {
  static constexpr uint64_t kUnlimited = UINT64_MAX;

  uint64_t total_bytes = 0;  // 0: no limit
  bool is_tight = false;     // the allocator should save memory instead of time

  uint64_t block_cache_bytes = 64 << 20;  // with RocksDB's indexes and filters
  uint64_t hot_jobs = 0;
  uint64_t unflushed_bytes = 0;
  uint64_t log_tail_bytes = kUnlimited;  // of all shards

  uint64_t in_flight_bytes = 0;  // also for each buffer of the beanstalkd port
  uint64_t in_flight_commands = 0;
  uint64_t grpc_bytes = 256 << 20;  // for each pool
  uint64_t grpc_calls = kUnlimited;
  uint64_t http_bytes = 256 << 20;
  uint64_t connections = kUnlimited;
  uint64_t grpc_connections = kUnlimited;  // among those

  uint64_t peer_send_bytes = 64 << 20;  // entries for one node
  uint64_t all_peers_send_bytes = 512 << 20;
  uint64_t peer_receive_bytes = 8 << 20;  // of one stream

  uint64_t push_bytes = kUnlimited;  // of all shards
  uint64_t push_connections = 8192;

  uint64_t loops = 1;
  uint64_t beanstalk_loops = 1;
  uint64_t readers = 2;  // and as many for large payloads
  uint64_t compactions = 1;
  uint64_t flushers = 1;

  // Why the node may exceed `total_bytes` or its cgroup's limit.
  std::vector<std::string> warnings;
};

// A setting that the operator gave keeps its value.
MemoryBudget PlanMemory(const ServeConfig& config, const HostResources& host);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_MEMORY_BUDGET_H_
