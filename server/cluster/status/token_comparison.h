// Compares the file tokens of the nodes. A token that was replaced or removed on some nodes still
// works on the others.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_TOKEN_COMPARISON_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_TOKEN_COMPARISON_H_

#include <map>

#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "server/cluster/status/cluster_monitor.h"

namespace holdfast {

class TokenComparison {
 public:
  // Nodes that did not respond, or report no fingerprints, are left out.
  explicit TokenComparison(const ClusterMonitor::Reports& others);

  // Adds a finding of the kind tokens_differ for each of the first eight tokens that differ. It
  // names the token and the nodes, and contains nothing that is derived from a secret.
  void AddFindings(const peer::v1::NodeReport& own, v1::NodeStatus* status) const;

 private:
  std::map<NodeId, peer::v1::FileTokens> others_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_TOKEN_COMPARISON_H_
