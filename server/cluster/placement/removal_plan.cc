#include "server/cluster/placement/removal_plan.h"

#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/cluster/members/member_change.h"
#include "server/cluster/members/standbys.h"
#include "server/cluster/placement/placement_draft.h"
#include "server/cluster/placement/placement_words.h"
#include "server/cluster/placement/stopped_shards.h"

namespace holdfast {
namespace {

std::string RiskToStoppedShards(const PlacementDraft& draft, std::vector<StoppedShard> stopped,
                                NodeId node) {
  std::erase_if(stopped, [node](const StoppedShard& each) {
    return !HasNode(each.awaited, node) && !HasNode(each.copies, node);
  });
  if (stopped.empty()) return "";
  return absl::StrCat(LostMajorityInWords(stopped), " and ",
                      OneOrMany(stopped.size(), "needs ", "need "), NodeInWords(node),
                      ", so keep its disk. A removal restarts no shard. ",
                      HowToRestartShards(draft, stopped));
}

std::string RiskOfFewReplicas(const PlacementDraft& draft, const DraftNode& removed) {
  if (!removed.is_voter) return "";
  const uint32_t setting = draft.table().settings.replicas;
  const size_t wanted = setting == kAllReplicas ? kFewestSafeVoters : setting;
  const size_t left = draft.nodes().voters() - 1;
  if (left < wanted) {
    const char* const cost = left == 1   ? ", so the loss of one disk would lose all jobs"
                             : left == 2 ? ", so one failure would stop the cluster"
                                         : "";
    return absl::StrCat("without ", NodeInWords(removed.id), ", each shard would have only ", left,
                        OneOrMany(left, " replica", " replicas"), " instead of ", wanted, cost,
                        ". Add a node first (holdfast cluster add)");
  }
  // The operator may have meant a node that is down.
  std::vector<NodeId> down;
  for (const DraftNode& node : draft.nodes().all()) {
    if (node.is_voter && !node.is_up) down.push_back(node.id);
  }
  if (!removed.is_up || left - down.size() >= wanted) return "";
  return absl::StrCat(NodeInWords(removed.id), " is up, but ", NodesInWords(down),
                      OneOrMany(down.size(), " is", " are"), " down, which leaves only ",
                      left - down.size(), " of the ", wanted,
                      " nodes that each shard needs. Check the node's id, or add a node first");
}

std::string RiskOfNoStandby(const MembersView& members, NodeId node) {
  if (StandbysOf(members) != std::vector<NodeId>{node}) return "";
  return absl::StrCat(NodeInWords(node),
                      " is the last standby. Without it, no node can take over if this region is "
                      "lost");
}

}  // namespace

absl::StatusOr<RemovalPlan> PlanRemoval(const PlacementCase& now, NodeId node) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  const std::vector<StoppedShard> stopped = FindStoppedShards(draft);
  if (!stopped.empty() && stopped.front().shard == ShardId(0)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the members cannot change, because shard 0 has lost its majority. ",
                     HowToRestartShards(draft, {stopped.front()})));
  }
  std::set<NodeId> up;
  for (const DraftNode& each : draft.nodes().all()) {
    if (each.is_up) up.insert(each.id);
  }
  const MemberChange change = {
      .kind = MemberChange::Kind::kRemove, .node = node, .is_placed = now.table.is_placed()};
  RemovalPlan plan;
  ASSIGN_OR_RETURN(plan.members, Changed(now.members, change, up));
  if (plan.members == now.members) return plan;
  plan.risks = {RiskToStoppedShards(draft, stopped, node),
                RiskOfFewReplicas(draft, draft.nodes()[node]), RiskOfNoStandby(now.members, node)};
  std::erase(plan.risks, "");
  return plan;
}

}  // namespace holdfast
