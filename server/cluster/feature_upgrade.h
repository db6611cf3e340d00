// Raises the cluster's feature level (queue/model/feature_level.h), when every member is ready for
// it.
//
//   each member supports the level ──▶ each has written it into its data directory, so that an
//   older build refuses that ──▶ the table of members has it ──▶ the leader of each shard logs it
//
// Each step may be repeated: after a failure the same call goes on where the last one ended.
//
// Thread-safety: thread-safe. Ownership: what Parts points to outlives it, and every callback.

#ifndef HOLDFAST_SERVER_CLUSTER_FEATURE_UPGRADE_H_
#define HOLDFAST_SERVER_CLUSTER_FEATURE_UPGRADE_H_

#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/feature_level.h"
#include "server/cluster/cluster_admin.h"
#include "server/cluster/security_keeper.h"
#include "server/cluster/status/cluster_monitor.h"

namespace holdfast {

class FeatureUpgrade {
 public:
  struct Parts {
    ClusterAdmin* admin = nullptr;
    ClusterMonitor* monitor = nullptr;
    const SecurityKeeper* security = nullptr;
    NodeId self;
    Executor* blocking = nullptr;  // where `prepare` may block
    // Writes the level into this node's data directory.
    std::function<absl::Status(FeatureLevel)> prepare;
  };
  explicit FeatureUpgrade(Parts parts) : parts_(std::move(parts)) {}

  // `done` is called once, with the table of members that has the level. Errors: INVALID_ARGUMENT:
  // this build does not support the level; FAILED_PRECONDITION, naming them: some members are not
  // ready; those of ClusterAdmin::Change. A level that the cluster has already changes nothing.
  void Raise(FeatureLevel level, ClusterAdmin::Done done);

 private:
  absl::Status CheckAuthSettings(FeatureLevel level, const MembersView& members,
                                 const ClusterMonitor::Reports& reports) const;
  void Prepare(FeatureLevel level, int rounds_left, ClusterAdmin::Done done);

  const Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_FEATURE_UPGRADE_H_
