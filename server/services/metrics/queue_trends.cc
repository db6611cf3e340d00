#include "server/services/metrics/queue_trends.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/shell_command.h"
#include "server/services/metrics/time_histograms.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRateWindow = absl::Minutes(1);
constexpr absl::Duration kUnattendedAfter = absl::Seconds(30);
constexpr absl::Duration kBurialIsNewFor = absl::Minutes(15);
constexpr absl::Duration kGrowingAfter = absl::Minutes(1);
constexpr uint64_t kGrowthJobsMin = 100;
constexpr uint64_t kRecentFailuresMin = 3;

absl::Duration TrendSpan(LogDuration span) { return absl::Microseconds(span.micros()); }

// Expired jobs may be among the deleted ones, although no worker has seen them.
uint64_t FinishedJobsIn(const QueueTotals& totals) {
  return totals.expired == 0 ? totals.deleted : totals.done;
}

// A dead letter, a purge and a cancel also count as deletions, but end no attempt with a success.
uint64_t AttemptsIn(const QueueTotals& totals) { return totals.failures() + totals.done; }

ProblemKind KindOfUnattendedQueue(const QueueSample& sample) {
  if (sample.holds_letters) return ProblemKind::kQueueDeadLetters;
  return sample.awaits_answers ? ProblemKind::kQueueAwaitsAnswers : ProblemKind::kQueueNoWorkers;
}

void FollowRise(MonotonicTime now, QueueTrend* queue) {
  const uint64_t ready = queue->sample.unpaused_jobs();
  if (ready <= queue->peak) {
    // A short plateau or a small dip does not end a rise.
    if (ready > queue->rise_from && ready >= queue->peak - queue->peak / 10 &&
        now - queue->peaked < kGrowingAfter / 2) {
      return;
    }
    queue->rise_began = now;
    queue->rise_from = ready;
  }
  queue->peak = ready;
  queue->peaked = now;
}

constexpr LogDuration kLongSubscriberHold = LogDuration::Seconds(10);

std::vector<QueueProblem> JudgeQueue(const QueueTrend& queue, MonotonicTime now) {
  std::vector<QueueProblem> problems;
  const auto rule = [&](ProblemKind kind, bool applies, MonotonicTime since) {
    if (!applies) return;
    const QueueProblem* const open = queue.Find(kind);
    problems.push_back({kind, open == nullptr ? since : open->since});
  };
  const QueueSample& sample = queue.sample;
  const absl::Duration age = TrendSpan(sample.oldest_ready);
  const absl::Duration limit =
      sample.alert_age > LogDuration() ? TrendSpan(sample.alert_age) : absl::InfiniteDuration();
  const absl::Duration idle = std::min(age, now - queue.attended);
  // A queue's alert age also says how long it may go without workers, as a nightly batch does.
  const absl::Duration patience = sample.alert_age > LogDuration() ? limit : kUnattendedAfter;
  rule(ProblemKind::kSubscriberDown, !sample.down_subscribers.empty(),
       now - TrendSpan(sample.down_for));
  // A receiver with a rate limit asks for short holds all the time.
  const bool was_held = queue.Find(ProblemKind::kSubscriberHeld) != nullptr;
  const bool is_held = sample.hold_left > (was_held ? LogDuration() : kLongSubscriberHold);
  rule(ProblemKind::kSubscriberHeld, is_held, now);
  rule(KindOfUnattendedQueue(sample),
       sample.sees_workers && idle > patience + TrendSpan(sample.token_interval), now - idle);
  rule(ProblemKind::kQueueGroupsStopped, sample.stopped_groups > 0, now);
  // A late queue recovers at half of its limit, so that the warning does not flap.
  const bool was_late = queue.Find(ProblemKind::kQueueLate) != nullptr;
  rule(ProblemKind::kQueueLate, !sample.paused && age > (was_late ? limit / 2 : limit),
       now - (age - limit));
  const QueueTotals recent = queue.recent();
  rule(ProblemKind::kQueueFailing,
       recent.failures() >= kRecentFailuresMin && recent.failures() * 10 >= AttemptsIn(recent),
       now);
  rule(ProblemKind::kQueueBuried,
       sample.count(JobState::kBuried) > 0 && now - queue.last_burial < kBurialIsNewFor, now);
  rule(ProblemKind::kQueueExpiring, now - queue.last_expiry < kBurialIsNewFor, now);
  rule(ProblemKind::kQueueGrowing,
       !sample.paused && queue.peaked - queue.rise_began >= kGrowingAfter &&
           queue.peak - queue.rise_from >= kGrowthJobsMin,
       queue.rise_began);
  rule(ProblemKind::kQueuePaused, sample.paused, now - TrendSpan(sample.paused_for));
  rule(ProblemKind::kQueueGroupsPaused, sample.paused_jobs > 0, now);
  rule(ProblemKind::kQueueHeld, sample.held, now);
  for (const PushProblem& problem : sample.push_problems) rule(problem.kind, true, now);
  std::ranges::sort(problems, {}, &QueueProblem::kind);
  return problems;
}

// The state to compare with when a queue is seen for the first time. Only a queue that was created
// since the last survey counts from zero: a restart or a new replica must not look like a burst of
// jobs.
QueueTrend FirstTrend(const QueueSample& sample, MonotonicTime last_survey, MonotonicTime now) {
  QueueTrend queue;
  queue.attended = queue.rise_began = queue.peaked = now;
  queue.rise_from = queue.peak = sample.unpaused_jobs();
  if (TrendSpan(sample.age) > now - last_survey + absl::Seconds(5)) {
    queue.sample.totals = queue.older = queue.newer = sample.totals;
    queue.sample.times = sample.times;
    queue.counted_from = now;
  } else {
    queue.attended = last_survey;
  }
  return queue;
}

// Sums up queues. The totals and times go on from an earlier sum, and so never fall.
class RunningQueueSum {
 public:
  explicit RunningQueueSum(const QueueSample& before)
      : times_(TimesSince(nullptr, before.times.get())) {
    sum_.totals = before.totals;
  }
  void Add(const QueueSample& before, const QueueSample& now) {
    sum_.Include(now);
    sum_.totals = sum_.totals + (now.totals - before.totals);
    if (now.times != nullptr) times_ += TimesSince(before.times.get(), now.times.get());
  }
  QueueSample Finish() const {
    QueueSample sum = sum_;
    sum.times = std::make_shared<JobTimes>(times_);
    return sum;
  }

 private:
  QueueSample sum_;
  JobTimes times_;
};

std::string JobCountText(uint64_t jobs, const char* state) {
  return absl::StrCat(jobs, " ", state, jobs == 1 ? " job" : " jobs");
}

std::string WaitingGroupsCommand(const QueueSample& sample) {
  return absl::StrCat("\"holdfast queue groups ", ShellWord(sample.name), " --waiting\"");
}

const char* TakerOfQueue(const QueueSample& sample) {
  return sample.pushes ? "subscriber" : "worker";
}

std::string FailuresCommand(const QueueSample& sample) {
  return absl::StrCat("\"holdfast failures ", ShellWord(sample.name), "\"");
}

std::string DescribeFailures(const QueueSample& sample, const QueueTotals& recent) {
  // No replica counts the deliveries that succeed while their job waits for another subscriber.
  if (sample.pushes) {
    return absl::StrCat("at least ", recent.failures(), " recent deliveries of queue '",
                        sample.name, "' failed: ", FailuresCommand(sample),
                        " shows their subscribers and errors");
  }
  return absl::StrCat(recent.failures(), " of the last ", AttemptsIn(recent),
                      " attempts in queue '", sample.name, "' failed");
}

std::string WhyQueueIsLate(const QueueTrend& queue) {
  const QueueSample& sample = queue.sample;
  if (sample.held) return "the queue is on hold";
  if (!sample.held_subscribers.empty()) return "a subscriber has asked for a pause";
  if (queue.Find(ProblemKind::kQueueAwaitsAnswers) != nullptr) return "nobody has answered it";
  if (queue.Find(ProblemKind::kQueueDeadLetters) != nullptr) return "it is a dead letter";
  const std::string taker = TakerOfQueue(sample);
  if (queue.Find(ProblemKind::kQueueNoWorkers) != nullptr) {
    return "no " + taker + " is taking its jobs";
  }
  if (sample.waits_for_groups) {
    return "all ready jobs wait for their groups, and " + WaitingGroupsCommand(sample) +
           " shows why";
  }
  if (sample.waiting_groups > 0) {
    return "check its " + taker + "s and " + WaitingGroupsCommand(sample);
  }
  return sample.token_interval > LogDuration() ? "check its rate limit and its " + taker + "s"
                                               : "its " + taker + "s are not keeping up";
}

}  // namespace

const QueueProblem* QueueTrend::Find(ProblemKind kind) const {
  for (const QueueProblem& problem : problems) {
    if (problem.kind == kind) return &problem;
  }
  return nullptr;
}

QueueTrends QueueTrends::Next(std::vector<QueueSample> samples, MonotonicTime now,
                              std::span<const ShardId> placed_shards) const {
  const bool is_first = time == MonotonicTime();
  const bool marks = !is_first && now - newer_mark >= kRateWindow;
  QueueTrends next;
  next.time = now;
  next.older_mark = is_first ? now : marks ? newer_mark : older_mark;
  next.newer_mark = is_first || marks ? now : newer_mark;
  RunningQueueSum sum(all.sample);
  std::map<ShardId, RunningQueueSum> shard_sums;
  for (const ShardId shard : placed_shards) {
    shard_sums.emplace(shard, shards.contains(shard) ? shards.at(shard) : QueueSample());
  }
  QueueTotals recent;
  // The samples come as one sorted run for each shard, which suits a merge sort.
  std::vector<QueueSample*> by_name;
  by_name.reserve(samples.size());
  for (QueueSample& sample : samples) by_name.push_back(&sample);
  std::stable_sort(by_name.begin(), by_name.end(),
                   [](const QueueSample* a, const QueueSample* b) { return a->name < b->name; });
  next.queues.reserve(samples.size());
  auto known = queues.begin();
  for (QueueSample* const sample : by_name) {
    while (known != queues.end() && known->sample.name < sample->name) ++known;
    const bool is_known = known != queues.end() && known->sample.name == sample->name &&
                          known->sample.id == sample->id;
    QueueTrend& queue = next.queues.emplace_back(
        is_known ? *known : FirstTrend(*sample, is_first ? now : time, now));
    const QueueTotals growth = sample->totals - queue.sample.totals;
    sum.Add(queue.sample, *sample);
    if (const auto own = shard_sums.find(sample->shard); own != shard_sums.end()) {
      own->second.Add(queue.sample, *sample);
    }
    if (growth.buried > 0) queue.last_burial = now;
    if (growth.expired > 0) queue.last_expiry = now;
    // An expiry also counts as a deletion or a burial, but shows no worker.
    const uint64_t settled =
        growth.failed + (growth.expired == 0 ? growth.deleted + growth.buried : growth.done);
    if (settled > 0 || sample->paused || sample->held || sample->waits_for_groups ||
        sample->count(JobState::kReserved) > 0 || sample->waiting_workers > 0) {
      queue.attended = now;
    }
    // A snapshot resets the count of done jobs, and its failures must not seem to be all attempts.
    if (sample->totals.done < queue.sample.totals.done) {
      queue.older = queue.newer = sample->totals;
      queue.counted_from = now;
    }
    if (marks) queue.older = std::exchange(queue.newer, sample->totals);
    queue.sample = std::move(*sample);
    FollowRise(now, &queue);
    queue.problems = JudgeQueue(queue, now);
    queue.recent_minutes = absl::ToDoubleMinutes(
        std::max(now - std::max(next.older_mark, queue.counted_from), kRateWindow));
    recent = recent + queue.recent();
  }
  next.all.sample = sum.Finish();
  for (const auto& [shard, own] : shard_sums) next.shards[shard] = own.Finish();
  next.all.older = next.all.sample.totals - recent;
  return next;
}

const QueueTrend* QueueTrends::Find(std::string_view name) const {
  const auto found =
      std::partition_point(queues.begin(), queues.end(),
                           [name](const QueueTrend& queue) { return queue.sample.name < name; });
  return found != queues.end() && found->sample.name == name ? &*found : nullptr;
}

std::string QueueTrends::Describe(const QueueTrend& queue, ProblemKind kind) const {
  const QueueSample& sample = queue.sample;
  const std::string name = absl::StrCat("queue '", sample.name, "'");
  const std::string ready = JobCountText(sample.count(JobState::kReady), "ready");
  const QueueTotals recent = queue.recent();
  switch (kind) {
    case ProblemKind::kSubscriberDown:
      return absl::StrCat(name, " cannot reach its subscriber ", sample.down_subscribers);
    case ProblemKind::kSubscriberHeld:
      return absl::StrCat(name, " sends nothing to its subscriber ", sample.held_subscribers,
                          " for another ", (sample.hold_left.micros() + 999'999) / 1'000'000,
                          " s, as it asked: \"holdfast resume ", ShellWord(sample.name),
                          "\" ends the hold and any pause, but may overload the subscriber");
    case ProblemKind::kQueueNoWorkers:
      return absl::StrCat(name, " has ", ready, ", but no ", TakerOfQueue(sample),
                          " is taking any");
    case ProblemKind::kQueueAwaitsAnswers:
      return absl::StrCat(
          name, " has ", ready,
          " waiting for an answer. Start a worker, unless the queue holds approvals");
    case ProblemKind::kQueueDeadLetters:
      return absl::StrCat(name, " holds dead letters (", ready, "): ", FailuresCommand(sample),
                          " shows their errors");
    case ProblemKind::kQueueLate:
      return absl::StrCat("a job of ", name, " has been ready for ",
                          sample.oldest_ready.micros() / 1'000'000, " s: ", WhyQueueIsLate(queue));
    case ProblemKind::kQueueGroupsStopped:
      return absl::StrCat(
          name, " has ", sample.stopped_groups, sample.stopped_groups == 1 ? " group" : " groups",
          " stopped by a buried job: kick or delete the jobs that ", WaitingGroupsCommand(sample),
          " names. A kick runs a job again, and after a delete its group goes on without it");
    case ProblemKind::kQueueFailing:
      return DescribeFailures(sample, recent);
    case ProblemKind::kQueueBuried:
      return absl::StrCat(name, " has ", JobCountText(sample.count(JobState::kBuried), "buried"));
    case ProblemKind::kQueueExpiring:
      return absl::StrCat("jobs of ", name, " reach their ttl before a ", TakerOfQueue(sample),
                          " takes them: ", sample.totals.expired, " have expired so far");
    case ProblemKind::kQueueGrowing:
      return absl::StrFormat("%s has grown from %d to %s: %.0f arrive and %.0f finish per minute",
                             name, queue.rise_from, JobCountText(sample.unpaused_jobs(), "ready"),
                             queue.PerMinute(recent.enqueued),
                             queue.PerMinute(FinishedJobsIn(recent)));
    case ProblemKind::kQueuePaused:
      return absl::StrCat(name, " is paused with ", ready,
                          sample.pause_reason.empty() ? "" : " (" + sample.pause_reason + ")");
    case ProblemKind::kQueueGroupsPaused:
      return absl::StrCat(name, " has ready jobs in paused groups, which ",
                          WaitingGroupsCommand(sample), " names");
    case ProblemKind::kQueueHeld:
      return absl::StrCat("a worker has put ", name, " on hold");
    default:
      return sample.PushMessage(kind);
  }
}

}  // namespace holdfast
