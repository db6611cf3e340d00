// The metrics of the cluster's members, from the status that nodes exchange anyway. Warns of a
// member that lags.
//
// The reports of one round are not from the same moment. So a member's lag is what was committed
// by the previous round and is still not applied: 0 under any load that the member keeps up with.
// If a leader finds the member behind in two rounds in a row, its present lag counts too.
//
// A standby that does not respond endangers no quorum, so it is left to StandbyMetrics.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_MEMBER_METRICS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_MEMBER_METRICS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "server/services/metrics/problem.h"

namespace holdfast {

class MemberMetrics {
 public:
  struct Report {
    bool answered = false;
    v1::NodeStatus status;  // Of a member that has not answered, only `damage` counts.
    int64_t clock_offset_micros = 0;
    // The shards of which it must have a complete replica. nullopt: all.
    std::optional<std::set<uint32_t>> shards = std::nullopt;
    bool is_standby = false;
    bool is_leaving = false;  // A standby that leaves is no longer marked as one.
  };
  // Of all members, including this node.
  using Round = std::map<NodeId, Report>;

  // Of a round within 3 s of the last one that counted, it takes only the findings.
  void Observe(const Round& round, MonotonicTime now);
  void WriteMetrics(MetricsText* text) const;
  // As of the last round, without their `since`.
  std::vector<NodeProblem> Problems() const;

 private:
  struct Member {
    bool up = false;
    bool is_standby = false;
    bool is_behind = false;  // according to a leader
    uint64_t lag_entries = 0;
    uint64_t slow_sync_ms = 0;
    uint64_t disk_free_bytes = 0;
    uint64_t disk_reserve_bytes = 0;
    int64_t clock_offset_micros = 0;
    std::vector<NodeProblem> ailments = {};
  };

  mutable absl::Mutex mutex_;
  MonotonicTime next_round_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::InfinitePast();
  std::map<uint32_t, uint64_t> committed_ ABSL_GUARDED_BY(mutex_);  // by shard
  std::map<NodeId, Member> members_ ABSL_GUARDED_BY(mutex_);
  std::vector<NodeProblem> findings_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_MEMBER_METRICS_H_
