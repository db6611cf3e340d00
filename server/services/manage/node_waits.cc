#include "server/services/manage/node_waits.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <string>
#include <utility>

#include "google/protobuf/duration.pb.h"
#include "server/api/message_job.h"

namespace holdfast {
namespace {

// In the order of CompleteLimit.
constexpr const char* kCompleteLimitReasons[] = {"OUTBOX_FULL", "DISK_FULL", "IDENTITY_LIMIT"};

LogDuration SpanOfWait(const google::protobuf::Duration& span) {
  constexpr int64_t kSecondsMax = int64_t{3650} * 86'400;
  return LogDuration::Micros(std::clamp<int64_t>(span.seconds(), 0, kSecondsMax) * 1'000'000 +
                             std::max(span.nanos(), 0) / 1000);
}

}  // namespace

void FillCompleteWaits(std::span<const CompleteWait> waits, manage::v1::NodeWaits* out) {
  for (const CompleteWait& wait : waits) {
    manage::v1::NodeCompleteWait* const added = out->add_completes();
    added->set_queue(wait.queue);
    added->set_error_reason(kCompleteLimitReasons[static_cast<size_t>(wait.limit)]);
    added->set_jobs(wait.jobs);
    added->set_job_id(wait.job.value());
    FillSpan(wait.waited, added->mutable_waited());
    for (const std::string& target : wait.targets) added->add_target_queues(target);
    added->set_limit(wait.quota);
    added->set_of_workflow(wait.of_workflow);
  }
}

void FillSubscriberWaits(std::span<const PushSnapshot> shards, const std::string& queue,
                         manage::v1::NodeWaits* out) {
  for (const PushSnapshot& shard : shards) {
    for (const SubscriberView& view : shard.subscribers) {
      if (view.queue != queue) continue;
      manage::v1::NodeSubscriberPace* const pace = out->add_paces();
      pace->set_name(view.name);
      pace->set_limit(view.limit);
      pace->set_in_flight(view.in_flight);
      pace->set_slowed(view.is_slowed);
      if (view.condition == SubscriberCondition::kFlowing) continue;
      manage::v1::NodeSubscriberWait* const added = out->add_subscribers();
      added->set_name(view.name);
      added->set_reason(view.reason);
      view.condition == SubscriberCondition::kDown
          ? FillSpan(view.down_for, added->mutable_down())
          : FillSpan(view.hold_left, added->mutable_hold_left());
    }
  }
}

void MergeNodeWaits(const manage::v1::NodeWaits& waits, WorkerFacts* facts) {
  for (const manage::v1::NodeCompleteWait& each : waits.completes()) {
    const auto* const reason = std::ranges::find(kCompleteLimitReasons, each.error_reason());
    if (reason == std::end(kCompleteLimitReasons)) continue;
    CompleteWait wait = {.queue = each.queue(),
                         .limit = static_cast<CompleteLimit>(reason - kCompleteLimitReasons),
                         .quota = each.limit(),
                         .jobs = each.jobs(),
                         .job = JobId(each.job_id()),
                         .waited = SpanOfWait(each.waited()),
                         .targets = {each.target_queues().begin(), each.target_queues().end()},
                         .of_workflow = each.of_workflow()};
    const auto same = std::ranges::find_if(facts->completes, [&wait](const CompleteWait& other) {
      return other.limit == wait.limit && other.queue == wait.queue;
    });
    if (same == facts->completes.end()) {
      facts->completes.push_back(std::move(wait));
      continue;
    }
    same->jobs = wait.jobs += same->jobs;
    if (wait.waited > same->waited) *same = std::move(wait);
  }
  for (const manage::v1::NodeSubscriberWait& each : waits.subscribers()) {
    SubscriberWait& wait = facts->subscribers.emplace_back(SubscriberWait{
        .name = each.name(), .hold_left = SpanOfWait(each.hold_left()), .reason = each.reason()});
    if (each.has_down()) wait.down_for = SpanOfWait(each.down());
  }
  for (const manage::v1::NodeSubscriberPace& each : waits.paces()) {
    facts->paces.push_back({.name = each.name(),
                            .limit = each.limit(),
                            .in_flight = each.in_flight(),
                            .is_slowed = each.slowed()});
  }
}

}  // namespace holdfast
