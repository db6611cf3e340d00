// The metrics of queues: lists the busiest by name, and sums the rest as kOtherQueues.
//
// A queue's load is the number of jobs that it holds, plus those enqueued and deleted since the
// last update. A listed queue's load counts double, so that series do not come and go.
//
// Invariant: the counters of kOtherQueues never fall, whichever queues enter or leave the list.
// Bounds: the name and 40 bytes for each queue that exists.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_METRICS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_METRICS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/metrics_text.h"
#include "server/services/metrics/hand_outs.h"
#include "server/services/metrics/queue_sample.h"

namespace holdfast {

class QueueMetrics {
 public:
  explicit QueueMetrics(size_t listed_max) : listed_max_(listed_max) {}

  // `queues`: all that the node has. `hand_outs`: since the last update.
  void Update(const std::vector<QueueSample>& queues, const HandOutsByQueue& hand_outs);
  void WriteMetrics(MetricsText* text) const;

 private:
  struct Series {
    QueueSample sample;
    HandOuts hand_outs;
  };
  struct Previous {
    QueueId id;
    QueueTotals totals;
  };
  struct Ranked {
    const QueueSample* queue = nullptr;
    QueueTotals growth;
    uint64_t load = 0;
  };

  using Labelled = std::vector<std::pair<std::string, const Series*>>;

  static void WriteFinished(const Labelled& all, MetricsText* text);
  // The queues to list come first.
  std::vector<Ranked> Rank(const std::vector<QueueSample>& queues);

  const size_t listed_max_;
  absl::flat_hash_map<std::string, Previous> previous_;
  std::map<std::string, Series> series_;  // the listed queues and kOtherQueues
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_METRICS_H_
