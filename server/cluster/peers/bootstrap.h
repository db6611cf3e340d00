// How the nodes of a new cluster find one another.
//
//   every new node: listens, and asks all the others who they are, again and again
//     one of them is of a cluster ─▶ take it over if it has this node's disk, or else ask to join
//     a cluster invites this node ─▶ ask to join; one dials it as an old member ─▶ wait
//     all are new and want the same, and this node has the lowest id ─▶ make the cluster
//
// A node answers for its cluster from the moment at which that is durable in its data directory,
// and only one node makes clusters, so there is never more than one. A node whose disk was wiped is
// new, but the others are not: whichever id it has, the cluster refuses it until its disk is
// replaced.
//
// The RPC: proto/holdfast/peer/v1/peer.proto, service Bootstrap.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_BOOTSTRAP_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_BOOTSTRAP_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "replication/transport/address_book.h"
#include "rpc/service.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/config/serve_config.h"

namespace holdfast {

class FoundingGuard;

// Answers what a node is, and takes nodes into its cluster. Thread-safety: thread-safe.
class BootstrapService final : public rpc::Service {
 public:
  // `nodes`: of a node without a cluster, what it was told of the one to be. Empty for a node
  // that waits to join, which no founder then counts on.
  // `join`: makes a node that asks a member (join.h); nullptr: of a node without a cluster.
  // It answers with the members, encoded, that node among them.
  using JoinDone = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;
  // `level`: the highest feature level that the node supports.
  using JoinFn = std::function<void(NodeId node, DiskId disk, const std::string& address,
                                    FeatureLevel level, JoinDone done)>;
  // `replicas`: how many nodes keep each shard now, for a node that joins. 0 or nullptr: all.
  BootstrapService(const Identity& identity, const std::vector<InitialNode>& nodes,
                   JoinFn join = nullptr, const std::string& origin = "",
                   std::function<uint32_t()> replicas = nullptr);

  // Handles a node that asks for its damaged disk to be replaced: see ClusterAdmin::ReplaceDamaged.
  // Before the service is served.
  using ReplaceFn =
      std::function<void(NodeId, DiskId, absl::AnyInvocable<void(absl::StatusOr<bool>) &&>)>;
  void ServeReplacements(ReplaceFn replace) { replace_ = std::move(replace); }

  // Gives the safeguards that a node inherits when it joins. Before the service is served.
  using SecurityFn = std::function<peer::v1::NodeSecurity()>;
  void ServeSecurity(SecurityFn security) { security_ = std::move(security); }

  // For a founder. Before the service is served. `guard` outlives it.
  void GuardWith(FoundingGuard* guard) { guard_ = guard; }

  // Says so if another cluster has invited this member in the last 5 s. Otherwise "".
  std::string Warning() const;

  void Describe(rpc::Call* call, const peer::v1::DescribeRequest* request,
                peer::v1::DescribeResponse* response);
  void Join(rpc::Call* call, const peer::v1::JoinRequest* request,
            peer::v1::JoinResponse* response);

 private:
  void NoteInvitation(const peer::v1::DescribeRequest& request);

  peer::v1::DescribeResponse self_;
  const JoinFn join_;
  ReplaceFn replace_;
  SecurityFn security_;
  FoundingGuard* guard_ = nullptr;
  const std::function<uint32_t()> replicas_;
  mutable absl::Mutex mutex_;
  std::string warning_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime warns_until_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::Now();
};

class TlsAcceptor;

struct BootstrapOptions {
  std::string listen;              // HOST:PORT
  std::vector<InitialNode> nodes;  // ascending, this node among them
  AddressBook* names = nullptr;    // finds where they are; nullptr: gRPC does
  uint32_t shards = 0;             // that the cluster must have; 0: any
  // Waits for so long; true: give up.
  std::function<bool(absl::Duration)> pause;
  // Told now and then what is waited for.
  std::function<void(const std::string&)> on_waiting;
  TlsAcceptor* tls = nullptr;  // nullptr: plaintext
  // What else must be the same on all, such as the backup that they were restored from.
  std::string origin = {};
  FeatureLevel level_max = kNewestLevel;  // of the cluster; the same on all
  bool dates_id = false;                  // the cluster's id ends with the time, for FoundingTimeIn
  // HOST:PORT of nodes that may have been added later. If one of them runs, a cluster exists.
  std::vector<std::string> later_nodes = {};
  // How long the node listens for a cluster that expects it, before it helps to found one.
  absl::Duration listen_for = absl::ZeroDuration();
  // Called, with the port closed again, if a cluster exists that was not made with this disk. Its
  // result is that of Bootstrap. nullptr: such a cluster is an error.
  // `inviter`: HOST:PORT of a member that has called, or "".
  std::function<absl::Status(const std::string& inviter)> join = nullptr;
};

// Gives the data directory its cluster; serves Bootstrap meanwhile. Blocks until then.
// Errors, besides those of the data directory: CANCELLED: `pause` said so; UNAVAILABLE: it cannot
// listen; FAILED_PRECONDITION, with what to do: the others are of a cluster that does not have this
// node, or knows it with another disk; they want another cluster (nodes or number of shards); an
// address leads to another node.
// REQUIRES: !data->identity().has_cluster().
absl::Status Bootstrap(const BootstrapOptions& options, DataDir* data);

// When the cluster was made, by its maker's wall clock. REQUIRES: it was made with `dates_id`.
absl::Time FoundingTimeIn(const std::string& cluster_id);

// For a node that is a cluster by itself, as after a restore. Blocks until all other nodes of
// `options` run without a cluster, so that two clusters never serve at these addresses. Errors:
// CANCELLED: `pause` said so; FAILED_PRECONDITION: one of them belongs to a cluster.
absl::Status AwaitEmptyFounders(const BootstrapOptions& options, NodeId self);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_BOOTSTRAP_H_
