// The thread that answers scrapes, keeps the console's snapshot, and logs warnings.
//
// Requests are counted from the first scrape until 15 minutes after the last. A survey of the
// queues is reused for 0.2 ms for each queue that it found, which bounds its share of the CPU
// however often it is asked for.
//
// While nobody asks and no alert age is set, it surveys every 10 s plus 1 ms for each queue, for
// the history and the warnings. Above 100,000 queues, it skips those surveys.
//
// In a placed cluster it covers only the queues of this node's complete replicas.
//
// Bounds: 64 scrapes wait at a time, and share one result.
// Thread-safety: Stop from one thread; the rest is thread-safe.
// Ownership: what Options points to runs until Stop has returned.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_METRICS_COLLECTOR_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_METRICS_COLLECTOR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "server/engine/node/node_engine.h"
#include "server/net/event_loop.h"
#include "server/services/metrics/member_metrics.h"
#include "server/services/metrics/metered_engine.h"
#include "server/services/metrics/monitor_snapshot.h"
#include "server/services/metrics/push_watch.h"
#include "server/services/metrics/queue_metrics.h"
#include "server/services/metrics/queue_survey.h"
#include "server/services/metrics/queue_warnings.h"
#include "server/services/metrics/redundancy_metrics.h"
#include "server/services/metrics/standby_metrics.h"
#include "server/services/metrics/timed_log_store.h"
#include "server/services/push/push_monitor.h"

namespace holdfast {

class MetricsCollector {
 public:
  struct Options {
    NodeEngine* engine = nullptr;
    MeteredEngine* requests = nullptr;
    TimedLogStore* log = nullptr;
    size_t queues_listed_max = 0;
    LogDuration alert_age;
    // Adds the metrics of the node's other parts, on the collector's thread.
    std::function<void(MetricsText*)> write_more;
    const MemberMetrics* members = nullptr;
    const RedundancyMetrics* redundancy = nullptr;
    const StandbyMetrics* standbys = nullptr;
    std::function<void()> before_scrape = nullptr;  // on the collector's thread. It may block.
    std::function<std::vector<PushSnapshot>()> pushers = nullptr;  // on the collector's thread
  };
  using Done = std::function<void(const std::string& text)>;

  explicit MetricsCollector(Options options);

  // Calls `done` on the collector's thread, unless that stops first. False: too many scrapes wait.
  bool Scrape(Done done);
  // Blocks for up to `patience` if a survey is due, so it must not run on a loop of the engine.
  MonitorSnapshot Look(absl::Duration patience = absl::Seconds(5));
  MonitorSnapshot Latest();
  const StandbyMetrics* standbys() const { return options_.standbys; }  // may be nullptr
  // Each scrape adds the problems that `source` returns to holdfast_problems. Waits until the
  // previous source is no longer in use. nullptr: none.
  void CountAlso(std::function<std::vector<ProblemKind>()> source);
  void CountHttpResponse(int status);
  void CountSqsResponse(int status);
  void Stop();

 private:
  void AnswerScrapes();
  std::vector<ProblemKind> OtherProblems();
  void SurveyIfDue(size_t queues_max = SIZE_MAX);
  void WatchNodes(MonotonicTime now);
  void Watch();
  void WriteEngineMetrics(MetricsText* text);

  const Options options_;
  absl::Mutex mutex_;
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);
  std::map<int, uint64_t> http_responses_ ABSL_GUARDED_BY(mutex_);
  std::map<int, uint64_t> sqs_responses_ ABSL_GUARDED_BY(mutex_);
  MonitorSnapshot snapshot_ ABSL_GUARDED_BY(mutex_);  // only the loop writes it
  absl::Mutex source_mutex_;
  std::function<std::vector<ProblemKind>()> source_ ABSL_GUARDED_BY(source_mutex_);

  // On the loop.
  QueueSurvey survey_;
  PushWatch pushes_;
  std::optional<QueueMetrics> queues_;  // nullopt: nobody scrapes
  QueueWarnings warnings_;
  std::vector<Term> terms_;      // the highest seen, by shard: a dropped replica forgets its term
  bool has_alert_ages_ = false;  // in the last survey
  MonotonicTime next_idle_survey_;
  MonotonicTime scraped_at_;
  MonotonicTime surveyed_at_ = MonotonicTime::Now();
  MonotonicTime next_survey_;
  MonotonicTime next_sync_warning_;

  EventLoop loop_{"metrics"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_METRICS_COLLECTOR_H_
