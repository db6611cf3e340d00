// The lag and the protection of each standby, from the reports of the shards' leaders. Warns of a
// standby that stays unprotected.
//
// A report proves that the standby had all that its shard had committed by some moment. The lag is
// the time since the earliest such moment of all shards. So it keeps growing while a leader or a
// round is missing, and each node's value is an upper bound by itself.
//
// Bounds: one entry for each standby and shard.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_STANDBY_METRICS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_STANDBY_METRICS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "server/services/metrics/problem.h"

namespace holdfast {

class StandbyMetrics {
 public:
  // Longer than an election, and than the wait of a new standby.
  static constexpr absl::Duration kGrace = absl::Seconds(10);

  struct Report {
    v1::NodeStatus status;
    MonotonicTime asked;  // The status is no older.
  };
  struct Round {
    std::map<NodeId, DiskId> standbys = {};  // disk 0: it has not joined
    uint32_t shards = 0;
    std::map<NodeId, Report> reports = {};  // including this node's
    std::set<NodeId> silent = {};           // were asked, and did not respond
    std::set<NodeId> damaged = {};          // of those, the ones that stopped because of damage
    // Set if this node asks only the nodes of these shards. It then exports no samples, and finds
    // problems in these shards only.
    std::optional<std::set<uint32_t>> watched = std::nullopt;
  };

  struct Slow {
    NodeId node;
    absl::Duration lag;
  };

  // Forgets the standbys that the round does not name.
  void Observe(const Round& round, MonotonicTime now);
  // Blocks until a round has been observed at `since` or later, or for `patience`.
  void AwaitRound(MonotonicTime since, absl::Duration patience) const;
  // The lag has no sample until each shard's leader has given one for the standby's present disk.
  void WriteMetrics(MonotonicTime now, MetricsText* text) const;
  // As of the last round, without their `since`.
  std::vector<NodeProblem> Problems() const;
  // The standby for which jobs in transit have lately waited longest. nullopt: none is slow.
  std::optional<Slow> Slowest(MonotonicTime now) const;

 private:
  struct Standby {
    DiskId disk;
    // By shard: the standby has all that was committed before. InfinitePast: unknown.
    std::vector<MonotonicTime> complete_until = {};
    // In the last round. Empty: it was protected.
    std::string cause = {};
    MonotonicTime unprotected_since = MonotonicTime::InfiniteFuture();
    bool is_problem = false;
    absl::Duration slow_lag = {};
    MonotonicTime slow_until = MonotonicTime::InfinitePast();
  };

  // Updates `complete_until` and the slowness, and returns the cause.
  static std::string Judge(const Round& round, NodeId node, MonotonicTime now, Standby* standby);

  mutable absl::Mutex mutex_;
  std::map<NodeId, Standby> standbys_ ABSL_GUARDED_BY(mutex_);
  bool watches_all_ ABSL_GUARDED_BY(mutex_) = true;
  MonotonicTime observed_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_STANDBY_METRICS_H_
