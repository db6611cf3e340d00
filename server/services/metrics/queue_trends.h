// Compares successive surveys to find each queue's rates and problems. The rules for all queue
// problems are in this file's source, apart from those of push_watch.h.
//
// Bounds: about 400 bytes for each queue. Thread-safety: values.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_TRENDS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_TRENDS_H_

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/monotonic_time.h"
#include "server/services/metrics/problem.h"
#include "server/services/metrics/queue_sample.h"

namespace holdfast {

struct QueueTrend {
  QueueSample sample;
  // The totals at the two marks of QueueTrends.
  QueueTotals older;
  QueueTotals newer;
  MonotonicTime counted_from;  // the totals are not known for earlier times
  double recent_minutes = 1;   // the span of recent(); at least 1
  // When a worker last held or settled a job, or could not have taken one.
  MonotonicTime attended;
  MonotonicTime last_burial = MonotonicTime::InfinitePast();
  MonotonicTime last_expiry = MonotonicTime::InfinitePast();
  // The current rise in the number of ready jobs.
  MonotonicTime rise_began;
  MonotonicTime peaked;
  uint64_t rise_from = 0;
  uint64_t peak = 0;
  std::vector<QueueProblem> problems;  // the worst first

  QueueTotals recent() const { return sample.totals - older; }
  // Converts a count of recent().
  double PerMinute(uint64_t count) const { return static_cast<double>(count) / recent_minutes; }
  // nullptr: it does not have this problem.
  const QueueProblem* Find(ProblemKind kind) const;
};

struct QueueTrends {
  MonotonicTime time;  // of the survey; the default: there has been none
  // Rates count from the older mark. The newer one replaces it when it is a minute old.
  MonotonicTime older_mark;
  MonotonicTime newer_mark;
  std::vector<QueueTrend> queues;  // by name
  // The sum of all queues. Its totals count from the first survey, and never fall.
  QueueTrend all;
  // In a placed cluster: such a sum for each shard that the survey covered.
  std::map<ShardId, QueueSample> shards;

  // The trends after one more survey. `samples`: all queues that the node has.
  QueueTrends Next(std::vector<QueueSample> samples, MonotonicTime now,
                   std::span<const ShardId> placed_shards = {}) const;
  // nullptr: the survey did not see it.
  const QueueTrend* Find(std::string_view name) const;
  // A sentence without a full stop.
  std::string Describe(const QueueTrend& queue, ProblemKind kind) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_TRENDS_H_
