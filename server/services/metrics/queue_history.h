// The last hour of the 100 busiest queues, and of the sum of all queues. It lives only in memory.
// In a placed cluster it also has the sum of each shard, so that nodes can add up their shards.
//
// Bounds: 101 series of 360 points, under 3 MB, and 150 kB for each shard.
// Thread-safety: a value.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_HISTORY_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_HISTORY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/services/metrics/queue_sample.h"
#include "server/services/metrics/queue_trends.h"

namespace holdfast {

// A list of queues shows so many points of each.
inline constexpr size_t kSparklinePoints = 30;

// -1: there was no job.
struct TimeQuantiles {
  float p50_seconds = -1;
  float p95_seconds = -1;
};

struct HistoryPoint {
  MonotonicTime time;
  std::array<float, kJobStates> jobs = {};
  float oldest_ready_seconds = 0;
  float enqueued_per_second = 0;
  float deleted_per_second = 0;
  float failed_per_second = 0;
  float done_per_second = 0;
  TimeQuantiles wait = {};
  TimeQuantiles run = {};
  // What the quantiles come from, in the series of shards. nullptr: no job was counted.
  std::shared_ptr<const JobTimes> times = nullptr;
};

// Adds series whose points are QueueHistory::kStep apart and end at the same time.
void AddHistory(std::span<const HistoryPoint> more, std::vector<HistoryPoint>* sum);

class QueueHistory {
 public:
  static constexpr absl::Duration kStep = absl::Seconds(10);

  // The history with one more point in each series. REQUIRES: IsDue(trends.time).
  QueueHistory Next(const QueueTrends& trends) const;
  bool IsDue(MonotonicTime now) const { return now - time_ >= kStep; }
  // Oldest first, and empty if the queue has no history. "": the sum of all queues.
  std::span<const HistoryPoint> Of(const std::string& queue) const;
  // One point for each kStep until `now`. A shard counts from the time when the node got it.
  std::vector<HistoryPoint> OfShards(std::span<const ShardId> shards, MonotonicTime now) const;
  // For points that come from another node.
  void Set(const std::string& queue, std::vector<HistoryPoint> points) {
    series_[queue].points = std::move(points);
  }

 private:
  struct Series {
    QueueId id;
    QueueTotals totals;                     // at the last point
    std::shared_ptr<const JobTimes> times;  // likewise
    std::vector<HistoryPoint> points;
  };
  enum class Times : uint8_t { kDrop, kKeep };
  Series Extended(const Series* known, const QueueSample& sample, MonotonicTime now,
                  Times times) const;

  MonotonicTime time_ = MonotonicTime::InfinitePast();
  absl::flat_hash_map<std::string, Series> series_;
  std::map<ShardId, Series> shards_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_HISTORY_H_
