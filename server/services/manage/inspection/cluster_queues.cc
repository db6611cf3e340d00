#include "server/services/manage/inspection/cluster_queues.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/services/manage/inspection/queue_summaries.h"

namespace holdfast {
namespace {

constexpr int kSummarySourcesTried = 4;
constexpr int kSummaryPagesMax = 1000;
constexpr absl::Duration kSummaryRoundRest = absl::Milliseconds(500);
constexpr absl::Duration kSummaryRestPerQueue = absl::Microseconds(200);

// What one node has sent so far.
struct SummaryShare {
  std::vector<QueueTrend> queues = {};
  std::map<std::string, std::vector<HistoryPoint>> sparklines = {};
};

// False: the page is malformed.
bool AddSummaryPage(const manage::v1::SummarizeQueuesResponse& page, MonotonicTime now,
                    SummaryShare* share) {
  for (const manage::v1::QueueSummary& summary : page.queues()) {
    std::optional<QueueTrend> queue = ReadQueueSummary(summary, now);
    if (!queue.has_value()) return false;
    if (!share->queues.empty() && summary.name() <= share->queues.back().sample.name) return false;
    share->queues.push_back(*std::move(queue));
    for (const float ready : summary.ready_history()) {
      share->sparklines[summary.name()].emplace_back().jobs[static_cast<size_t>(JobState::kReady)] =
          ready;
    }
  }
  return !page.more() || !page.queues().empty();
}

// A node may drop a replica between two pages. Only a shard that is on all of them is complete.
void KeepAnsweredShards(const manage::v1::SummarizeQueuesResponse& page,
                        manage::v1::SummarizeQueuesRequest* request) {
  const std::set<uint32_t> answered(page.shards().begin(), page.shards().end());
  auto& shards = *request->mutable_shards();
  shards.erase(std::remove_if(shards.begin(), shards.end(),
                              [&answered](uint32_t shard) { return !answered.contains(shard); }),
               shards.end());
}

}  // namespace

struct ClusterQueues::Round {
  MonotonicTime now = {};
  std::vector<NodeId> sources = {};
  std::set<std::pair<NodeId, uint32_t>> tried = {};  // for which shard
  std::set<NodeId> silent = {};
  QueueTrends trends = {};  // as old as the oldest sample
  QueueHistory sparklines = {};

  void Accept(NodeId node, const manage::v1::SummarizeQueuesRequest& request, SummaryShare share) {
    const std::set<uint32_t> shards(request.shards().begin(), request.shards().end());
    for (const uint32_t shard : shards) sources[shard] = node;
    for (QueueTrend& queue : share.queues) {
      if (!shards.contains(queue.sample.shard.value())) continue;
      if (auto line = share.sparklines.extract(queue.sample.name)) {
        sparklines.Set(line.key(), std::move(line.mapped()));
      }
      trends.queues.push_back(std::move(queue));
    }
  }
};

void ClusterQueues::Complete(MonotonicTime now, MonitorSnapshot* snapshot) {
  absl::MutexLock lock(&mutex_);
  if (now >= next_round_) {
    const MonotonicTime began = MonotonicTime::Now();
    Round round = {.now = now, .sources = std::vector<NodeId>(snapshot->roles->size())};
    round.trends.time = now;
    for (int i = 0; i < kSummarySourcesTried; ++i) {
      ReadPages(NextRequests(*snapshot->roles, &round), &round);
    }
    Finish(std::move(round));
    next_round_ = now + (MonotonicTime::Now() - began) + kSummaryRoundRest +
                  kSummaryRestPerQueue * static_cast<int64_t>(trends_->queues.size());
  }
  snapshot->trends = trends_;
  snapshot->history = sparklines_;
  for (uint32_t shard = 0; shard < sources_.size(); ++shard) {
    if (sources_[shard] == NodeId()) snapshot->silent_shards.emplace_back(shard);
  }
  if (gap_.has_value()) snapshot->node_problems.insert(snapshot->node_problems.begin(), *gap_);
}

ClusterQueues::Requests ClusterQueues::NextRequests(const std::vector<ShardRole>& roles,
                                                    Round* round) const {
  Requests requests;
  for (uint32_t shard = 0; shard < roles.size(); ++shard) {
    if (round->sources[shard] != NodeId()) continue;
    std::vector<NodeId> nodes = {parts_.leaders->NodeOf(ShardId(shard))};
    if (roles[shard].has_copy) nodes.push_back(parts_.self);
    nodes.insert(nodes.end(), roles[shard].others.begin(), roles[shard].others.end());
    for (const NodeId node : nodes) {
      if (node == NodeId() || round->silent.contains(node) ||
          !round->tried.emplace(node, shard).second)
        continue;
      requests[node].add_shards(shard);
      break;
    }
  }
  return requests;
}

void ClusterQueues::ReadPages(Requests requests, Round* round) const {
  std::map<NodeId, SummaryShare> shares;
  for (int i = 0; i < kSummaryPagesMax && !requests.empty(); ++i) {
    const Responses pages = parts_.ask(requests);
    for (auto& [node, request] : std::exchange(requests, {})) {
      const auto found = pages.find(node);
      if (found == pages.end() || !AddSummaryPage(found->second, round->now, &shares[node])) {
        round->silent.insert(node);
        continue;
      }
      const manage::v1::SummarizeQueuesResponse& page = found->second;
      KeepAnsweredShards(page, &request);
      if (request.shards().empty()) continue;
      round->trends.time =
          std::min(round->trends.time, round->now - absl::Milliseconds(page.age_ms()));
      if (page.more()) {
        request.set_after(page.queues().rbegin()->name());
        requests[node] = std::move(request);
      } else {
        round->Accept(node, request, std::move(shares[node]));
      }
    }
  }
}

void ClusterQueues::Finish(Round round) {
  sources_ = std::move(round.sources);
  const auto missing = std::ranges::count(sources_, NodeId());
  if (missing == 0) {
    gap_.reset();
  } else {
    gap_ = NodeProblem{
        .kind = ProblemKind::kNoLeader,
        .message = absl::StrCat("no replica answers for ", missing, " of ", sources_.size(),
                                " shards, so their queues are missing here or out of date"),
        .since = gap_.has_value() ? gap_->since : round.now};
    for (const QueueTrend& old : trends_->queues) {
      if (sources_[old.sample.shard.value()] == NodeId()) round.trends.queues.push_back(old);
    }
  }
  std::ranges::sort(round.trends.queues, [](const QueueTrend& a, const QueueTrend& b) {
    return a.sample.name < b.sample.name;
  });
  trends_ = std::make_shared<QueueTrends>(std::move(round.trends));
  sparklines_ = std::make_shared<QueueHistory>(std::move(round.sparklines));
}

std::shared_ptr<const QueueHistory> ClusterQueues::HistoryOf(const std::string& queue,
                                                             MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  if (queue.empty() && now < next_sum_) return sum_;
  const QueueTrend* const trend = trends_->Find(queue);
  Requests requests;
  for (uint32_t shard = 0; shard < sources_.size(); ++shard) {
    const bool is_wanted =
        queue.empty() || (trend != nullptr && trend->sample.shard == ShardId(shard));
    if (!is_wanted || sources_[shard] == NodeId()) continue;
    requests[sources_[shard]].add_shards(shard);
    requests[sources_[shard]].set_history(queue);
  }
  std::vector<HistoryPoint> sum;
  size_t shards = 0;
  for (const auto& [node, response] : parts_.ask(requests)) {
    std::optional<std::vector<HistoryPoint>> points = ReadSummaryHistory(response, now);
    if (!points.has_value()) continue;
    shards += static_cast<size_t>(response.shards_size());
    if (queue.empty()) {
      AddHistory(*points, &sum);
    } else {
      sum = *std::move(points);
    }
  }
  const auto history = std::make_shared<QueueHistory>();
  history->Set(queue, std::move(sum));
  if (!queue.empty()) return history;
  // A sum that lacks a shard would look like a drop in the load, so the last complete one stays.
  if (shards == sources_.size()) sum_ = history;
  next_sum_ = now + QueueHistory::kStep / 2;
  return sum_;
}

}  // namespace holdfast
