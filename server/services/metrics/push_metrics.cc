#include "server/services/metrics/push_metrics.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

void WritePushCounters(const PushCounters& requests, const std::string& labels, MetricsText* text) {
  text->Value(requests.succeeded, labels + MetricLabel("result", "succeeded"));
  text->Value(requests.failed, labels + MetricLabel("result", "failed"));
  text->Value(requests.throttled, labels + MetricLabel("result", "throttled"));
}

void WriteSubscriberMetrics(std::vector<const SubscriberView*> subscribers, size_t listed_max,
                            MetricsText* text) {
  const auto rank = [](const SubscriberView* view) {
    return std::pair(view->condition, view->requests.succeeded + view->requests.failed);
  };
  std::ranges::stable_sort(subscribers, std::ranges::greater(), rank);
  subscribers.resize(std::min(subscribers.size(), listed_max));
  const auto labels = [](const SubscriberView* view) {
    return absl::StrCat(MetricLabel("queue", view->queue), ",",
                        MetricLabel("subscriber", view->name));
  };
  text->Counter("holdfast_push_subscriber_requests_total", "Pushes to a subscriber that ended.");
  for (const SubscriberView* view : subscribers) {
    WritePushCounters(view->requests, labels(view) + ",", text);
  }
  text->Counter("holdfast_push_subscriber_unfinished_responses_total",
                "2xx responses that had no length and did not end cleanly.");
  for (const SubscriberView* view : subscribers) text->Value(view->unfinished, labels(view));
  text->Gauge("holdfast_push_subscriber_down_seconds",
              "How long a subscriber has been down, or 0.");
  for (const SubscriberView* view : subscribers) {
    const bool is_down = view->condition == SubscriberCondition::kDown;
    text->Micros(is_down ? view->down_for.micros() : 0, labels(view));
  }
  text->Gauge("holdfast_push_subscriber_hold_seconds",
              "What is left of a subscriber's hold, or 0.");
  for (const SubscriberView* view : subscribers) {
    text->Micros(view->hold_left.micros(), labels(view));
  }
  text->Gauge("holdfast_push_subscriber_concurrency_limit",
              "How many requests a subscriber may have in flight now.");
  for (const SubscriberView* view : subscribers) text->Value(uint64_t{view->limit}, labels(view));
}

// The first one's name and failure, and the number of the others.
std::string NamesOfSubscribers(const std::vector<const SubscriberView*>& views) {
  const size_t others = views.size() - 1;
  return absl::StrCat("'", views.front()->name, "'",
                      others == 0 ? "" : absl::StrCat(" and ", others, " more"), " (",
                      views.front()->reason, ")");
}

}  // namespace

void WritePushMetrics(const std::vector<PushSnapshot>& shards, size_t listed_max,
                      MetricsText* text) {
  PushSnapshot all;
  std::vector<const SubscriberView*> subscribers;
  std::map<SubscriberCondition, uint64_t> conditions;
  uint64_t in_flight = 0;
  for (const PushSnapshot& shard : shards) {
    all.requests.succeeded += shard.requests.succeeded;
    all.requests.failed += shard.requests.failed;
    all.requests.throttled += shard.requests.throttled;
    all.jobs_done += shard.jobs_done;
    all.jobs_given_up += shard.jobs_given_up;
    all.copies += shard.copies;
    for (const SubscriberView& view : shard.subscribers) {
      subscribers.push_back(&view);
      ++conditions[view.condition];
      in_flight += view.in_flight;
    }
  }
  text->Counter(
      "holdfast_push_requests_total",
      "Pushes by result: succeeded, failed, or throttled if the receiver asked for a pause.");
  WritePushCounters(all.requests, "", text);
  text->Gauge("holdfast_push_requests_in_flight", "Pushes that wait for their answer.")
      .Value(in_flight);
  text->Counter("holdfast_push_jobs_total",
                "Pushed jobs by result: done, or given_up when their attempts ran out.");
  text->Value(all.jobs_done, MetricLabel("result", "done"));
  text->Value(all.jobs_given_up, MetricLabel("result", "given_up"));
  text->Counter("holdfast_push_copies_total", "Copies of jobs for subscribers that are queues.")
      .Value(all.copies);
  text->Gauge("holdfast_push_subscribers", "Subscribers with a URL by state: up, held or down.");
  text->Value(conditions[SubscriberCondition::kFlowing], MetricLabel("state", "up"));
  text->Value(conditions[SubscriberCondition::kOnHold], MetricLabel("state", "held"));
  text->Value(conditions[SubscriberCondition::kDown], MetricLabel("state", "down"));
  WriteSubscriberMetrics(std::move(subscribers), listed_max, text);
}

void NoteDownSubscribers(const std::vector<PushSnapshot>& shards,
                         std::vector<QueueSample>* queues) {
  std::map<std::string_view, std::vector<const SubscriberView*>> down;
  std::map<std::string_view, std::vector<const SubscriberView*>> held;
  for (const PushSnapshot& shard : shards) {
    for (const SubscriberView& view : shard.subscribers) {
      if (view.condition == SubscriberCondition::kDown) down[view.queue].push_back(&view);
      if (view.condition == SubscriberCondition::kOnHold) held[view.queue].push_back(&view);
    }
  }
  if (down.empty() && held.empty()) return;
  for (QueueSample& queue : *queues) {
    if (const auto found = down.find(queue.name); found != down.end()) {
      queue.down_for = found->second.front()->down_for;
      queue.down_subscribers = NamesOfSubscribers(found->second);
    }
    if (const auto found = held.find(queue.name); found != held.end()) {
      std::ranges::stable_sort(found->second, std::ranges::greater(), &SubscriberView::hold_left);
      queue.hold_left = found->second.front()->hold_left;
      queue.held_subscribers = NamesOfSubscribers(found->second);
    }
  }
}

}  // namespace holdfast
