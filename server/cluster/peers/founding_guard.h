// Keeps a node on an empty directory from founding a cluster while another one expects it. Such a
// cluster either invites the node (inviter.h), or still dials it as a member with its old disk.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_FOUNDING_GUARD_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_FOUNDING_GUARD_H_

#include <optional>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "server/cluster/peers/greeting_catcher.h"

namespace holdfast {

class FoundingGuard {
 public:
  // The handshakes of `founders` do not count, because they may come from the new cluster itself.
  FoundingGuard(absl::Duration listen_for, std::set<NodeId> founders);

  // The node serves this.
  const GreetingCatcher& greetings() const { return greetings_; }

  // Keeps the request if it is an invitation with a valid address.
  void Note(const peer::v1::DescribeRequest& request);
  std::optional<peer::v1::DescribeRequest> invitation() const;

  // As DescribeResponse.founding_obstacle. A cluster that has called once stays an obstacle, since
  // its last node is stopped during a failover.
  std::string Obstacle() const;

 private:
  const MonotonicTime listens_until_;
  GreetingCatcher greetings_;
  mutable absl::Mutex mutex_;
  std::optional<peer::v1::DescribeRequest> invitation_ ABSL_GUARDED_BY(mutex_);
};

// FAILED_PRECONDITION, with the flags that would accept the invitation.
absl::Status ExpectedToJoin(const peer::v1::DescribeRequest& invitation);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_FOUNDING_GUARD_H_
