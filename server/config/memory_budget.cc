#include "server/config/memory_budget.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/quantity.h"

namespace holdfast {
namespace {

constexpr uint64_t kTightBelowBytes = 1 << 30;
// A body is copied on its way through the ports, the log, the store and its compactions.
constexpr uint64_t kMemoryPerBodyByte = 16;
// A flag may exceed its share by this factor without a warning.
constexpr uint64_t kToleratedShares = 2;

struct MemoryShare {
  uint64_t MemoryBudget::*size;
  uint64_t divisor;  // bytes of memory for each unit of the size
  uint64_t min = 1;
  const char* flag = nullptr;
  bool is_explicit = false;
};

// About twice what an idle connection takes.
constexpr uint64_t kMemoryPerConnection = 12 << 10;
constexpr uint64_t kMemoryPerGrpcConnection = 32 << 10;
constexpr uint64_t kMemoryPerTlsConnection = 96 << 10;

uint64_t MemoryPerConnection(const ServeConfig& config) {
  bool has_tls = !config.tls.directory.empty() || !config.tls.shared.cert.empty();
  for (const auto& listener : config.tls.listeners) has_tls = has_tls || !listener.cert.empty();
  return has_tls ? kMemoryPerTlsConnection : kMemoryPerConnection;
}

std::vector<MemoryShare> MemorySharesOf(const ServeConfig& config) {
  // The largest message must pass while small ones are in flight.
  const uint64_t message = std::max<uint64_t>(16 << 20, config.body_bytes_max + (64 << 10));
  using Budget = MemoryBudget;
  return {
      {&Budget::block_cache_bytes, 16},
      {&Budget::hot_jobs, 4 << 10, 1, "--max-hot-jobs", config.hot_jobs_is_explicit},
      {&Budget::unflushed_bytes, 42, 1, "--unflushed-bytes", config.unflushed_is_explicit},
      {&Budget::log_tail_bytes, 16},
      {&Budget::in_flight_bytes, 8, message * 3 / 2, "--max-in-flight-bytes",
       config.in_flight_bytes_is_explicit},
      {&Budget::in_flight_commands, 8 << 10, 1, "--max-in-flight-commands",
       config.in_flight_commands_is_explicit},
      {&Budget::grpc_bytes, 4, 5 * message},
      {&Budget::grpc_calls, 4 << 10},
      {&Budget::http_bytes, 8, 3 * message},
      {&Budget::connections, MemoryPerConnection(config), 1, "--max-connections",
       config.connections_max != 0},
      {&Budget::grpc_connections, kMemoryPerGrpcConnection, config.connections_max},
      {&Budget::peer_send_bytes, 16},
      {&Budget::all_peers_send_bytes, 4},
      {&Budget::peer_receive_bytes, 64},
      {&Budget::push_bytes, 8},
      {&Budget::push_connections, 256 << 10},
      {&Budget::loops, 128 << 20, 2, "--loops", config.loops != 0},
      {&Budget::beanstalk_loops, 128 << 20},
      {&Budget::readers, 256 << 20, 2},
      {&Budget::compactions, 512 << 20, 1, "--compactions", config.compactions != 0},
      {&Budget::flushers, 256 << 20, 1, "--flushers", config.flushers != 0},
  };
}

MemoryBudget BudgetWithoutLimit(const ServeConfig& config, uint32_t cores) {
  MemoryBudget budget;
  budget.hot_jobs = config.hot_jobs_max;
  budget.unflushed_bytes = config.unflushed_bytes;
  budget.in_flight_bytes = config.in_flight_bytes_max;
  budget.in_flight_commands = config.in_flight_commands_max;
  if (config.connections_max != 0) budget.connections = config.connections_max;
  // The other cores are for the log, the flush, the readers and the kernel.
  budget.loops = config.loops != 0 ? config.loops : std::clamp(cores / 2, 1u, 16u);
  // Half of the cores parse and answer, as many again are busy with the shards.
  budget.beanstalk_loops = std::clamp(cores / 2, 1u, 8u);
  budget.readers = std::clamp(cores / 2, 2u, 8u);
  // More would delay the syncs of the log, which shares their disk.
  const uint32_t writers = std::clamp(cores / 4, 1u, 4u);
  budget.compactions = config.compactions != 0 ? config.compactions : writers;
  budget.flushers = config.flushers != 0 ? config.flushers : writers;
  return budget;
}

std::vector<std::string> WarningsAboutTotal(uint64_t total, const ServeConfig& config,
                                            const HostResources& host) {
  std::vector<std::string> warnings;
  if (host.cgroup_bytes != 0 && total > host.cgroup_bytes) {
    warnings.push_back(absl::StrCat("--memory is ", SizeText(total), ", but the cgroup allows ",
                                    SizeText(host.cgroup_bytes),
                                    ": lower the flag, or raise the limit"));
  }
  if (total < kMemoryBytesMin) {
    warnings.push_back(absl::StrCat("the cgroup allows ", SizeText(total),
                                    " of memory, but a busy node needs ", SizeText(kMemoryBytesMin),
                                    ": raise the limit"));
  }
  if (const uint64_t needed = kMemoryPerBodyByte * config.body_bytes_max; needed > total) {
    warnings.push_back(absl::StrCat("jobs of ", SizeText(config.body_bytes_max), " need about ",
                                    SizeText(needed), " of memory, but the node has ",
                                    SizeText(total),
                                    ": lower --max-body-bytes (beanstalkd: -z), or add memory"));
  }
  return warnings;
}

}  // namespace

MemoryBudget PlanMemory(const ServeConfig& config, const HostResources& host) {
  MemoryBudget budget = BudgetWithoutLimit(config, host.cores);
  budget.total_bytes = config.memory_bytes.value_or(host.cgroup_bytes);
  if (budget.total_bytes == 0) return budget;
  budget.is_tight = budget.total_bytes < kTightBelowBytes;
  budget.warnings = WarningsAboutTotal(budget.total_bytes, config, host);
  // Only the flag enlarges the cache, because other processes may share a large cgroup.
  if (config.memory_bytes.has_value()) budget.block_cache_bytes = MemoryBudget::kUnlimited;
  const uint64_t total = std::max(budget.total_bytes, kMemoryBytesMin);
  for (const MemoryShare& share : MemorySharesOf(config)) {
    uint64_t& size = budget.*share.size;
    const uint64_t fitting = std::max(total / share.divisor, share.min);
    if (!share.is_explicit) {
      size = std::min(size, fitting);
    } else if (size > kToleratedShares * fitting) {
      budget.warnings.push_back(absl::StrCat(
          share.flag, " is ", size, ", but ", SizeText(budget.total_bytes),
          " of memory has room for ", fitting, ": remove the flag, or give the node more memory"));
    }
  }
  return budget;
}

}  // namespace holdfast
