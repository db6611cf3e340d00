// What one node has heard of all members, itself included: the planner's input.
//
// Plain values. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_CLUSTER_FACTS_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_CLUSTER_FACTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"

namespace holdfast {

// A replica that is not vacant.
struct ReplicaFacts {
  ShardId shard = {};
  bool leading = false;
  Term term = {};
  Term applied_term = {};
  LogIndex applied = {};
  // Its configuration as of `applied`, ascending. A replica of a disk that no member has is node 0.
  std::vector<NodeId> voters = {};
  std::vector<NodeId> learners = {};
  bool is_joint = false;
  // Of a leader: a change of the configuration is logged and not applied yet.
  bool is_changing = false;
  // Of a leader: the nodes that are connected and nearly up to date, itself included. Ascending.
  std::vector<NodeId> caught_up = {};
  // Of a leader: the log grows faster than a new replica takes it in.
  bool is_stalled = false;
  uint64_t bytes = 0;                // about what a copy takes on a disk
  uint64_t commands_per_second = 0;  // lately

  bool operator==(const ReplicaFacts&) const = default;
};

struct DiskFacts {
  uint64_t bytes = 0;  // 0: unknown, which counts as enough room
  uint64_t free_bytes = 0;
  uint64_t reserve_bytes = 0;  // with less free space, the node counts as full

  bool is_full() const { return bytes != 0 && free_bytes < reserve_bytes; }
  bool operator==(const DiskFacts&) const = default;
};

// A sync of the log that takes this long hangs, however slow other disks are.
inline constexpr int64_t kHungLogMicros = 5'000'000;

// What is wrong with a node that is up, as it says itself.
struct Ailments {
  bool has_sick_disk = false;
  std::vector<NodeId> broken_links = {};  // the nodes that it reaches only by a detour, ascending

  bool operator==(const Ailments&) const = default;
};

// While the node is down, the rest is as it was last heard.
struct NodeFacts {
  bool is_up = false;
  int64_t for_micros = 0;  // how long it has been up, down or sick, at least
  bool was_heard = false;  // in this run. False: nothing below is known
  std::string zone = {};
  std::string client_address = {};  // empty: it advertises none
  DiskFacts disk = {};
  uint64_t placement_version = 0;  // that it has stored and follows
  // Ascending. Only the planner's node and a survey get these.
  std::vector<ReplicaFacts> replicas = {};
  uint64_t replicas_version = 0;  // its placement_version before it looked at `replicas`
  Ailments ailments = {};

  bool operator==(const NodeFacts&) const = default;
};

// One for each member that has joined.
using ClusterFacts = std::map<NodeId, NodeFacts>;

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_CLUSTER_FACTS_H_
