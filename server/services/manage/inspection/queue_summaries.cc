#include "server/services/manage/inspection/queue_summaries.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/time/time.h"

namespace holdfast {
namespace {

constexpr int kSummaryPointsMax = 360;
constexpr int kSummaryBuckets = TimeHistogram::kBounds.size();

uint64_t SummaryAgeMs(MonotonicTime time, MonotonicTime now) {
  return static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Milliseconds(now - time), 0));
}

// Abseil would take an age above INT64_MAX for a negative one.
MonotonicTime SummaryTime(uint64_t age_ms, MonotonicTime now) {
  return now - absl::Milliseconds(static_cast<int64_t>(std::min<uint64_t>(age_ms, INT64_MAX)));
}

void FillSummaryTotals(const QueueTotals& totals, manage::v1::SummaryTotals* out) {
  out->set_enqueued(totals.enqueued);
  out->set_deleted(totals.deleted);
  out->set_timeouts(totals.timeouts);
  out->set_failed(totals.failed);
  out->set_buried(totals.buried);
  out->set_done(totals.done);
  out->set_expired(totals.expired);
}

QueueTotals ReadSummaryTotals(const manage::v1::SummaryTotals& in) {
  return {.enqueued = in.enqueued(),
          .deleted = in.deleted(),
          .timeouts = in.timeouts(),
          .failed = in.failed(),
          .buried = in.buried(),
          .done = in.done(),
          .expired = in.expired()};
}

void FillQueueSummary(const QueueTrend& queue, const QueueHistory& history, MonotonicTime now,
                      manage::v1::QueueSummary* out) {
  const QueueSample& sample = queue.sample;
  out->set_name(sample.name);
  out->set_shard(sample.shard.value());
  out->mutable_jobs()->Add(sample.jobs.begin(), sample.jobs.end());
  out->set_suspended_jobs(sample.suspended_jobs);
  out->set_set_aside_jobs(sample.set_aside_jobs);
  out->set_bytes(sample.bytes);
  out->set_finished_jobs(sample.finished_jobs);
  out->set_finished_bytes(sample.finished_bytes);
  out->set_groups(sample.groups);
  out->set_waiting_groups(sample.waiting_groups);
  out->set_stopped_groups(sample.stopped_groups);
  out->set_overridden_groups(sample.overridden_groups);
  out->set_paused_groups(sample.paused_groups);
  out->set_paused_jobs(sample.paused_jobs);
  out->set_waits_for_groups(sample.waits_for_groups);
  out->set_dead_letter_queue(sample.dead_letter_queue);
  out->set_paused(sample.paused);
  out->set_pause_reason(sample.pause_reason);
  out->set_held(sample.held);
  out->set_pushes(sample.pushes);
  out->set_down_subscribers(sample.down_subscribers);
  out->set_held_subscribers(sample.held_subscribers);
  out->set_hold_left_micros(sample.hold_left.micros());
  out->set_token_interval_micros(sample.token_interval.micros());
  out->set_oldest_ready_micros(sample.oldest_ready.micros());
  FillSummaryTotals(sample.totals, out->mutable_totals());
  FillSummaryTotals(queue.recent(), out->mutable_recent());
  out->set_recent_minutes(queue.recent_minutes);
  out->set_rise_from(queue.rise_from);
  for (const QueueProblem& problem : queue.problems) {
    manage::v1::SummaryProblem* const open = out->add_problems();
    open->set_kind(TypeOfProblem(problem.kind).name);
    open->set_age_ms(SummaryAgeMs(problem.since, now));
    open->set_message(sample.PushMessage(problem.kind));
  }
  const std::span<const HistoryPoint> points = history.Of(sample.name);
  for (const HistoryPoint& point : points.last(std::min(points.size(), kSparklinePoints))) {
    out->add_ready_history(point.jobs[static_cast<size_t>(JobState::kReady)]);
  }
}

void FillSummaryHistory(std::span<const HistoryPoint> points, MonotonicTime now,
                        manage::v1::SummarizeQueuesResponse* response) {
  for (const HistoryPoint& point : points) {
    manage::v1::SummaryPoint* const out = response->add_history();
    out->set_age_ms(SummaryAgeMs(point.time, now));
    out->mutable_jobs()->Add(point.jobs.begin(), point.jobs.end());
    out->set_oldest_ready_seconds(point.oldest_ready_seconds);
    out->set_enqueued_per_second(point.enqueued_per_second);
    out->set_deleted_per_second(point.deleted_per_second);
    out->set_failed_per_second(point.failed_per_second);
    out->set_done_per_second(point.done_per_second);
    for (const TimeQuantiles& quantiles : {point.wait, point.run}) {
      out->add_quantile_seconds(quantiles.p50_seconds);
      out->add_quantile_seconds(quantiles.p95_seconds);
    }
    if (point.times == nullptr) continue;
    for (const TimeHistogram* times : {&point.times->wait, &point.times->run}) {
      out->mutable_time_counts()->Add(times->counts.begin(), times->counts.end());
    }
  }
}

}  // namespace

manage::v1::SummarizeQueuesResponse SummarizeOwnQueues(
    const MonitorSnapshot& snapshot, const manage::v1::SummarizeQueuesRequest& request,
    MonotonicTime now, size_t page_bytes) {
  manage::v1::SummarizeQueuesResponse response;
  const QueueTrends& trends = *snapshot.trends;
  if (trends.time == MonotonicTime()) return response;
  std::set<ShardId> shards;
  for (const uint32_t number : request.shards()) {
    const bool has_copy = !snapshot.is_placed() || trends.shards.contains(ShardId(number));
    if (has_copy && shards.emplace(number).second) response.add_shards(number);
  }
  response.set_age_ms(SummaryAgeMs(trends.time, now));
  if (request.has_history()) {
    if (request.history().empty()) {
      const std::vector<ShardId> list(shards.begin(), shards.end());
      FillSummaryHistory(snapshot.history->OfShards(list, now), now, &response);
    } else {
      FillSummaryHistory(snapshot.history->Of(request.history()), now, &response);
    }
    return response;
  }
  auto queue = std::ranges::partition_point(trends.queues, [&request](const QueueTrend& each) {
    return each.sample.name <= request.after();
  });
  for (size_t bytes = 0; queue != trends.queues.end(); ++queue) {
    if (!shards.contains(queue->sample.shard)) continue;
    response.set_more(bytes >= page_bytes);
    if (response.more()) break;
    manage::v1::QueueSummary* const summary = response.add_queues();
    FillQueueSummary(*queue, *snapshot.history, now, summary);
    bytes += summary->ByteSizeLong();
  }
  return response;
}

std::optional<QueueTrend> ReadQueueSummary(const manage::v1::QueueSummary& summary,
                                           MonotonicTime now) {
  const bool has_span = summary.recent_minutes() >= 1;  // which NaN fails
  if (summary.name().empty() || summary.jobs_size() != static_cast<int>(kJobStates) || !has_span ||
      summary.ready_history_size() > static_cast<int>(kSparklinePoints)) {
    return std::nullopt;
  }
  QueueTrend queue;
  QueueSample& sample = queue.sample;
  sample.name = summary.name();
  sample.shard = ShardId(summary.shard());
  std::ranges::copy(summary.jobs(), sample.jobs.begin());
  sample.suspended_jobs = summary.suspended_jobs();
  sample.set_aside_jobs = summary.set_aside_jobs();
  sample.bytes = summary.bytes();
  sample.finished_jobs = summary.finished_jobs();
  sample.finished_bytes = summary.finished_bytes();
  sample.groups = summary.groups();
  sample.waiting_groups = summary.waiting_groups();
  sample.stopped_groups = summary.stopped_groups();
  sample.overridden_groups = summary.overridden_groups();
  sample.paused_groups = summary.paused_groups();
  sample.paused_jobs = std::min(summary.paused_jobs(), sample.count(JobState::kReady));
  sample.waits_for_groups = summary.waits_for_groups();
  sample.dead_letter_queue = summary.dead_letter_queue();
  sample.paused = summary.paused();
  sample.pause_reason = summary.pause_reason();
  sample.held = summary.held();
  sample.pushes = summary.pushes();
  sample.down_subscribers = summary.down_subscribers();
  sample.held_subscribers = summary.held_subscribers();
  sample.hold_left = LogDuration::Micros(summary.hold_left_micros());
  sample.token_interval = LogDuration::Micros(summary.token_interval_micros());
  sample.oldest_ready = LogDuration::Micros(summary.oldest_ready_micros());
  sample.totals = ReadSummaryTotals(summary.totals());
  queue.older = sample.totals - ReadSummaryTotals(summary.recent());
  queue.recent_minutes = summary.recent_minutes();
  queue.rise_from = summary.rise_from();
  for (const manage::v1::SummaryProblem& problem : summary.problems()) {
    for (size_t kind = 0; kind < std::size(kProblemTypes); ++kind) {
      if (problem.kind() != kProblemTypes[kind].name) continue;
      queue.problems.push_back(
          {static_cast<ProblemKind>(kind), SummaryTime(problem.age_ms(), now)});
      if (problem.message().empty()) continue;
      sample.push_problems.push_back({static_cast<ProblemKind>(kind), problem.message()});
    }
  }
  return queue;
}

std::optional<std::vector<HistoryPoint>> ReadSummaryHistory(
    const manage::v1::SummarizeQueuesResponse& response, MonotonicTime now) {
  if (response.history_size() > kSummaryPointsMax) return std::nullopt;
  std::vector<HistoryPoint> points;
  for (const manage::v1::SummaryPoint& in : response.history()) {
    if (in.jobs_size() != static_cast<int>(kJobStates) || in.quantile_seconds_size() != 4 ||
        (!in.time_counts().empty() && in.time_counts_size() != 2 * kSummaryBuckets)) {
      return std::nullopt;
    }
    HistoryPoint& point = points.emplace_back();
    point.time = SummaryTime(in.age_ms(), now);
    std::ranges::copy(in.jobs(), point.jobs.begin());
    point.oldest_ready_seconds = in.oldest_ready_seconds();
    point.enqueued_per_second = in.enqueued_per_second();
    point.deleted_per_second = in.deleted_per_second();
    point.failed_per_second = in.failed_per_second();
    point.done_per_second = in.done_per_second();
    point.wait = {in.quantile_seconds(0), in.quantile_seconds(1)};
    point.run = {in.quantile_seconds(2), in.quantile_seconds(3)};
    if (in.time_counts().empty()) continue;
    const auto times = std::make_shared<JobTimes>();
    std::copy_n(in.time_counts().begin(), kSummaryBuckets, times->wait.counts.begin());
    std::copy_n(in.time_counts().begin() + kSummaryBuckets, kSummaryBuckets,
                times->run.counts.begin());
    point.times = times;
  }
  return points;
}

}  // namespace holdfast
