// The queues, workers and limits of one run of the profile `pipelines`, and the bodies of its jobs.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_PLAN_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/queue_options.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

struct PipelinePlan {
  struct Stage {
    std::string queue = {};
    QueueOptions options = {};
    std::vector<std::string> targets = {};  // of its follow-ups
    uint64_t follow_ups_max = 1;            // of one job
  };
  struct Worker {
    std::vector<std::string> queues = {};
    uint32_t concurrency = 1;
  };

  // Each has a worker. The last is the dead letter queue, and adds no follow-ups.
  std::vector<Stage> stages;
  Stage expiring;  // it has no worker and no cap, and its jobs become dead letters
  std::vector<Worker> workers;
  uint64_t outbox_jobs_max = 0;  // 0: the default
  uint64_t full_shards = 0;      // bit n: the disks of shard n are nearly full from `full_from` on
  SimTime full_from{0};
  uint64_t quota_jobs = 0;  // 0: no limit
  uint64_t quota_bytes = 0;
  SimTime quota_from{0};  // a late quota may be far below the backlog
};

PipelinePlan DrawPipelinePlan(const Setup& setup, Prng& random);

// What a job's body says. Without padding, all bodies have the same size.
struct PipelineBody {
  uint64_t number = 0;   // unique, and below 100,000
  uint32_t hops = 0;     // how many generations of follow-ups may come after it; at most 9
  bool is_late = false;  // it was made when the disks were full already
  size_t padding = 0;

  std::string Text() const;
  // Reads only `hops` and `is_late`.
  static PipelineBody Parse(std::string_view text);
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_PLAN_H_
