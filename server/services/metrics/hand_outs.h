// Counts of the jobs that a node gave to its workers.
//
// Thread-safety: values.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_HAND_OUTS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_HAND_OUTS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "base/metrics_text.h"
#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

// Stands for all queues that are not listed by name. No queue can have this name.
inline constexpr char kOtherQueues[] = "*";

// When the job became ready. nullopt: it came back or was kicked, and its record does not say when.
// REQUIRES: the job is ready, or was just handed out.
inline std::optional<LogTime> ReadySince(const Job& job) {
  const uint32_t current = job.state == JobState::kReserved ? 1 : 0;
  if (job.reserves > current || job.kicks > 0) return std::nullopt;
  return job.created + job.delay;
}

struct HandOuts {
  uint64_t jobs = 0;
  uint64_t retries = 0;     // of `jobs`, those that were not first attempts
  DurationHistogram waits;  // by kWaitBounds

  HandOuts& operator+=(const HandOuts& other) {
    jobs += other.jobs;
    retries += other.retries;
    waits += other.waits;
    return *this;
  }
};
using HandOutsByQueue = absl::flat_hash_map<std::string, HandOuts>;

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_HAND_OUTS_H_
