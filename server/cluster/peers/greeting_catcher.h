// For a node without a cluster: rejects each stream from another node, and keeps the first
// handshake, which shows that a cluster counts this address as a member's.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_GREETING_CATCHER_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_GREETING_CATCHER_H_

#include <optional>
#include <set>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "rpc/service.h"

namespace holdfast {

class GreetingCatcher final : public rpc::Service {
 public:
  // It keeps no handshake from the nodes in `ignored`.
  explicit GreetingCatcher(std::set<NodeId> ignored = {});

  std::optional<peer::v1::Hello> caught() const;

 private:
  class Reader;
  void Catch(const peer::v1::Hello& hello);

  const std::set<NodeId> ignored_;
  mutable absl::Mutex mutex_;
  std::optional<peer::v1::Hello> caught_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_GREETING_CATCHER_H_
