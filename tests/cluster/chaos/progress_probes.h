// Measures how long each of some shards takes no job, and how long a worker of all of them waits.
//
// Each shard has a queue and a producer. One worker serves all queues with a single Reserve, which
// also names an empty queue in each other shard.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PROGRESS_PROBES_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PROGRESS_PROBES_H_

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/time.h"
#include "tests/cluster/connection.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

// A name that begins with `kind`, of a queue in that shard.
std::string QueueInShard(const std::string& kind, uint32_t shard, uint32_t shards);

class ProgressProbes {
 public:
  struct Pauses {
    absl::Duration enqueue;
    absl::Duration work;
  };

  // The clients are spread over `addresses`, and never go to another node.
  ProgressProbes(const std::vector<std::string>& addresses, const std::set<uint32_t>& probed,
                 uint32_t shards);
  ~ProgressProbes() { Stop(); }

  // The longest ones, including those that have not ended.
  Pauses Stop();

 private:
  using Attempt = std::function<bool(v1::Holdfast::StubInterface*)>;
  void Repeat(const std::string& address, const Attempt& attempt, absl::Duration* longest) const;

  StopSignal stop_;
  std::vector<absl::Duration> longest_;  // of each thread; the worker's is last
  std::vector<std::thread> threads_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PROGRESS_PROBES_H_
