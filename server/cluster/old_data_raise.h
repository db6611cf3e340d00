// Raises a cluster whose data is older than kOldestServedLevel, so that its shards serve again.
//
//   ask the members ──▶ one runs an older version ──▶ this node exits
//        ▲      ├─────▶ all run this version ──▶ FeatureUpgrade ──▶ done
//        └──────┴─────  some do not respond, or the raise failed
//
// Every node does this, and each step may be repeated. No data directory is marked before all
// members have responded, so until then the older version can be started again. The raise stops at
// the previous release's level, because only an operator may rule out the way back to that release.
//
// Thread-safety: thread-safe. Ownership: what Parts points to outlives it, and every callback.

#ifndef HOLDFAST_SERVER_CLUSTER_OLD_DATA_RAISE_H_
#define HOLDFAST_SERVER_CLUSTER_OLD_DATA_RAISE_H_

#include <atomic>
#include <functional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/feature_upgrade.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/status/cluster_monitor.h"

namespace holdfast {

class SecureDialer;

class OldDataRaise {
 public:
  struct Parts {
    const Membership* membership = nullptr;
    ClusterMonitor* monitor = nullptr;
    FeatureUpgrade* upgrade = nullptr;
    Executor* executor = nullptr;
    // Ends the node, with a status that says what to do.
    std::function<void(const absl::Status&)> on_older_member;
  };
  explicit OldDataRaise(Parts parts) : parts_(std::move(parts)) {}

  // Does nothing if the cluster has the level. REQUIRES: the monitor runs.
  void Start();
  // No new attempt begins.
  void Stop() { stopped_ = true; }

  bool IsNeeded() const;
  // Why the cluster does not serve, and what to do. "": the raise is not needed.
  std::string Finding() const;

 private:
  void Judge(const ClusterMonitor::Reports& reports);
  void RetryLater(std::string obstacle);

  const Parts parts_;
  std::atomic<bool> stopped_ = false;
  mutable absl::Mutex mutex_;
  std::string obstacle_ ABSL_GUARDED_BY(mutex_);  // of the last attempt
};

// Makes the same decision before a node starts, and changes nothing. FAILED_PRECONDITION, with what
// to do: the cluster needs the raise, and a member runs an older version. Blocks for at most a
// second, and only for such old data. `dialer`: nullptr for plaintext.
absl::Status CheckNoOlderMemberRuns(const DataDir& data, const SecureDialer* dialer);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_OLD_DATA_RAISE_H_
