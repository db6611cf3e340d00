#include "server/services/manage/workers/node_waits.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "google/protobuf/duration.pb.h"
#include "server/api/message_job.h"
#include "server/services/manage/inspection/wall_time.h"

namespace holdfast {
namespace {

constexpr int kNodePushProblemsMax = 1000;
// In the order of CompleteLimit.
constexpr const char* kCompleteLimitReasons[] = {"OUTBOX_FULL", "DISK_FULL", "IDENTITY_LIMIT"};

LogDuration SpanOfWait(const google::protobuf::Duration& span) {
  constexpr int64_t kSecondsMax = int64_t{3650} * 86'400;
  return LogDuration::Micros(std::clamp<int64_t>(span.seconds(), 0, kSecondsMax) * 1'000'000 +
                             std::max(span.nanos(), 0) / 1000);
}

void AddPushProblemsOf(const QueueTrend& queue, const QueueTrends& trends,
                       manage::v1::NodeWaits* out) {
  for (const QueueProblem& problem : queue.problems) {
    const bool needs_leader = problem.kind == ProblemKind::kSubscriberDown ||
                              problem.kind == ProblemKind::kSubscriberHeld ||
                              !queue.sample.PushMessage(problem.kind).empty();
    if (!needs_leader || out->push_problems_size() == kNodePushProblemsMax) continue;
    manage::v1::NodePushProblem* const added = out->add_push_problems();
    added->set_kind(TypeOfProblem(problem.kind).name);
    added->set_queue(queue.sample.name);
    added->set_message(trends.Describe(queue, problem.kind));
    FillSpan(LogDuration::Micros(absl::ToInt64Microseconds(MonotonicTime::Now() - problem.since)),
             added->mutable_age());
  }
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
    out->set_drill(shard.is_drill);
    for (const PushQueueView& view : shard.queues) {
      if (view.name == queue) out->set_unmatched_jobs(view.unmatched);
    }
    for (const SubscriberView& view : shard.subscribers) {
      if (view.queue != queue) continue;
      manage::v1::NodeSubscriberPace* const pace = out->add_paces();
      pace->set_name(view.name);
      pace->set_limit(view.limit);
      pace->set_in_flight(view.in_flight);
      pace->set_slowed(view.is_slowed);
      pace->set_paced(view.is_paced);
      pace->set_unfinished_responses(view.unfinished);
      pace->set_failures_in_a_row(view.failures_in_a_row);
      pace->set_throttled(view.is_throttled);
      pace->set_reason(view.reason);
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

void FillPushProblems(std::span<const PushSnapshot> shards, const QueueTrends& trends,
                      manage::v1::NodeWaits* out) {
  for (const PushSnapshot& shard : shards) {
    for (const PushQueueView& view : shard.queues) {
      if (const QueueTrend* const queue = trends.Find(view.name))
        AddPushProblemsOf(*queue, trends, out);
    }
  }
}

void ReadPushProblems(const manage::v1::NodeWaits& waits, std::vector<FoundProblem>* problems) {
  for (const manage::v1::NodePushProblem& each : waits.push_problems()) {
    const auto* const type = std::ranges::find(kProblemTypes, each.kind(), &ProblemType::name);
    if (type == std::end(kProblemTypes) || each.message().empty()) continue;
    problems->push_back({.kind = static_cast<ProblemKind>(type - kProblemTypes),
                         .queues = {each.queue()},
                         .message = each.message()});
    FillWallTime(MonotonicTime::Now() - absl::Microseconds(SpanOfWait(each.age()).micros()),
                 &problems->back().since);
  }
}

void MergeNodeWaits(const manage::v1::NodeWaits& waits, WorkerFacts* facts) {
  facts->was_polled |= waits.was_polled();
  facts->known_for = std::min(facts->known_for, SpanOfWait(waits.workers_known_for()));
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
                            .is_slowed = each.slowed(),
                            .is_paced = each.paced(),
                            .unfinished = each.unfinished_responses(),
                            .failures_in_a_row = each.failures_in_a_row(),
                            .is_throttled = each.throttled(),
                            .reason = each.reason()});
  }
  facts->unmatched_jobs += waits.unmatched_jobs();
  facts->is_drill |= waits.drill();
}

}  // namespace holdfast
