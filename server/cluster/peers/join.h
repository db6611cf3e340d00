// How a node that was added (holdfast cluster add) becomes part of a running cluster: it tells any
// member its disk, which the table of members then has, and learns who the others are.
//
// The RPC: proto/holdfast/peer/v1/peer.proto, Bootstrap.Join.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_JOIN_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_JOIN_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replication/transport/address_book.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {

struct JoinOptions {
  // HOST:PORT of members, asked in turn: some may be gone. Not empty.
  std::vector<std::string> members;
  AddressBook* names = nullptr;  // finds where they are; nullptr: gRPC does
  std::string address;           // HOST:PORT at which the others reach this node
  uint32_t shards = 0;           // that the cluster must have; 0: any
  // Waits for so long; true: give up.
  std::function<bool(absl::Duration)> pause;
  // Told now and then what is waited for.
  std::function<void(const std::string&)> on_waiting;
  // Told how many nodes keep each shard of the cluster that took this node. 0: all. May be empty.
  std::function<void(uint32_t)> on_replicas = nullptr;
  // After a refusal with FAILED_PRECONDITION, ask again until the operator admits the node.
  bool waits_if_refused = false;
};

// Gives the data directory its cluster and the cluster's members. Blocks until then. Errors,
// besides those of the data directory: CANCELLED: `pause` said so; FAILED_PRECONDITION,
// INVALID_ARGUMENT: the cluster refused, with what to do. REQUIRES:
// !data->identity().has_cluster().
absl::Status Join(const JoinOptions& options, DataDir* data);

// For a member that has found its disk damaged: asks the others to replace the disk, until one says
// that the node's shards no longer need it. Errors: CANCELLED: `pause` said so.
absl::Status AwaitReplacement(const JoinOptions& options, const Identity& self);

// Such a node refuses all calls with a message that begins like this.
inline constexpr char kNodeIsDamaged[] = "this node's data is damaged";

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_JOIN_H_
