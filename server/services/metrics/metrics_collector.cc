#include "server/services/metrics/metrics_collector.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/monotonic_time.h"
#include "replication/raft/generation.h"
#include "server/cluster/placement/placement_words.h"
#include "server/services/metrics/outbox_metrics.h"
#include "server/services/metrics/process_metrics.h"
#include "server/services/metrics/push_metrics.h"

namespace holdfast {
namespace {

constexpr size_t kWaitingScrapesMax = 64;
constexpr int64_t kWatchEveryMicros = 2'000'000;
constexpr absl::Duration kCountAfterScrape = absl::Minutes(15);
constexpr absl::Duration kSurveyRestPerQueue = absl::Microseconds(200);
constexpr absl::Duration kSyncWarningsApart = absl::Minutes(1);
constexpr absl::Duration kIdleRestPerQueue = absl::Milliseconds(1);
constexpr size_t kIdleSurveyQueuesMax = 100'000;
constexpr absl::Duration kSnapshotIsFreshFor = absl::Milliseconds(250);

void WriteProblemMetrics(const MonitorSnapshot& snapshot, const std::vector<ProblemKind>& others,
                         MetricsText* text) {
  uint64_t counts[std::size(kProblemTypes)] = {};
  for (const ProblemKind kind : others) ++counts[static_cast<size_t>(kind)];
  for (const NodeProblem& problem : snapshot.node_problems)
    ++counts[static_cast<size_t>(problem.kind)];
  for (const QueueTrend& queue : snapshot.trends->queues) {
    for (const QueueProblem& problem : queue.problems) ++counts[static_cast<size_t>(problem.kind)];
  }
  text->Gauge("holdfast_problems", "Open problems, as the console shows them.");
  for (size_t kind = 0; kind < std::size(counts); ++kind) {
    text->Value(counts[kind], MetricLabel("kind", kProblemTypes[kind].name));
  }
}

}  // namespace

MetricsCollector::MetricsCollector(Options options)
    : options_(std::move(options)),
      survey_(options_.engine),
      pushes_({.read = [this](const std::string& queue) {
        return AwaitPushBacklog(options_.engine->router(), queue);
      }}) {
  loop_.Post([this] { Watch(); });
}

void MetricsCollector::Stop() {
  survey_.Cancel();
  loop_.Stop();
}

bool MetricsCollector::Scrape(Done done) {
  absl::MutexLock lock(&mutex_);
  if (waiting_.size() >= kWaitingScrapesMax) return false;
  waiting_.push_back(std::move(done));
  if (waiting_.size() == 1) loop_.Post([this] { AnswerScrapes(); });
  return true;
}

void MetricsCollector::CountAlso(std::function<std::vector<ProblemKind>()> source) {
  absl::MutexLock lock(&source_mutex_);
  source_ = std::move(source);
}

std::vector<ProblemKind> MetricsCollector::OtherProblems() {
  absl::MutexLock lock(&source_mutex_);
  return source_ ? source_() : std::vector<ProblemKind>();
}

void MetricsCollector::CountHttpResponse(int status) {
  absl::MutexLock lock(&mutex_);
  ++http_responses_[status];
}

void MetricsCollector::CountSqsResponse(int status) {
  absl::MutexLock lock(&mutex_);
  ++sqs_responses_[status];
}

void MetricsCollector::AnswerScrapes() {
  MetricsText text;
  std::vector<Done> scrapes;
  {
    absl::MutexLock lock(&mutex_);
    scrapes.swap(waiting_);
    text.Counter("holdfast_http_responses_total", "Responses of the HTTP port.");
    for (const auto& [status, count] : http_responses_)
      text.Value(count, MetricLabel("code", absl::StrCat(status)));
    text.Counter("holdfast_sqs_responses_total", "Responses of the SQS port.");
    for (const auto& [status, count] : sqs_responses_)
      text.Value(count, MetricLabel("code", absl::StrCat(status)));
  }
  if (options_.before_scrape) options_.before_scrape();
  scraped_at_ = MonotonicTime::Now();
  if (!queues_.has_value()) {
    queues_.emplace(options_.queues_listed_max);
    options_.requests->Enable();
    next_survey_ = scraped_at_;
  }
  SurveyIfDue();
  text.Gauge("holdfast_queue_survey_age_seconds", "Age of the queues' metrics.")
      .Micros(absl::ToInt64Microseconds(MonotonicTime::Now() - surveyed_at_));
  queues_->WriteMetrics(&text);
  WatchNodes(scraped_at_);
  const MonitorSnapshot snapshot = Latest();
  WriteProblemMetrics(snapshot, OtherProblems(), &text);
  options_.requests->WriteMetrics(&text);
  options_.log->WriteMetrics(&text);
  WriteEngineMetrics(&text);
  WriteOutboxMetrics(options_.engine, snapshot, &text);
  WritePushMetrics(options_.pushers(), options_.queues_listed_max, &text);
  pushes_.WriteMetrics(options_.queues_listed_max, &text);
  if (options_.redundancy != nullptr) options_.redundancy->WriteMetrics(&text);
  options_.write_more(&text);
  WriteProcessMetrics(&text);
  if (options_.standbys != nullptr) options_.standbys->WriteMetrics(MonotonicTime::Now(), &text);
  const std::string page = text.Take();
  for (const Done& done : scrapes) done(page);
}

MonitorSnapshot MetricsCollector::Latest() {
  absl::MutexLock lock(&mutex_);
  return snapshot_;
}

MonitorSnapshot MetricsCollector::Look(absl::Duration patience) {
  const auto done = std::make_shared<absl::Notification>();
  loop_.Post([this, done] {
    const MonotonicTime now = MonotonicTime::Now();
    if (now - surveyed_at_ >= kSnapshotIsFreshFor || Latest().trends->queues.empty()) SurveyIfDue();
    WatchNodes(now);
    done->Notify();
  });
  done->WaitForNotificationWithTimeout(patience);
  return Latest();
}

void MetricsCollector::SurveyIfDue(size_t queues_max) {
  if (MonotonicTime::Now() < next_survey_) return;
  std::optional<QueueSurvey::Result> found = survey_.Run(queues_max);
  const auto count =
      static_cast<int64_t>(found.has_value() ? found->queues.size() : kIdleSurveyQueuesMax);
  next_idle_survey_ = MonotonicTime::Now() + QueueHistory::kStep + kIdleRestPerQueue * count;
  if (!found.has_value()) return;
  std::vector<QueueSample>& queues = found->queues;
  surveyed_at_ = MonotonicTime::Now();
  next_survey_ = surveyed_at_ + kSurveyRestPerQueue * count;
  has_alert_ages_ = false;
  for (QueueSample& queue : queues) {
    if (queue.alert_age == LogDuration()) queue.alert_age = options_.alert_age;
    has_alert_ages_ |= queue.alert_age > LogDuration();
  }
  const std::vector<PushSnapshot> pushers = options_.pushers();
  NoteDownSubscribers(pushers, &queues);
  pushes_.Observe(pushers, &queues);
  if (queues_.has_value()) {
    using Scope = QueueMetrics::Scope;
    queues_->Update(queues, options_.requests->TakeHandOuts(),
                    found->roles.empty() ? Scope::kAllShards : Scope::kSomeShards, surveyed_at_);
  }
  MonitorSnapshot next = Latest();
  const std::shared_ptr<const QueueTrends> before = next.trends;
  next.trends =
      std::make_shared<QueueTrends>(before->Next(std::move(queues), surveyed_at_, found->shards));
  next.roles = nullptr;
  if (!found->roles.empty()) {
    next.roles = std::make_shared<std::vector<ShardRole>>(std::move(found->roles));
    warnings_.ForgetMoved(*before, *next.trends);
  }
  if (next.history->IsDue(surveyed_at_)) {
    next.history = std::make_shared<QueueHistory>(next.history->Next(*next.trends));
  }
  warnings_.Observe(*next.trends);
  absl::MutexLock lock(&mutex_);
  std::swap(snapshot_, next);  // The old one is freed outside the lock.
}

void MetricsCollector::WatchNodes(MonotonicTime now) {
  std::vector<NodeProblem> problems;
  if (options_.members != nullptr) problems = options_.members->Problems();
  if (options_.redundancy != nullptr) {
    std::ranges::move(options_.redundancy->Problems(), std::back_inserter(problems));
  }
  if (options_.standbys != nullptr) {
    std::ranges::move(options_.standbys->Problems(), std::back_inserter(problems));
  }
  const uint32_t shards = options_.engine->options().shards;
  std::vector<ShardId> leaderless;
  for (uint32_t shard = 0; shard < shards; ++shard) {
    if (options_.engine->leaders()->NodeOf(ShardId(shard)) == NodeId())
      leaderless.emplace_back(shard);
  }
  if (!leaderless.empty()) {
    problems.push_back(
        {.kind = ProblemKind::kNoLeader,
         .message = absl::StrCat(
             "there is no leader for ", leaderless.size(), " of ", shards,
             " shards, so their queues are unavailable. If this lasts, start the nodes of ",
             ShardsInWords(leaderless),
             " that are down. holdfast cluster placement says what else to do")});
  }
  absl::MutexLock lock(&mutex_);
  for (NodeProblem& problem : problems) {
    problem.since = now;
    for (const NodeProblem& open : snapshot_.node_problems) {
      if (open.kind == problem.kind && open.node == problem.node) problem.since = open.since;
    }
  }
  snapshot_.node_problems = std::move(problems);
}

void MetricsCollector::Watch() {
  const MonotonicTime now = MonotonicTime::Now();
  const absl::Duration sync = options_.log->TakeSlowestSync();
  const auto ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(sync));
  if (sync >= kSlowSync && now >= next_sync_warning_) {
    next_sync_warning_ = now + kSyncWarningsApart;
    LogEvent(
        Severity::kWarning, "slow_sync",
        absl::StrCat("a sync of the log has taken ", ms, " ms: the disk is overloaded or failing"),
        {{"duration_ms", ms}});
  }
  if (queues_.has_value() && now - scraped_at_ > kCountAfterScrape) {
    options_.requests->Disable();
    queues_.reset();
  }
  WatchNodes(now);
  if (has_alert_ages_ || options_.alert_age > LogDuration()) {
    SurveyIfDue();
  } else if (now >= next_idle_survey_) {
    SurveyIfDue(kIdleSurveyQueuesMax);
  }
  loop_.RunAt(loop_.MonotonicMicros() + kWatchEveryMicros, [this] { Watch(); });
}

void MetricsCollector::WriteEngineMetrics(MetricsText* text) {
  NodeEngine& engine = *options_.engine;
  uint64_t led = 0;
  uint64_t leaderless = 0;
  uint64_t terms = 0;
  terms_.resize(engine.options().shards);
  for (uint32_t shard = 0; shard < engine.options().shards; ++shard) {
    const auto leader = engine.leaders()->Get(ShardId(shard));
    if (leader.node == engine.options().node) ++led;
    if (leader.node == NodeId()) ++leaderless;
    terms_[shard] = std::max(terms_[shard], leader.term);
    terms += terms_[shard].value() % (uint64_t{1} << kGenerationShift);
  }
  text->Gauge("holdfast_shards", "Shards of the cluster.").Value(engine.options().shards);
  text->Gauge("holdfast_shards_led", "Shards that this node leads.").Value(led);
  text->Gauge("holdfast_shards_leaderless", "Shards for which this node knows no leader.")
      .Value(leaderless);
  text->Counter("holdfast_elections_total", "Elections: the sum of the shards' Raft terms.");
  // After a restart, the node must learn the terms of the shards that it does not keep. Prometheus
  // would take a partial sum for a reset, and the rest for a burst of elections.
  if (std::ranges::find(terms_, Term()) == terms_.end()) text->Value(terms);
  text->Gauge("holdfast_commands_in_flight", "Commands that wait for their answer.")
      .Value(static_cast<uint64_t>(engine.router()->in_flight()));
  text->Gauge("holdfast_unflushed_bytes", "Changes in memory that wait for a flush.")
      .Value(engine.unflushed_bytes());
}

}  // namespace holdfast
