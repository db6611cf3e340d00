// Reports that a recovered node and the cluster from which it was recovered both run. Each side
// knows this for certain, because the old cluster still lists the recovered node's disk:
//
//   the recovered node   is greeted by another cluster, which expects this very disk
//   an old node          gets a report from a member's disk, with another cluster's id
//
// It stops neither cluster, because only the operator knows which one the clients use.
//
// Bounds: 8 nodes of each side. It forgets a node after 30 s of silence.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_SECOND_CLUSTER_WATCH_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_SECOND_CLUSTER_WATCH_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

class SecondClusterWatch {
 public:
  enum class Side : uint8_t { kOld, kRecovered };

  // A node of the other cluster, which is on `side`, runs at `address`. Logs the first one.
  void Note(Side side, NodeId node, const std::string& address, MonotonicTime now);
  // Adds a finding for each side on which a node runs.
  void Report(MonotonicTime now, v1::NodeStatus* status);

 private:
  struct Sighting {
    std::string address;
    MonotonicTime time;
  };

  void ForgetSilentNodes(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // "": no node of that side runs.
  std::string Describe(Side side) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  std::map<Side, std::map<NodeId, Sighting>> seen_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_SECOND_CLUSTER_WATCH_H_
