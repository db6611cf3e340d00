// The metrics of placement. Every node exports what its table says. Judging the shards takes a
// survey of all nodes, so only the node that leads shard 0 does that.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_METRICS_H_
#define HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_METRICS_H_

#include <array>
#include <cstdint>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/metrics_text.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

class PlacementMetrics {
 public:
  // REQUIRES: the facts have the nodes' replicas.
  void Observe(const PlacementCase& now);
  // The metrics from Observe have no samples until it is called again.
  void Forget();

  void WriteMetrics(const PlacementTable& table, const MembersView& members, NodeId self,
                    uint32_t shards, MetricsText* text) const;

 private:
  struct Judged {
    std::array<uint64_t, 4> by_safety = {};
    uint64_t stalled = 0;
  };

  mutable absl::Mutex mutex_;
  std::optional<Judged> judged_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_METRICS_H_
