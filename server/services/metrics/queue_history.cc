#include "server/services/metrics/queue_history.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/services/metrics/time_histograms.h"

namespace holdfast {
namespace {

constexpr size_t kQueuesWithHistory = 100;
constexpr absl::Duration kHistoryLength = absl::Hours(1);

TimeQuantiles QuantilesOf(const TimeHistogram& histogram) {
  return {.p50_seconds = QuantileSeconds(histogram, 0.5),
          .p95_seconds = QuantileSeconds(histogram, 0.95)};
}

void AddHistoryPoint(const HistoryPoint& more, HistoryPoint* sum) {
  sum->time = more.time;
  for (size_t state = 0; state < more.jobs.size(); ++state) sum->jobs[state] += more.jobs[state];
  sum->oldest_ready_seconds = std::max(sum->oldest_ready_seconds, more.oldest_ready_seconds);
  sum->enqueued_per_second += more.enqueued_per_second;
  sum->deleted_per_second += more.deleted_per_second;
  sum->failed_per_second += more.failed_per_second;
  sum->done_per_second += more.done_per_second;
  if (more.times == nullptr) return;
  JobTimes times = *more.times;
  if (sum->times != nullptr) times += *sum->times;
  sum->wait = QuantilesOf(times.wait);
  sum->run = QuantilesOf(times.run);
  sum->times = std::make_shared<JobTimes>(times);
}

}  // namespace

void AddHistory(std::span<const HistoryPoint> more, std::vector<HistoryPoint>* sum) {
  if (sum->size() < more.size()) sum->insert(sum->begin(), more.size() - sum->size(), {});
  const size_t first = sum->size() - more.size();
  for (size_t i = 0; i < more.size(); ++i) AddHistoryPoint(more[i], &(*sum)[first + i]);
}

QueueHistory::Series QueueHistory::Extended(const Series* known, const QueueSample& sample,
                                            MonotonicTime now, Times times) const {
  Series series = {.id = sample.id, .totals = sample.totals, .times = sample.times, .points = {}};
  HistoryPoint point = {.time = now};
  for (size_t state = 0; state < point.jobs.size(); ++state)
    point.jobs[state] = static_cast<float>(sample.jobs[state]);
  point.oldest_ready_seconds = static_cast<float>(sample.oldest_ready.micros()) / 1e6f;
  if (known != nullptr) {
    const Series& before = *known;
    series.points.reserve(before.points.size() + 1);
    for (const HistoryPoint& old : before.points) {
      if (now - old.time < kHistoryLength) series.points.push_back(old);
    }
    const QueueTotals growth =
        before.id == sample.id ? sample.totals - before.totals : sample.totals;
    const auto seconds = static_cast<float>(absl::ToDoubleSeconds(now - time_));
    point.enqueued_per_second = static_cast<float>(growth.enqueued) / seconds;
    point.deleted_per_second = static_cast<float>(growth.deleted) / seconds;
    point.failed_per_second = static_cast<float>(growth.failures()) / seconds;
    point.done_per_second = static_cast<float>(growth.done) / seconds;
    const JobTimes counted =
        TimesSince(before.id == sample.id ? before.times.get() : nullptr, sample.times.get());
    point.wait = QuantilesOf(counted.wait);
    point.run = QuantilesOf(counted.run);
    if (times == Times::kKeep && (point.wait.p50_seconds >= 0 || point.run.p50_seconds >= 0)) {
      point.times = std::make_shared<JobTimes>(counted);
    }
  }
  series.points.push_back(std::move(point));
  return series;
}

QueueHistory QueueHistory::Next(const QueueTrends& trends) const {
  std::vector<std::pair<uint64_t, const QueueSample*>> loads;
  loads.reserve(trends.queues.size());
  for (const QueueTrend& queue : trends.queues) {
    const QueueTotals recent = queue.recent();
    uint64_t load = recent.enqueued + recent.deleted + recent.failures();
    for (const uint64_t jobs : queue.sample.jobs) load += jobs;
    // A queue keeps its history until another is twice as busy.
    loads.emplace_back(series_.contains(queue.sample.name) ? 2 * load + 1 : load, &queue.sample);
  }
  const size_t kept = std::min(loads.size(), kQueuesWithHistory);
  std::partial_sort(loads.begin(), loads.begin() + static_cast<ptrdiff_t>(kept), loads.end(),
                    [](const auto& a, const auto& b) { return a.first > b.first; });
  loads.resize(kept);
  QueueHistory next;
  next.time_ = trends.time;
  const auto find = [](const auto& all, const auto& key) {
    const auto found = all.find(key);
    return found == all.end() ? nullptr : &found->second;
  };
  loads.emplace_back(0, &trends.all.sample);
  for (const auto& [load, sample] : loads) {
    next.series_[sample->name] =
        Extended(find(series_, sample->name), *sample, trends.time, Times::kDrop);
  }
  for (const auto& [shard, sum] : trends.shards) {
    next.shards_[shard] = Extended(find(shards_, shard), sum, trends.time, Times::kKeep);
  }
  return next;
}

std::vector<HistoryPoint> QueueHistory::OfShards(std::span<const ShardId> shards,
                                                 MonotonicTime now) const {
  std::vector<HistoryPoint> sum;
  for (const ShardId shard : shards) {
    const auto found = shards_.find(shard);
    if (found == shards_.end()) continue;
    const std::vector<HistoryPoint>& points = found->second.points;
    std::vector<HistoryPoint> even;
    auto point = points.rbegin();
    for (MonotonicTime time = now; now - time < kHistoryLength; time = time - kStep) {
      while (point != points.rend() && point->time > time) ++point;
      if (point == points.rend()) break;
      even.emplace_back(*point).time = time;
    }
    std::ranges::reverse(even);
    AddHistory(even, &sum);
  }
  return sum;
}

std::span<const HistoryPoint> QueueHistory::Of(const std::string& queue) const {
  const auto found = series_.find(queue);
  if (found == series_.end()) return {};
  return found->second.points;
}

}  // namespace holdfast
