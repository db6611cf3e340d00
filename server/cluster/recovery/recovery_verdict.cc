#include "server/cluster/recovery/recovery_verdict.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

using ObjectionKind = RecoveryObjection::Kind;

// A member reports its current term, and not that of its last entry. So in doubt, it is ahead.
bool IsAheadOf(const RespondingNode::Replica& other, const RecoveryEvidence::Kept& own) {
  if (other.term < own.term) return false;
  // Entries beyond its commit index may have been acknowledged just before the leader was lost.
  if (other.last > own.last) return true;
  // A later leader may have replaced the end of this node's log.
  return other.term > own.term && other.committed > own.committed;
}

void ObjectToNewerData(const RecoveryEvidence& evidence, std::vector<RecoveryObjection>* all) {
  NodeId best;
  std::vector<ShardId> most;
  for (const auto& [id, node] : evidence.responding) {
    std::vector<ShardId> ahead;
    for (const auto& [shard, replica] : node.replicas) {
      const auto own = evidence.kept.find(shard);
      if (own != evidence.kept.end() && IsAheadOf(replica, own->second)) ahead.push_back(shard);
    }
    if (ahead.size() <= most.size()) continue;
    best = id;
    most = std::move(ahead);
  }
  if (most.empty()) return;
  all->push_back({.kind = ObjectionKind::kNewerData,
                  .fact = absl::StrCat(NodeInWords(best), " has newer data of ",
                                       ShardsInWords(most), ", which is lost in this recovery"),
                  .node = best});
}

RecoveryObjection ObjectionToLiving(const RecoveryEvidence& evidence) {
  if (evidence.scope == RecoveryEvidence::Scope::kShard) {
    const auto& [shard, finding] = *evidence.living.begin();
    return {.kind = ObjectionKind::kShardLives, .fact = FindingInWords(shard, finding)};
  }
  std::vector<ShardId> shards;
  shards.reserve(evidence.living.size());
  for (const auto& [shard, finding] : evidence.living) shards.push_back(shard);
  const bool fences = evidence.scope == RecoveryEvidence::Scope::kNodeWithFence;
  return {
      .kind = ObjectionKind::kMajority,
      .fact = absl::StrCat("the old cluster still has a majority for ", ShardsInWords(shards),
                           fences ? ", and --fence stops it"
                                  : ", and a recovery makes a second cluster with the same jobs"),
      .refuses = !fences || shards.size() == evidence.kept.size()};
}

}  // namespace

const RecoveryObjection* RecoveryVerdict::refusal() const {
  const auto found = std::ranges::find(objections, true, &RecoveryObjection::refuses);
  return found == objections.end() ? nullptr : &*found;
}

RecoveryVerdict WeighRecovery(const RecoveryEvidence& evidence) {
  using Scope = RecoveryEvidence::Scope;
  const bool is_drill =
      evidence.scope == Scope::kNode && (evidence.was_copied || evidence.original_runs);
  std::vector<RecoveryObjection> all;
  if (!evidence.living.empty()) all.push_back(ObjectionToLiving(evidence));
  if (!evidence.recovered.empty()) {
    const NodeId node = evidence.recovered.front();
    all.push_back({.kind = ObjectionKind::kRecovered,
                   .fact = NodeInWords(node) +
                           " has already been recovered, and serves the same jobs as a new cluster",
                   .node = node});
  }
  if (evidence.is_fenced) {
    all.push_back({.kind = ObjectionKind::kFenced,
                   .fact = "a standby has already taken over, and has fenced this node",
                   .refuses = evidence.scope == Scope::kNodeWithFence});
  }
  if (evidence.original_runs && !is_drill) {
    all.push_back({.kind = ObjectionKind::kOriginalRuns,
                   .fact = "this node still runs at its address, so this directory is a copy"});
  }
  if (!evidence.rejecting.empty()) {
    all.push_back({.kind = ObjectionKind::kHandshake,
                   .fact = NodesInWords(evidence.rejecting) +
                           " rejected the handshake, so the cluster may still be serving"});
  }
  ObjectToNewerData(evidence, &all);
  std::ranges::sort(all, {}, &RecoveryObjection::kind);
  for (RecoveryObjection& objection : all) {
    if (objection.kind == ObjectionKind::kShardLives) continue;
    if (evidence.is_forced || is_drill) objection.refuses = false;
  }
  return {.objections = std::move(all), .is_drill = is_drill};
}

}  // namespace holdfast
