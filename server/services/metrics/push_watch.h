// Follows the queues that this node pushes: reads their subscribers' backlogs, and finds the
// problems subscriber_late, subscriber_failing, subscriber_paced, subscriber_unfinished and
// queue_unmatched.
//
// Bounds: a round of reads begins no further one after 100 ms, and is followed by a rest 20 times
// as long, or 30 s at most. The queues take turns, and an idle one is read only once.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_PUSH_WATCH_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_PUSH_WATCH_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "server/engine/engine.h"
#include "server/services/metrics/queue_sample.h"
#include "server/services/push/push_backlog.h"
#include "server/services/push/push_monitor.h"

namespace holdfast {

// Blocks for up to 2 s. nullopt: the queue could not be read in that time.
std::optional<PushBacklog> AwaitPushBacklog(Engine* engine, const std::string& queue);

class PushWatch {
 public:
  struct Parts {
    std::function<std::optional<PushBacklog>(const std::string& queue)> read = nullptr;
    std::function<MonotonicTime()> now = MonotonicTime::Now;
  };
  explicit PushWatch(Parts parts) : parts_(std::move(parts)) {}

  // Sets each queue's push_problems. REQUIRES: the samples have their alert ages.
  void Observe(const std::vector<PushSnapshot>& shards, std::vector<QueueSample>* queues);
  // Lists at most `listed_max` subscribers and as many queues, the worst first.
  void WriteMetrics(size_t listed_max, MetricsText* text) const;

 private:
  struct Counter {
    uint64_t value = 0;
    MonotonicTime rose = MonotonicTime::InfinitePast();

    // Takes the present value. True if it has risen lately.
    bool Follow(uint64_t next, MonotonicTime now);
  };
  struct Watched {
    PushBacklog backlog = {};  // with labels for names, the longest lag first
    MonotonicTime read_at = {};
    // The version of the settings and the total of enqueued jobs, if the last read found no jobs.
    std::optional<std::pair<uint64_t, uint64_t>> idle_at = std::nullopt;
    Counter unmatched = {};
    Counter unfinished = {};
    // The subscribers' requests at two marks. The newer replaces the older when it is a minute old.
    std::map<std::string, PushCounters> older_requests = {};
    std::map<std::string, PushCounters> newer_requests = {};
    MonotonicTime marked_at = MonotonicTime::InfinitePast();
    bool is_late = false;
    bool is_paced = false;
  };
  struct FailedRequests {
    uint64_t failed = 0;
    uint64_t all = 0;
  };
  using Failures = std::map<std::string, FailedRequests>;  // by subscriber
  // One queue during Observe.
  struct Subject {
    const PushQueueView* view = nullptr;
    std::span<const SubscriberView> subscribers = {};
    QueueSample* sample = nullptr;
    Watched* watched = nullptr;
  };

  void ReadBacklogs(std::vector<Subject> subjects);
  static void JudgeLag(const Subject& queue);
  static void MarkRequests(const Subject& queue, MonotonicTime now);
  // The requests since the older mark. Leaves out a subscriber if only a few have failed.
  static Failures RecentFailures(const Subject& queue);
  static void JudgeFailures(const Subject& queue, const Failures& failures);
  static void JudgePace(const Subject& queue, const Failures& failures);
  static void JudgeCounters(const Subject& queue, MonotonicTime now);

  const Parts parts_;
  std::map<std::string, Watched> watched_;  // by queue
  MonotonicTime next_round_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_PUSH_WATCH_H_
