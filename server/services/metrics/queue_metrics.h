// The metrics of queues: lists the busiest by name, and sums the rest as kOtherQueues.
//
// A queue's load is the number of jobs that it holds, plus those enqueued and deleted since the
// last update. A listed queue's load counts double, so that series do not come and go.
// Paused queues with ready jobs come first, for up to a tenth of the places.
//
// A worker may use a node that does not keep its queue. Only that node counts the hand-outs, so it
// also lists the busiest of these remote queues, with nothing but their hand-outs.
//
// Invariant: the counters of kOtherQueues never fall, whichever queues enter or leave the list.
// Bounds: the name and 40 bytes for each queue that exists. At most `listed_max` remote queues.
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
#include "base/monotonic_time.h"
#include "server/services/metrics/hand_outs.h"
#include "server/services/metrics/queue_sample.h"

namespace holdfast {

class QueueMetrics {
 public:
  // The shards that the node keeps.
  enum class Scope : uint8_t { kAllShards, kSomeShards };

  explicit QueueMetrics(size_t listed_max) : listed_max_(listed_max) {}

  // `queues`: all that the node has. `hand_outs`: since the last update.
  void Update(const std::vector<QueueSample>& queues, const HandOutsByQueue& hand_outs,
              Scope scope = Scope::kAllShards, MonotonicTime now = {});
  void WriteMetrics(MetricsText* text) const;

 private:
  struct Series {
    QueueSample sample;
    HandOuts hand_outs;
  };
  struct Remote {
    HandOuts hand_outs;
    MonotonicTime last_hand_out;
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

  static void WriteStates(const Labelled& all, MetricsText* text);
  static void WriteFinished(const Labelled& all, MetricsText* text);
  // The queues to list come first.
  std::vector<Ranked> Rank(const std::vector<QueueSample>& queues);
  void WriteHandOuts(MetricsText* text) const;
  // `recent`: the hand-outs of remote queues since the last update. `before`: the previous series_.
  void UpdateRemote(const HandOutsByQueue& recent, const std::map<std::string, Series>& before,
                    MonotonicTime now);

  const size_t listed_max_;
  absl::flat_hash_map<std::string, Previous> previous_;
  std::map<std::string, Series> series_;  // the listed queues and kOtherQueues
  std::map<std::string, Remote> remote_;  // no name is also in series_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_METRICS_H_
