// Finds the layouts of members that serve well, but survive less than an operator may think: one
// disk, voters that are split between two regions, and a standby that is gone.
//
// No log records that a switch-over is in progress, so the number of voters and their zones must
// show it. The removal of the last standby may be intended, so only memory holds it, for an hour.
//
// Bounds: one zone for each member. Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_LAYOUT_WATCH_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_LAYOUT_WATCH_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

class LayoutWatch {
 public:
  struct Layout {
    const MembersView& members;
    const InitialCluster& initial;
    uint32_t replicas = 0;  // the cluster's setting. 0: all
  };

  // The zone stays known while the node is down. Empty: it has none.
  void NoteZone(NodeId node, const std::string& zone);
  // Adds the findings. Call it every few seconds, because it compares with the previous members.
  void Report(const Layout& layout, MonotonicTime now, v1::NodeStatus* status);

 private:
  // Each returns a finding's message, or "".
  std::string FindOneDisk(const Layout& layout) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string FindSplitVoters(const Layout& layout) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string FindRemovedStandby(const MembersView& members, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  std::map<NodeId, std::string> zones_ ABSL_GUARDED_BY(mutex_);
  bool saw_other_disks_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<NodeId> last_standbys_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime had_standby_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_LAYOUT_WATCH_H_
