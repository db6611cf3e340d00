#include "server/services/metrics/push_watch.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/shell_command.h"
#include "server/services/push/subscriber_label.h"
#include "server/services/why/wait_facts.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

constexpr absl::Duration kBacklogPatience = absl::Seconds(2);
constexpr absl::Duration kBacklogRound = absl::Milliseconds(100);
constexpr int64_t kBacklogRestFactor = 20;
constexpr absl::Duration kBacklogRestMax = absl::Seconds(30);
constexpr absl::Duration kPushCountIsNewFor = absl::Minutes(15);
// Every subscriber begins with a low limit, which a quick one outgrows within this time.
constexpr LogDuration kPacedLagMin = LogDuration::Seconds(10);
constexpr absl::Duration kRequestMarksApart = absl::Minutes(1);

std::span<const SubscriberView> SubscribersOfQueue(const PushSnapshot& shard,
                                                   const std::string& queue) {
  return {std::ranges::lower_bound(shard.subscribers, queue, {}, &SubscriberView::queue),
          std::ranges::upper_bound(shard.subscribers, queue, {}, &SubscriberView::queue)};
}

std::string SubscriberOfQueueText(const std::string& label, const QueueSample& queue) {
  return absl::StrCat("subscriber '", label, "' of queue '", queue.name, "'");
}

std::string BacklogText(const SubscriberBacklog& subscriber, const PushBacklog& all) {
  return absl::StrCat(all.is_estimate ? "about " : "", subscriber.jobs,
                      subscriber.jobs == 1 ? " job" : " jobs", " and ",
                      subscriber.lag.micros() / 1'000'000, " s behind");
}

}  // namespace

std::optional<PushBacklog> AwaitPushBacklog(Engine* engine, const std::string& queue) {
  // Shared, because the result may come after the wait has ended.
  const auto backlog = std::make_shared<std::optional<PushBacklog>>();
  const auto has_come = std::make_shared<absl::Notification>();
  const PushBacklogDone done = [backlog, has_come](std::optional<PushBacklog> found) {
    *backlog = std::move(found);
    has_come->Notify();
  };
  engine->Ask(QueueQuery{.queue = queue, .stale = true}, [engine, done](const QueueResult& result) {
    result.queues.empty() ? done(std::nullopt)
                          : ReadPushBacklog(engine, result.queues.front(), done);
  });
  if (!has_come->WaitForNotificationWithTimeout(kBacklogPatience)) return std::nullopt;
  return std::move(*backlog);
}

bool PushWatch::Counter::Follow(uint64_t next, MonotonicTime now) {
  if (next > std::exchange(value, next)) rose = now;
  return value > 0 && now - rose < kPushCountIsNewFor;
}

void PushWatch::Observe(const std::vector<PushSnapshot>& shards, std::vector<QueueSample>* queues) {
  std::map<std::string_view, Subject> pushed;
  for (const PushSnapshot& shard : shards) {
    for (const PushQueueView& view : shard.queues) {
      pushed[view.name] = {.view = &view, .subscribers = SubscribersOfQueue(shard, view.name)};
    }
  }
  std::erase_if(watched_, [&pushed](const auto& each) { return !pushed.contains(each.first); });
  if (pushed.empty()) return;
  std::vector<Subject> subjects;
  for (QueueSample& sample : *queues) {
    const auto found = pushed.find(sample.name);
    if (found == pushed.end()) continue;
    Subject& subject = subjects.emplace_back(found->second);
    subject.sample = &sample;
    subject.watched = &watched_[sample.name];
  }
  const MonotonicTime now = parts_.now();
  if (now >= next_round_) ReadBacklogs(subjects);
  for (const Subject& subject : subjects) {
    JudgeLag(subject);
    MarkRequests(subject, now);
    const Failures failures = RecentFailures(subject);
    JudgeFailures(subject, failures);
    JudgePace(subject, failures);
    JudgeCounters(subject, now);
  }
}

void PushWatch::ReadBacklogs(std::vector<Subject> subjects) {
  std::ranges::stable_sort(subjects, {}, [](const Subject& each) { return each.watched->read_at; });
  const MonotonicTime begin = parts_.now();
  MonotonicTime now = begin;
  for (const Subject& queue : subjects) {
    if (now - begin >= kBacklogRound) break;
    const QueueSample& sample = *queue.sample;
    Watched& watched = *queue.watched;
    const std::pair<uint64_t, uint64_t> mark(queue.view->version, sample.totals.enqueued);
    bool is_idle = sample.count(JobState::kReady) + sample.count(JobState::kDelayed) +
                       sample.count(JobState::kReserved) ==
                   0;
    if (is_idle && watched.idle_at == mark) continue;
    const std::optional<PushBacklog> found = parts_.read(sample.name);
    watched.read_at = now = parts_.now();
    // An overloaded node keeps the last numbers, or its problems would seem to have ended.
    if (!found.has_value()) continue;
    watched.backlog = *found;
    for (SubscriberBacklog& each : watched.backlog.subscribers) {
      each.name = SubscriberLabel(each.name);
      is_idle &= each.jobs == 0;
    }
    std::ranges::stable_sort(watched.backlog.subscribers, std::ranges::greater(),
                             &SubscriberBacklog::lag);
    watched.idle_at.reset();
    if (is_idle) watched.idle_at = mark;
  }
  next_round_ = now + std::min((now - begin) * kBacklogRestFactor, kBacklogRestMax);
}

void PushWatch::JudgeLag(const Subject& queue) {
  QueueSample& sample = *queue.sample;
  const PushBacklog& backlog = queue.watched->backlog;
  // It recovers at half of the limit, so that the warning does not flap.
  const LogDuration limit =
      LogDuration::Micros(sample.alert_age.micros() / (queue.watched->is_late ? 2 : 1));
  const auto late = std::ranges::count_if(
      backlog.subscribers, [limit](const SubscriberBacklog& each) { return each.lag > limit; });
  queue.watched->is_late = late > 0 && limit > LogDuration() && !sample.paused;
  if (!queue.watched->is_late) return;
  const SubscriberBacklog& worst = backlog.subscribers.front();
  sample.push_problems.push_back(
      {ProblemKind::kSubscriberLate,
       absl::StrCat(SubscriberOfQueueText(worst.name, sample), " is ", BacklogText(worst, backlog),
                    late == 1 ? "" : absl::StrCat(", the worst of ", late, " late subscribers"),
                    ": \"holdfast why ", ShellWord(sample.name), "\" shows the cause")});
}

void PushWatch::MarkRequests(const Subject& queue, MonotonicTime now) {
  Watched& watched = *queue.watched;
  if (now - watched.marked_at < kRequestMarksApart) return;
  watched.marked_at = now;
  watched.older_requests = std::exchange(watched.newer_requests, {});
  for (const SubscriberView& view : queue.subscribers) {
    watched.newer_requests[view.name] = view.requests;
  }
}

PushWatch::Failures PushWatch::RecentFailures(const Subject& queue) {
  const std::map<std::string, PushCounters>& mark = queue.watched->older_requests;
  Failures failures;
  for (const SubscriberView& view : queue.subscribers) {
    const PushCounters& now = view.requests;
    const auto found = mark.find(view.name);
    PushCounters old = found == mark.end() ? PushCounters() : found->second;
    // A subscriber that is added again counts from zero.
    if (now.failed < old.failed || now.succeeded < old.succeeded || now.throttled < old.throttled) {
      old = {};
    }
    const uint64_t failed = now.failed - old.failed;
    const uint64_t all = failed + (now.succeeded - old.succeeded) + (now.throttled - old.throttled);
    if (failed < kFailuresOfFailingSubscriber || failed * 10 < all) continue;
    failures[view.name] = {.failed = failed, .all = all};
  }
  return failures;
}

void PushWatch::JudgeFailures(const Subject& queue, const Failures& failures) {
  struct Failing {
    FailedRequests requests = {};
    uint64_t missed_jobs = 0;
    std::string reason = {};
  };
  const PushBacklog& backlog = queue.watched->backlog;
  std::map<std::string, Failing> failing;
  for (const SubscriberBacklog& each : backlog.subscribers) {
    if (each.missed_jobs == 0) continue;
    failing[each.name] = {.missed_jobs = each.missed_jobs, .reason = each.missed_reason};
  }
  for (const SubscriberView& view : queue.subscribers) {
    const auto requests = failures.find(view.name);
    // One that is down has its own problem.
    if (requests == failures.end() || view.condition == SubscriberCondition::kDown) continue;
    failing[view.name].requests = requests->second;
    failing[view.name].reason = view.reason;
  }
  if (failing.empty()) return;
  const auto& [name, worst] = *std::ranges::max_element(failing, {}, [](const auto& each) {
    return std::tuple(each.second.missed_jobs, each.second.requests.failed);
  });
  QueueSample& sample = *queue.sample;
  const auto [failed, all] = worst.requests;
  const FailingSubscriberWords words = {
      .failed_requests = failed > 0 ? absl::StrCat(failed, " of its last ", all) : "",
      .missed_jobs = worst.missed_jobs,
      .is_estimate = backlog.is_estimate,
      .reason = worst.reason};
  std::string message = SubscriberOfQueueText(name, sample) + FailingSubscriberText(words);
  if (failing.size() > 1) {
    absl::StrAppend(&message, ". It is the worst of ", failing.size(), " failing subscribers");
  }
  sample.push_problems.push_back({ProblemKind::kSubscriberFailing, std::move(message)});
}

void PushWatch::JudgePace(const Subject& queue, const Failures& failures) {
  QueueSample& sample = *queue.sample;
  const PushBacklog& backlog = queue.watched->backlog;
  const bool was_paced = std::exchange(queue.watched->is_paced, false);
  if (sample.paused) return;
  for (const SubscriberBacklog& each : backlog.subscribers) {
    if (each.lag < kPacedLagMin) return;
    const auto view = std::ranges::find(queue.subscribers, each.name, &SubscriberView::name);
    if (view == queue.subscribers.end() || view->condition != SubscriberCondition::kFlowing)
      continue;
    // More requests at once would only add to its trouble.
    if (view->is_throttled || failures.contains(view->name)) continue;
    // A slot that is free for a moment does not end the problem.
    if (!(was_paced ? view->is_slowed : view->is_paced) || each.due_jobs <= view->in_flight)
      continue;
    queue.watched->is_paced = true;
    return sample.push_problems.push_back(
        {ProblemKind::kSubscriberPaced,
         absl::StrCat("the adaptive pace holds back jobs for ",
                      SubscriberOfQueueText(each.name, sample), ", which is ",
                      BacklogText(each, backlog),
                      ". If the queue's receivers can take its whole concurrency at once, run "
                      "\"holdfast queue set ",
                      sample.name, " --push-pace fixed\"")});
  }
}

void PushWatch::JudgeCounters(const Subject& queue, MonotonicTime now) {
  QueueSample& sample = *queue.sample;
  uint64_t unfinished = 0;
  for (const SubscriberView& view : queue.subscribers) unfinished += view.unfinished;
  if (queue.watched->unfinished.Follow(unfinished, now)) {
    const auto worst = std::ranges::max_element(queue.subscribers, {}, &SubscriberView::unfinished);
    sample.push_problems.push_back(
        {ProblemKind::kSubscriberUnfinished,
         absl::StrCat(
             SubscriberOfQueueText(worst->name, sample), " did not finish ", worst->unfinished,
             " of its 2xx responses. Such jobs are sent again. Unless it crashed, it must "
             "read the whole request, and send a Content-Length or close the connection")});
  }
  const uint64_t unmatched = queue.view->unmatched;
  if (queue.watched->unmatched.Follow(unmatched, now)) {
    sample.push_problems.push_back(
        {ProblemKind::kQueueUnmatched,
         absl::StrCat("queue '", sample.name, "' has dropped ", unmatched,
                      unmatched == 1 ? " job" : " jobs",
                      " that matched no subscriber's filter: \"holdfast push show ",
                      ShellWord(sample.name), "\" lists the filters")});
  }
}

void PushWatch::WriteMetrics(size_t listed_max, MetricsText* text) const {
  std::vector<std::pair<const SubscriberBacklog*, const std::string*>> subscribers;
  std::vector<std::pair<uint64_t, const std::string*>> unmatched;
  for (const auto& [queue, watched] : watched_) {
    unmatched.emplace_back(watched.unmatched.value, &queue);
    for (const SubscriberBacklog& each : watched.backlog.subscribers)
      subscribers.emplace_back(&each, &queue);
  }
  std::ranges::stable_sort(subscribers, std::ranges::greater(), [](const auto& each) {
    return std::pair(each.first->lag, each.first->jobs);
  });
  subscribers.resize(std::min(subscribers.size(), listed_max));
  const auto labels = [](const auto& each) {
    return absl::StrCat(MetricLabel("queue", *each.second), ",",
                        MetricLabel("subscriber", each.first->name));
  };
  text->Gauge("holdfast_push_subscriber_backlog_jobs",
              "Jobs that a subscriber has yet to receive.");
  for (const auto& each : subscribers) text->Value(each.first->jobs, labels(each));
  text->Gauge("holdfast_push_subscriber_lag_seconds",
              "The longest time for which a job has been due for a subscriber.");
  for (const auto& each : subscribers) text->Micros(each.first->lag.micros(), labels(each));

  std::ranges::stable_sort(unmatched, std::ranges::greater(),
                           [](const auto& each) { return each.first; });
  unmatched.resize(std::min(unmatched.size(), listed_max));
  text->Counter("holdfast_push_unmatched_jobs_total",
                "Jobs that ended undelivered because they matched no subscriber's filter.");
  for (const auto& [jobs, queue] : unmatched) text->Value(jobs, MetricLabel("queue", *queue));
}

}  // namespace holdfast
