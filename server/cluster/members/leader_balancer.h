// Which node should lead each shard, so that the leaders are spread over the cluster, and handing
// leadership over to it.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_MEMBERS_LEADER_BALANCER_H_
#define HOLDFAST_SERVER_CLUSTER_MEMBERS_LEADER_BALANCER_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutant.h"
#include "base/types.h"
#include "replication/raft/core.h"

namespace holdfast {

// A voter of a shard as its leader sees it.
struct Candidate {
  NodeId node;
  ReplicaId replica;
  bool up = false;         // connected, for long enough to be trusted; the leader itself always is
  bool caught_up = false;  // stores nearly everything that the leader does
  LogIndex match;
  bool full = false;  // its disk is nearly full
  bool operator==(const Candidate&) const = default;
};

// Entries that a replica may lack and still take over without a noticeable pause. Nothing new is
// proposed until it has them, so this is not much more than what is always on its way: a node that
// just started and works through 1000 entries is a second behind.
inline constexpr uint64_t kCaughtUpEntries = 32;

// Whether a follower is close enough to `last` to vote. A distant one always lacks more entries
// than that under load, so it may instead have `recent` (StandbyWatch::CommittedASecondAgo).
inline bool IsCaughtUp(const raft::Progress& progress, LogIndex last,
                       std::optional<LogIndex> recent) {
  if (progress.state != raft::ProgressState::kReplicate) return false;
  return progress.match.value() + kCaughtUpEntries >= last.value() ||
         (recent.has_value() && progress.match >= *recent && !MutantIs(Mutant::kCaughtUpByEntries));
}

// The voters and learners in the status of a leader that have caught up, and the leader itself.
// `cluster status`, `check`, `can-stop` and the metrics all rest on this verdict.
std::vector<ReplicaId> CaughtUpReplicas(const raft::Status& status, std::optional<LogIndex> recent);

// The voters in the status of a leader, but those whose node is not known. `node_of` and `is_up`
// are asked for each. Empty while the configuration is joint. `recent`: as in IsCaughtUp.
template <class NodeOf, class IsUp>
std::vector<Candidate> CandidatesOf(const raft::Status& status, const NodeOf& node_of,
                                    const IsUp& is_up,
                                    std::optional<LogIndex> recent = std::nullopt) {
  std::vector<Candidate> candidates;
  if (!status.configuration.voters_outgoing.empty()) return candidates;
  LogIndex last;
  for (const auto& [replica, progress] : status.progress) last = std::max(last, progress.match);
  for (const auto& [replica, progress] : status.progress) {
    const NodeId node = node_of(replica);
    if (progress.learner || node == NodeId()) continue;
    const bool self = replica == status.id;
    candidates.push_back({.node = node,
                          .replica = replica,
                          .up = self || is_up(node),
                          .caught_up = self || IsCaughtUp(progress, last, recent),
                          .match = progress.match});
  }
  return candidates;
}

// The first one that is up and has room, in an order that depends only on the shard and its voters.
// So a leader hands over only to a node before it, and nodes that disagree about who is up cannot
// pass a shard round in circles. If all are full, the first one that is up. ReplicaId(): it is not
// caught up yet, so that leadership should stay where it is, or nobody is up.
ReplicaId PreferredLeader(ShardId shard, std::vector<Candidate> candidates);

// The best replica to take over from `self`. It is up, and then in this order: has room, is caught
// up, has the most entries. ReplicaId(): there is none.
ReplicaId Successor(ReplicaId self, const std::vector<Candidate>& candidates);

// The replica that takes the shard from a leader whose disk is full. It has room and is caught up,
// and is the preferred leader if possible. ReplicaId(): there is none, and leadership stays.
ReplicaId LeaderWithRoom(ShardId shard, std::vector<Candidate> candidates);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MEMBERS_LEADER_BALANCER_H_
