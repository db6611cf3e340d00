#include "server/metrics/metrics_collector.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/config/logging.h"
#include "server/metrics/process_metrics.h"

namespace holdfast {
namespace {

constexpr size_t kWaitingScrapesMax = 64;
constexpr int64_t kWatchEveryMicros = 2'000'000;
constexpr absl::Duration kCountAfterScrape = absl::Minutes(15);
constexpr absl::Duration kSurveyRestPerQueue = absl::Microseconds(200);
constexpr absl::Duration kSlowSync = absl::Seconds(1);
constexpr absl::Duration kSyncWarningsApart = absl::Minutes(1);

}  // namespace

MetricsCollector::MetricsCollector(Options options)
    : options_(std::move(options)), survey_(options_.engine), age_warnings_(options_.alert_age) {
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

void MetricsCollector::CountHttpResponse(int status) {
  absl::MutexLock lock(&mutex_);
  ++http_responses_[status];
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
  }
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
  options_.requests->WriteMetrics(&text);
  options_.log->WriteMetrics(&text);
  WriteEngineMetrics(&text);
  options_.write_more(&text);
  WriteProcessMetrics(&text);
  const std::string page = text.Take();
  for (const Done& done : scrapes) done(page);
}

void MetricsCollector::SurveyIfDue() {
  if (MonotonicTime::Now() < next_survey_) return;
  const std::optional<std::vector<QueueSample>> queues = survey_.Run();
  if (!queues.has_value()) return;
  surveyed_at_ = MonotonicTime::Now();
  next_survey_ = surveyed_at_ + kSurveyRestPerQueue * static_cast<int64_t>(queues->size());
  age_warnings_.Observe(*queues);
  if (queues_.has_value()) queues_->Update(*queues, options_.requests->TakeHandOuts());
}

void MetricsCollector::Watch() {
  const MonotonicTime now = MonotonicTime::Now();
  if (const absl::Duration sync = options_.log->TakeSlowestSync();
      sync >= kSlowSync && now >= next_sync_warning_) {
    next_sync_warning_ = now + kSyncWarningsApart;
    const auto ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(sync));
    LogEvent(
        Severity::kWarning, "slow_sync",
        absl::StrCat("a sync of the log has taken ", ms, " ms: the disk is overloaded or failing"),
        {{"duration_ms", ms}});
  }
  if (queues_.has_value() && now - scraped_at_ > kCountAfterScrape) {
    options_.requests->Disable();
    queues_.reset();
  }
  if (age_warnings_.enabled()) SurveyIfDue();
  loop_.RunAt(loop_.MonotonicMicros() + kWatchEveryMicros, [this] { Watch(); });
}

void MetricsCollector::WriteEngineMetrics(MetricsText* text) const {
  NodeEngine& engine = *options_.engine;
  uint64_t led = 0;
  uint64_t leaderless = 0;
  uint64_t terms = 0;
  for (uint32_t shard = 0; shard < engine.options().shards; ++shard) {
    const auto leader = engine.leaders()->Get(ShardId(shard));
    if (leader.node == engine.options().node) ++led;
    if (leader.node == NodeId()) ++leaderless;
    terms += leader.term.value();
  }
  text->Gauge("holdfast_shards", "Shards of the cluster.").Value(engine.options().shards);
  text->Gauge("holdfast_shards_led", "Shards that this node leads.").Value(led);
  text->Gauge("holdfast_shards_leaderless", "Shards for which this node knows no leader.")
      .Value(leaderless);
  text->Counter("holdfast_elections_total", "Elections: the sum of the shards' Raft terms.")
      .Value(terms);
  text->Gauge("holdfast_commands_in_flight", "Commands that wait for their answer.")
      .Value(static_cast<uint64_t>(engine.router()->in_flight()));
  text->Gauge("holdfast_unflushed_bytes", "Changes in memory that wait for a flush.")
      .Value(engine.unflushed_bytes());
}

}  // namespace holdfast
