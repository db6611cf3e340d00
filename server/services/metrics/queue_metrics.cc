#include "server/services/metrics/queue_metrics.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/services/metrics/time_histograms.h"

namespace holdfast {
namespace {

// A node does not learn that a remote queue was deleted.
constexpr absl::Duration kRemoteQueueIsListedFor = absl::Hours(1);

}  // namespace

std::vector<QueueMetrics::Ranked> QueueMetrics::Rank(const std::vector<QueueSample>& queues) {
  absl::flat_hash_map<std::string, Previous> current;
  current.reserve(queues.size());
  std::vector<Ranked> ranked;
  ranked.reserve(queues.size());
  for (const QueueSample& queue : queues) {
    // A restart or a new replica must not look like a burst of jobs, so it only sets the baseline.
    QueueTotals before = series_.empty() || queue.has_moved_here ? queue.totals : QueueTotals();
    const auto known = previous_.find(queue.name);
    if (known != previous_.end() && known->second.id == queue.id) before = known->second.totals;
    const QueueTotals growth = queue.totals - before;
    uint64_t load = growth.enqueued + growth.deleted;
    for (const uint64_t jobs : queue.jobs) load += jobs;
    if (series_.contains(queue.name)) load = 2 * load + 1;
    ranked.push_back({.queue = &queue, .growth = growth, .load = load});
    current[queue.name] = {.id = queue.id, .totals = queue.totals};
  }
  previous_ = std::move(current);
  const auto listed = static_cast<ptrdiff_t>(std::min(listed_max_, ranked.size()));
  const auto is_busier = [](const Ranked& a, const Ranked& b) {
    return a.load != b.load ? a.load > b.load : a.queue->name < b.queue->name;
  };
  // The sum of the others cannot show a pause, so paused queues get up to a tenth of the places.
  const auto paused_end = std::partition(ranked.begin(), ranked.end(), [](const Ranked& each) {
    return each.queue->paused && each.queue->count(JobState::kReady) > 0;
  });
  const auto rest = std::min(paused_end, ranked.begin() + (listed + 9) / 10);
  std::nth_element(ranked.begin(), rest, paused_end, is_busier);
  std::nth_element(rest, ranked.begin() + listed, ranked.end(), is_busier);
  return ranked;
}

void QueueMetrics::Update(const std::vector<QueueSample>& queues, const HandOutsByQueue& hand_outs,
                          Scope scope, MonotonicTime now) {
  const std::vector<Ranked> ranked = Rank(queues);
  std::map<std::string, Series> before = std::exchange(series_, {});
  Series& others = series_[kOtherQueues];
  others.hand_outs = before[kOtherQueues].hand_outs;
  QueueSample& sum = others.sample;
  sum.totals = before[kOtherQueues].sample.totals;
  for (size_t i = 0; i < ranked.size(); ++i) {
    const QueueSample& queue = *ranked[i].queue;
    // If its shard has moved here, its counters go on.
    if (const auto moved = remote_.extract(queue.name)) {
      before[queue.name].hand_outs = moved.mapped().hand_outs;
    }
    if (i < listed_max_) {
      series_[queue.name] = {.sample = queue, .hand_outs = before[queue.name].hand_outs};
      continue;
    }
    sum.Include(queue);
    sum.totals = sum.totals + ranked[i].growth;
  }
  HandOutsByQueue of_remote;
  for (const auto& [name, counts] : hand_outs) {
    if (const auto listed = series_.find(name); listed != series_.end()) {
      listed->second.hand_outs += counts;
    } else if (scope == Scope::kSomeShards && !previous_.contains(name)) {
      of_remote[name] = counts;
    } else {
      others.hand_outs += counts;
    }
  }
  UpdateRemote(of_remote, before, now);
}

void QueueMetrics::UpdateRemote(const HandOutsByQueue& recent,
                                const std::map<std::string, Series>& before, MonotonicTime now) {
  std::vector<std::pair<uint64_t, std::string>> by_load;
  for (const auto& [name, counts] : recent) {
    by_load.emplace_back(remote_.contains(name) ? 2 * counts.jobs + 1 : counts.jobs, name);
  }
  for (const auto& [name, queue] : remote_) {
    if (!recent.contains(name) && now - queue.last_hand_out < kRemoteQueueIsListedFor) {
      by_load.emplace_back(0, name);
    }
  }
  std::ranges::sort(by_load, std::greater());
  std::map<std::string, Remote> old = std::exchange(remote_, {});
  for (const auto& [load, name] : by_load) {
    const auto counts = recent.find(name);
    if (remote_.size() == listed_max_) {
      if (counts != recent.end()) series_[kOtherQueues].hand_outs += counts->second;
      continue;
    }
    Remote& queue = remote_[name] = old[name];
    if (counts == recent.end()) continue;
    // If its shard has moved away, its counters go on.
    if (const auto moved = before.find(name); moved != before.end()) {
      queue.hand_outs = moved->second.hand_outs;
    }
    queue.hand_outs += counts->second;
    queue.last_hand_out = now;
  }
}

void QueueMetrics::WriteStates(const Labelled& all, MetricsText* text) {
  constexpr const char* kStateLabels[kJobStates] = {",state=\"ready\"", ",state=\"delayed\"",
                                                    ",state=\"reserved\"", ",state=\"buried\""};
  text->Gauge("holdfast_queue_jobs", "Jobs by state: ready, delayed, reserved or buried.");
  for (const auto& [label, queue] : all) {
    for (size_t state = 0; state < std::size(kStateLabels); ++state) {
      text->Value(queue->sample.jobs[state], label + kStateLabels[state]);
    }
  }
  text->Gauge("holdfast_queue_suspended_jobs",
              "Delayed jobs that wait for children, timers or messages.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.suspended_jobs, label);
  text->Gauge("holdfast_queue_set_aside_jobs", "Delayed jobs that wait for a newer worker.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.set_aside_jobs, label);
  text->Gauge("holdfast_queue_awaits_answers", "1 if the ready jobs look like approvals.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.awaits_answers ? 1 : 0, label);
  text->Gauge("holdfast_queue_holds_dead_letters",
              "1 if the first and last ready jobs are dead letters, and no worker takes them.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.holds_letters ? 1 : 0, label);
}

void QueueMetrics::WriteMetrics(MetricsText* text) const {
  Labelled all;
  all.reserve(series_.size());
  for (const auto& [name, series] : series_) all.emplace_back(MetricLabel("queue", name), &series);

  text->Gauge("holdfast_queues", "Queues in this node's replicas, listed or not.")
      .Value(previous_.size());
  WriteStates(all, text);
  text->Gauge("holdfast_queue_payload_bytes", "Size of the jobs, as --max-bytes counts it.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.bytes, label);
  text->Gauge("holdfast_queue_paused", "1 if the queue is paused.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.paused ? 1 : 0, label);
  text->Gauge("holdfast_queue_held", "1 if a worker has put the queue on hold.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.held ? 1 : 0, label);
  text->Gauge("holdfast_queue_alert_age_seconds",
              "The age above which the queue is late. 0: none.");
  for (const auto& [label, queue] : all) text->Micros(queue->sample.alert_age.micros(), label);
  text->Gauge("holdfast_queue_oldest_ready_age_seconds",
              "How long the oldest ready job outside paused groups has waited, at least.");
  for (const auto& [label, queue] : all) text->Micros(queue->sample.oldest_ready.micros(), label);
  text->Counter("holdfast_queue_enqueued_total", "Jobs enqueued.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.enqueued, label);
  text->Counter("holdfast_queue_deleted_total",
                "Jobs deleted for any reason, purged or moved, and dead letters that have left.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.deleted, label);
  text->Counter("holdfast_queue_timeouts_total", "Leases that expired.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.timeouts, label);
  text->Counter("holdfast_queue_failed_total", "Attempts that a worker reported as failed.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.failed, label);
  text->Counter("holdfast_queue_buried_total", "Jobs buried, for any reason.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.buried, label);

  text->Counter("holdfast_queue_expired_total",
                "Jobs whose ttl ended. They also count as deleted or buried, but never as done.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.expired, label);
  const auto of_groups = [&](auto field) {
    for (const auto& [label, queue] : all) {
      if (queue->sample.groups > 0) text->Value(static_cast<uint64_t>(queue->sample.*field), label);
    }
  };
  text->Gauge("holdfast_queue_groups",
              "Groups. Only queues with groups have the metrics of groups.");
  of_groups(&QueueSample::groups);
  text->Gauge("holdfast_queue_waiting_groups", "Groups that have ready jobs and must wait.");
  of_groups(&QueueSample::waiting_groups);
  text->Gauge("holdfast_queue_stopped_groups", "Groups whose ready jobs wait for a buried one.");
  of_groups(&QueueSample::stopped_groups);
  text->Gauge("holdfast_queue_overridden_groups", "Groups with their own limits or a pause.");
  of_groups(&QueueSample::overridden_groups);
  text->Gauge("holdfast_queue_paused_groups", "Groups that are paused.");
  of_groups(&QueueSample::paused_groups);
  text->Gauge("holdfast_queue_paused_group_jobs", "Ready jobs of paused groups.");
  of_groups(&QueueSample::paused_jobs);
  text->Gauge("holdfast_queue_waits_for_groups", "1 if all ready jobs wait for their groups.");
  of_groups(&QueueSample::waits_for_groups);

  text->Gauge("holdfast_queue_waiting_workers",
              "Reserves that wait for a job at this node, if the queue exists.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.waiting_workers, label);
  WriteHandOuts(text);
  WriteFinished(all, text);
}

void QueueMetrics::WriteHandOuts(MetricsText* text) const {
  std::vector<std::pair<std::string, const HandOuts*>> all;
  all.reserve(series_.size() + remote_.size());
  for (const auto& [name, queue] : series_)
    all.emplace_back(MetricLabel("queue", name), &queue.hand_outs);
  for (const auto& [name, queue] : remote_)
    all.emplace_back(MetricLabel("queue", name), &queue.hand_outs);
  text->Counter("holdfast_queue_handed_out_total", "Jobs handed out to this node's workers.");
  for (const auto& [label, counts] : all) text->Value(counts->jobs, label);
  text->Counter("holdfast_queue_retries_total",
                "Hand-outs at this node that were not first attempts.");
  for (const auto& [label, counts] : all) text->Value(counts->retries, label);
  text->Histogram("holdfast_queue_wait_duration_seconds",
                  "Time from ready to the first hand-out, at this node.");
  for (const auto& [label, counts] : all) text->Buckets(kWaitBounds, counts->waits, label);
}

void QueueMetrics::WriteFinished(const Labelled& all, MetricsText* text) {
  text->Gauge("holdfast_queue_finished_jobs", "Records of finished jobs.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.finished_jobs, label);
  text->Gauge("holdfast_queue_finished_bytes", "Size of the records of finished jobs.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.finished_bytes, label);
  text->Counter("holdfast_queue_unread_messages_total", "Messages that their jobs never received.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.unread_messages, label);
  text->Counter("holdfast_queue_done_total",
                "Jobs that their workers finished since this node started.");
  for (const auto& [label, queue] : all) text->Value(queue->sample.totals.done, label);
  text->Histogram("holdfast_queue_run_duration_seconds",
                  "Time from the last hand-out until the job was done.");
  for (const auto& [label, queue] : all) {
    if (const auto& times = queue->sample.times) {
      text->Buckets(kWaitBounds, ByWaitBounds(times->run), label);
    }
  }
}

}  // namespace holdfast
