#include "server/services/manage/problems/overview.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/monotonic_time.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"
#include "server/services/manage/inspection/wall_time.h"

namespace holdfast {
namespace {

constexpr size_t kRankingsMax = 16;

void AddRates(const QueueTrend& queue, v1::QueueActivity* out) {
  const QueueTotals recent = queue.recent();
  out->set_enqueued_per_minute(out->enqueued_per_minute() + queue.PerMinute(recent.enqueued));
  out->set_deleted_per_minute(out->deleted_per_minute() + queue.PerMinute(recent.deleted));
  out->set_done_per_minute(out->done_per_minute() + queue.PerMinute(recent.done));
  out->set_failed_per_minute(out->failed_per_minute() + queue.PerMinute(recent.failures()));
}

void FillSampledCounts(const QueueSample& sample, v1::QueueCounts* counts) {
  counts->set_ready(sample.count(JobState::kReady));
  counts->set_delayed(sample.count(JobState::kDelayed));
  counts->set_suspended(sample.suspended_jobs);
  counts->set_set_aside(sample.set_aside_jobs);
  counts->set_reserved(sample.count(JobState::kReserved));
  counts->set_buried(sample.count(JobState::kBuried));
  counts->set_bytes(sample.bytes);
  counts->set_finished(sample.finished_jobs);
  counts->set_finished_bytes(sample.finished_bytes);
  counts->set_groups(sample.groups);
  counts->set_waiting_groups(sample.waiting_groups);
  counts->set_stopped_groups(sample.stopped_groups);
  counts->set_overridden_groups(sample.overridden_groups);
  counts->set_paused_groups(sample.paused_groups);
}

manage::v1::Problem* AddProblem(ProblemKind kind, MonotonicTime since, std::string message,
                                manage::v1::Overview* out) {
  static_assert(static_cast<int>(Urgency::kCritical) == manage::v1::PROBLEM_SEVERITY_CRITICAL);
  manage::v1::Problem* const problem = out->add_problems();
  problem->set_kind(TypeOfProblem(kind).name);
  problem->set_severity(static_cast<manage::v1::ProblemSeverity>(TypeOfProblem(kind).urgency));
  message[0] = absl::ascii_toupper(message[0]);
  problem->set_message(message + ".");
  FillWallTime(since, problem->mutable_since());
  return problem;
}

using ProblemOfQueue = std::pair<const QueueProblem*, const QueueTrend*>;

// Takes the largest queues of each kind in turn, so that thousands of problems of one kind cannot
// hide the only one of another.
void AddQueueProblems(const QueueTrends& trends,
                      std::map<ProblemKind, std::vector<ProblemOfQueue>> by_kind,
                      manage::v1::Overview* out) {
  const auto size = [](const ProblemOfQueue& entry) {
    const auto& [problem, queue] = entry;
    if (problem->kind == ProblemKind::kQueueFailing) return queue->recent().failures();
    return queue->sample.count(problem->kind == ProblemKind::kQueueBuried ? JobState::kBuried
                                                                          : JobState::kReady);
  };
  for (auto& [kind, entries] : by_kind) {
    out->set_total_problems(out->total_problems() + entries.size());
    std::stable_sort(entries.begin(), entries.end(),
                     [&](const auto& a, const auto& b) { return size(a) > size(b); });
  }
  size_t left = kOverviewProblemsMax;
  for (size_t place = 0; place < kOverviewProblemsMax; ++place) {
    for (const auto& [kind, entries] : by_kind) {
      if (left == 0 || place >= entries.size()) continue;
      --left;
      const auto& [problem, queue] = entries[place];
      AddProblem(kind, problem->since, trends.Describe(*queue, kind), out)
          ->set_queue(queue->sample.name);
    }
  }
}

manage::v1::Overview SummarizeQueues(const auth::Caller& caller, const QueueTrends& trends,
                                     std::span<const QueueTrend> queues) {
  manage::v1::Overview out;
  QueueSample sum;
  v1::QueueActivity* const activity = out.mutable_activity();
  std::map<ProblemKind, std::vector<ProblemOfQueue>> by_kind;
  for (const QueueTrend& queue : queues) {
    if (!caller.May(auth::Permission::kInspect, queue.sample.name)) continue;
    out.set_queues(out.queues() + 1);
    sum.Include(queue.sample);
    AddRates(queue, activity);
    for (const QueueProblem& problem : queue.problems)
      by_kind[problem.kind].emplace_back(&problem, &queue);
  }
  v1::QueueCounts* const counts = out.mutable_counts();
  FillSampledCounts(sum, counts);
  if (counts->ready() > 0) FillSpan(sum.oldest_ready, counts->mutable_oldest_ready_age());
  AddQueueProblems(trends, std::move(by_kind), &out);
  return out;
}

void AddFoundProblems(const auth::Caller& caller, std::span<const FoundProblem> found,
                      const std::string& only_queue, manage::v1::Overview* out) {
  const auto may_inspect = [&caller](const std::string& queue) {
    return caller.May(auth::Permission::kInspect, queue);
  };
  const auto is_wanted = [&](const std::string& queue) {
    return (only_queue.empty() || queue == only_queue) && may_inspect(queue);
  };
  std::map<ProblemKind, size_t> listed;
  for (const FoundProblem& each : found) {
    const auto queue = std::find_if(each.queues.begin(), each.queues.end(), is_wanted);
    if (queue == each.queues.end()) continue;
    out->set_total_problems(out->total_problems() + 1);
    if (++listed[each.kind] > kOverviewProblemsMax) continue;
    const bool sees_all = each.narrow_messages.empty() ||
                          std::all_of(each.queues.begin(), each.queues.end(), may_inspect);
    const auto place = static_cast<size_t>(queue - each.queues.begin());
    manage::v1::Problem* const problem =
        AddProblem(each.kind, MonotonicTime::Now(),
                   sees_all ? each.message : each.narrow_messages[place], out);
    *problem->mutable_since() = each.since;
    problem->set_queue(*queue);
    problem->set_node_id(each.node);
  }
}

// Puts the first problem of each kind first, then the second of each, and so on. The problems of
// nodes stay ahead of them all.
void LetProblemKindsTakeTurns(manage::v1::Overview* out) {
  std::map<std::string, size_t> seen;
  std::map<const manage::v1::Problem*, size_t> turns;
  for (const manage::v1::Problem& problem : out->problems())
    turns[&problem] = problem.queue().empty() ? 0 : ++seen[problem.kind()];
  auto& problems = *out->mutable_problems();
  std::stable_sort(problems.pointer_begin(), problems.pointer_end(),
                   [&turns](const auto* a, const auto* b) { return turns.at(a) < turns.at(b); });
}

void FillHistory(std::span<const HistoryPoint> points, manage::v1::History* out) {
  for (const HistoryPoint& point : points) {
    out->add_unix_seconds(static_cast<double>(absl::ToUnixSeconds(WallTimeOf(point.time))));
    const auto [ready, delayed, reserved, buried] = point.jobs;
    out->add_ready(ready);
    out->add_delayed(delayed);
    out->add_reserved(reserved);
    out->add_buried(buried);
    out->add_oldest_ready_seconds(point.oldest_ready_seconds);
    out->add_enqueued_per_second(point.enqueued_per_second);
    out->add_deleted_per_second(point.deleted_per_second);
    out->add_failed_per_second(point.failed_per_second);
    out->add_done_per_second(point.done_per_second);
    out->add_wait_p50_seconds(point.wait.p50_seconds);
    out->add_wait_p95_seconds(point.wait.p95_seconds);
    out->add_run_p50_seconds(point.run.p50_seconds);
    out->add_run_p95_seconds(point.run.p95_seconds);
  }
}

// A larger key comes first.
std::array<uint64_t, 3> RankKey(const QueueTrend& queue, v1::QueueOrder order) {
  const uint64_t ready = queue.sample.count(JobState::kReady);
  const uint64_t buried = queue.sample.count(JobState::kBuried);
  // In a placed cluster, the queues' recent totals cover different spans.
  const auto rate = [&queue](uint64_t count) {
    return static_cast<uint64_t>(queue.PerMinute(count) * 1000);
  };
  switch (order) {
    case v1::QUEUE_ORDER_TROUBLE:
      return {queue.problems.empty()
                  ? 0
                  : static_cast<uint64_t>(TypeOfProblem(queue.problems.front().kind).urgency),
              buried, ready};
    case v1::QUEUE_ORDER_READY:
      return {ready};
    case v1::QUEUE_ORDER_AGE:
      return {static_cast<uint64_t>(queue.sample.oldest_ready.micros())};
    case v1::QUEUE_ORDER_BURIED:
      return {buried};
    case v1::QUEUE_ORDER_FAILURES:
      return {rate(queue.recent().failures())};
    case v1::QUEUE_ORDER_THROUGHPUT:
      return {rate(queue.recent().enqueued + queue.recent().deleted)};
    default:
      return {};
  }
}

std::string RankingName(const v1::ListQueuesRequest& request) {
  return absl::StrCat(static_cast<int>(request.order()), " ", request.prefix().size(), " ",
                      request.prefix(), request.search());
}

Violation CheckRanking(const v1::ListQueuesRequest& request, uint32_t* offset, uint32_t* limit) {
  if (!v1::QueueOrder_IsValid(request.order())) {
    return MakeViolation("order",
                         absl::StrCat(static_cast<int>(request.order()), " is not a QueueOrder"));
  }
  if (auto violation = CheckLength("prefix", request.prefix(), kQueueNameBytesMax))
    return violation;
  if (auto violation = CheckLength("search", request.search(), kQueueNameBytesMax))
    return violation;
  std::string place = "0";
  if (ParseQueuePageToken(request.page_token(), RankingName(request), &place) != nullptr ||
      !absl::SimpleAtoi(place, offset)) {
    return MakeViolation("page_token", "was not returned for this order, prefix and search");
  }
  return CheckPageSize(request.page_size(), limit);
}

void FillActivity(const MonitorSnapshot& snapshot, const QueueTrend& queue, v1::Queue* out) {
  if (out->counts().ready() > 0)
    FillSpan(queue.sample.oldest_ready, out->mutable_counts()->mutable_oldest_ready_age());
  v1::QueueActivity* const activity = out->mutable_activity();
  AddRates(queue, activity);
  for (const QueueProblem& problem : queue.problems)
    activity->add_problems(TypeOfProblem(problem.kind).name);
  const std::span<const HistoryPoint> points = snapshot.history->Of(queue.sample.name);
  for (const HistoryPoint& point : points.last(std::min(points.size(), kSparklinePoints))) {
    activity->add_ready_history(
        static_cast<uint64_t>(point.jobs[static_cast<size_t>(JobState::kReady)]));
  }
}

// Names the shards without a leader in `out`. The result is by shard.
std::vector<bool> NoteStoppedShards(const LeaderTable& leaders, v1::ListQueuesResponse* out) {
  std::vector<bool> stopped(leaders.shards());
  for (uint32_t shard = 0; shard < leaders.shards(); ++shard) {
    stopped[shard] = leaders.NodeOf(ShardId(shard)) == NodeId();
    if (stopped[shard]) out->add_stopped_shards(shard);
  }
  return stopped;
}

}  // namespace

void Overviews::Use(const MonitorSnapshot& snapshot) {
  if (trends_.lock() == snapshot.trends) return;
  trends_ = snapshot.trends;
  summary_.reset();
  rankings_.clear();
}

void Overviews::Fill(const auth::Caller& caller, const MonitorSnapshot& snapshot,
                     std::span<const FoundProblem> found,
                     const manage::v1::GetOverviewRequest& request, manage::v1::Overview* out) {
  Use(snapshot);
  const QueueTrends& trends = *snapshot.trends;
  const bool is_one_queue = !request.queue().empty();
  const bool sees_all = caller.MayAll(auth::Permission::kInspect);
  if (!is_one_queue && caller.May(auth::Permission::kMonitor)) {
    for (const NodeProblem& problem : snapshot.node_problems) {
      AddProblem(problem.kind, problem.since, problem.message, out)->set_node_id(problem.node);
    }
  }
  const auto node_problems = static_cast<uint64_t>(out->problems_size());
  if (is_one_queue) {
    const QueueTrend* const queue = trends.Find(request.queue());
    out->MergeFrom(SummarizeQueues(caller, trends, {queue, queue == nullptr ? 0u : 1u}));
  } else if (sees_all) {
    if (!summary_.has_value()) summary_ = SummarizeQueues(caller, trends, trends.queues);
    out->MergeFrom(*summary_);
  } else {
    out->MergeFrom(SummarizeQueues(caller, trends, trends.queues));
  }
  out->set_total_problems(out->total_problems() + node_problems);
  AddFoundProblems(caller, found, request.queue(), out);
  LetProblemKindsTakeTurns(out);
  auto& problems = *out->mutable_problems();
  const size_t wanted = request.max_problems() == 0 ? kOverviewProblemsMax : request.max_problems();
  while (static_cast<size_t>(problems.size()) > wanted) problems.RemoveLast();
  std::stable_sort(problems.pointer_begin(), problems.pointer_end(),
                   [](const auto* a, const auto* b) { return a->severity() > b->severity(); });
  if (request.with_history() && (is_one_queue ? out->queues() == 1 : sees_all)) {
    FillHistory(snapshot.history->Of(request.queue()), out->mutable_history());
  }
  FillWallTime(MonotonicTime::Now(), out->mutable_time());
  FillWallTime(trends.time, out->mutable_sample_time());
}

const Overviews::Ranking& Overviews::RankingOf(const v1::ListQueuesRequest& request) {
  const std::string name = RankingName(request);
  if (const auto known = rankings_.find(name); known != rankings_.end()) return known->second;
  if (rankings_.size() == kRankingsMax) rankings_.clear();
  const std::string search = absl::AsciiStrToLower(request.search());
  const std::shared_ptr<const QueueTrends> trends = trends_.lock();
  std::vector<std::pair<std::array<uint64_t, 3>, const QueueTrend*>> keyed;
  for (const QueueTrend& queue : trends->queues) {
    if (!queue.sample.name.starts_with(request.prefix())) continue;
    if (search.empty() ||
        absl::AsciiStrToLower(queue.sample.name).find(search) != std::string::npos) {
      keyed.emplace_back(RankKey(queue, request.order()), &queue);
    }
  }
  std::stable_sort(keyed.begin(), keyed.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  Ranking& ranking = rankings_[name];
  for (const auto& entry : keyed) ranking.push_back(entry.second);
  return ranking;
}

std::optional<Failure> Overviews::Rank(const auth::Caller& caller, const MonitorSnapshot& snapshot,
                                       const v1::ListQueuesRequest& request,
                                       v1::ListQueuesResponse* out) {
  uint32_t offset = 0;
  uint32_t limit = 0;
  if (const Violation violation = CheckRanking(request, &offset, &limit))
    return FailureOf(*violation);
  Use(snapshot);
  std::span<const QueueTrend* const> ranking = RankingOf(request);
  const std::vector<bool> stopped = NoteStoppedShards(*leaders_, out);
  Ranking visible;
  if (!caller.MayAll(auth::Permission::kInspect) || !out->stopped_shards().empty()) {
    for (const QueueTrend* queue : ranking) {
      if (caller.May(auth::Permission::kInspect, queue->sample.name)) visible.push_back(queue);
    }
    // Leaders change between two surveys, so the cached ranking ignores them.
    const auto is_stopped = [&stopped](const QueueTrend* queue) -> bool {
      return stopped[queue->sample.shard.value()];
    };
    out->set_stopped_queues(static_cast<uint64_t>(std::ranges::count_if(visible, is_stopped)));
    if (request.order() == v1::QUEUE_ORDER_TROUBLE)
      std::stable_partition(visible.begin(), visible.end(), is_stopped);
    ranking = visible;
  }
  if (request.allow_partial()) {
    for (const ShardId shard : snapshot.silent_shards) out->add_missing_shards(shard.value());
  }
  out->set_matching_queues(ranking.size());
  ranking = ranking.subspan(std::min<size_t>(offset, ranking.size()));
  if (ranking.size() > limit) {
    ranking = ranking.first(limit);
    out->set_next_page_token(QueuePageToken(RankingName(request), absl::StrCat(offset + limit)));
  }
  std::vector<QueueQuery> queries;
  for (const QueueTrend* queue : ranking)
    queries.emplace_back(QueueQuery{.queue = queue->sample.name, .stale = true});
  const std::vector<QueueResult> results = engine_->AskAll(queries);
  const LogDuration shift = engine_->wall_shift();
  for (size_t i = 0, bytes = 0; i < results.size(); ++i) {
    if (bytes > kQueuePageBytesMax) {
      out->set_next_page_token(QueuePageToken(RankingName(request), absl::StrCat(offset + i)));
      break;
    }
    const QueueResult& result = results[i];
    if (!result.status.ok() && !snapshot.is_placed()) return FailureOf(result.status);
    if (result.status.ok() && result.queues.empty()) continue;  // It was deleted after the survey.
    v1::Queue* const queue = out->add_queues();
    if (result.status.ok()) {
      FillQueue(result.queues.front(), result.default_retry, result.now, shift, engine_->shards(),
                queue);
    } else {
      // A shard that is down must not hide the queues of the others.
      queue->set_name(ranking[i]->sample.name);
      queue->set_shard(ranking[i]->sample.shard.value());
      FillSampledCounts(ranking[i]->sample, queue->mutable_counts());
    }
    FillActivity(snapshot, *ranking[i], queue);
    bytes += queue->ByteSizeLong();
  }
  return std::nullopt;
}

}  // namespace holdfast
