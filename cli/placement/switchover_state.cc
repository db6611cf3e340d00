#include "cli/placement/switchover_state.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "cli/cluster/cluster_health.h"
#include "cli/cluster/cluster_output.h"
#include "cli/placement/placement_calls.h"
#include "server/cluster/status/standby_status.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

int64_t CountVotesOf(const v1::Member& member) {
  return std::ranges::count_if(member.status().replicas(), &v1::ReplicaStatus::votes);
}

// The cluster's own warning has the reason.
std::string UnprotectedTargetText(const v1::ClusterView& view, uint64_t node) {
  std::string opening = absl::StrCat("standby ", node, " is not protected");
  for (const std::string& warning : view.warnings()) {
    if (warning.starts_with(opening)) return warning;
  }
  return opening;
}

std::string UnfitTargetText(const v1::Member& member) {
  const std::string why = WhyUnfitToServe(member.status());
  return why.empty() ? "" : absl::StrCat("node ", member.node_id(), " cannot take over: ", why);
}

// Only a node itself reports its votes. But all voters of a safe shard are up.
bool IsDownWithoutVotes(const plv1::PlacementView& placement, uint64_t id) {
  const plv1::NodePlacement* const node = FindPlacedNode(placement, id);
  if (node != nullptr && node->up() && !node->disk_sick()) return false;
  return std::ranges::count(placement.shards(), plv1::SAFETY_SAFE, &plv1::ShardPlacement::safety) ==
         placement.shards_size();
}

}  // namespace

absl::Status SwitchoverState::CheckPossible() const {
  if (view_.replicas() != 0 || IsPlaced(view_)) {
    return absl::FailedPreconditionError(
        "a switch-over needs a cluster in which every node keeps every shard. Run holdfast cluster "
        "set --replicas all --wait first, or change the region with holdfast cluster add and "
        "drain");
  }
  for (const uint64_t id : targets_) {
    const auto member = std::ranges::find(view_.members(), id, &v1::Member::node_id);
    if (member == view_.members().end()) {
      return absl::FailedPreconditionError(
          absl::StrCat("node ", id, " is not a member; holdfast cluster status lists the members"));
    }
    if (member->state() == v1::MEMBER_STATE_LEAVING) {
      return absl::FailedPreconditionError(absl::StrCat("node ", id, " is being removed"));
    }
    if (member->state() != v1::MEMBER_STATE_VOTER && !member->has_standby()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "node ", id, " is a learner. To make it a standby, run holdfast cluster demote ", id));
    }
  }
  return absl::OkStatus();
}

std::string SwitchoverState::Obstacle() const {
  std::vector<std::string> reasons;
  for (const v1::Member& member : view_.members()) {
    // A node that was demoted a moment ago is not protected yet, but may still vote.
    if (!IsTarget(member) || VotesEverywhere(member)) continue;
    if (std::string unfit = UnfitTargetText(member); member.has_standby() && !unfit.empty()) {
      reasons.push_back(std::move(unfit));
    } else if (member.has_standby() && !member.standby().is_protected()) {
      std::string reason = UnprotectedTargetText(view_, member.node_id());
      const std::string harmless = WhyNoRoomForFailover(member.status());
      if (harmless.empty() || !reason.ends_with(harmless)) reasons.push_back(std::move(reason));
    } else if (!member.has_status()) {
      reasons.push_back(absl::StrCat("node ", member.node_id(), " does not respond"));
    }
  }
  return absl::StrJoin(reasons, "; ");
}

std::vector<std::string> SwitchoverState::Warnings() const {
  std::vector<std::string> warnings;
  const int64_t before =
      std::ranges::count(view_.members(), v1::MEMBER_STATE_VOTER, &v1::Member::state);
  const int64_t after = std::ssize(targets_);
  if (after < before) {
    warnings.push_back(absl::StrCat("the cluster has ", before, " voters, and will have only ",
                                    after, after < 3 ? ", so one failure would stop it" : ""));
  }
  if (after % 2 == 0) {
    warnings.push_back(absl::StrCat(after, " voters survive no more failures than ", after - 1,
                                    ". Prefer an odd number"));
  }
  // A target that already votes is no obstacle, because it may be on the only way back.
  for (const v1::Member& member : view_.members()) {
    std::string unfit = UnfitTargetText(member);
    if (IsTarget(member) && !unfit.empty()) warnings.push_back(std::move(unfit));
  }
  return warnings;
}

std::vector<uint64_t> SwitchoverState::ToPromote() const {
  std::vector<uint64_t> nodes;
  for (const v1::Member& member : view_.members()) {
    if (IsTarget(member) && member.has_standby()) nodes.push_back(member.node_id());
  }
  return nodes;
}

std::vector<uint64_t> SwitchoverState::ToDemote() const {
  std::vector<uint64_t> down;
  std::vector<uint64_t> up;
  for (const v1::Member& member : view_.members()) {
    if (IsTarget(member) || member.state() != v1::MEMBER_STATE_VOTER) continue;
    (member.has_status() && !member.status().disk_sick() ? up : down).push_back(member.node_id());
  }
  down.insert(down.end(), up.begin(), up.end());
  return down;
}

std::string SwitchoverState::AwaitedPromotion() const {
  std::vector<uint64_t> silent;
  std::vector<uint64_t> learning;
  for (const v1::Member& member : view_.members()) {
    if (!IsTarget(member) || VotesEverywhere(member)) continue;
    (member.has_status() ? learning : silent).push_back(member.node_id());
  }
  if (!silent.empty()) return NumberedText("node", silent) + " to respond";
  return learning.empty() ? "" : NumberedText("node", learning) + " to vote in every shard";
}

std::string SwitchoverState::AwaitedDemotion(const plv1::PlacementView& placement) const {
  std::vector<uint64_t> elsewhere;
  for (const v1::ShardStatus& shard : view_.shards()) {
    if (!targets_.contains(shard.leader())) elsewhere.push_back(shard.shard());
  }
  if (!elsewhere.empty()) return "the new voters to lead " + NumberedText("shard", elsewhere);
  std::vector<uint64_t> voting;
  for (const v1::Member& member : view_.members()) {
    if (IsTarget(member)) continue;
    const bool may_vote = member.status().replicas_size() == view_.shards_size()
                              ? CountVotesOf(member) > 0
                              : !IsDownWithoutVotes(placement, member.node_id());
    if (may_vote) voting.push_back(member.node_id());
  }
  return voting.empty() ? "" : NumberedText("node", voting) + " to stop voting";
}

std::string SwitchoverState::Endpoints(const plv1::PlacementView& placement) const {
  std::vector<std::string> addresses;
  for (const v1::Member& member : view_.members()) {
    if (!IsTarget(member)) continue;
    const plv1::NodePlacement* const node = FindPlacedNode(placement, member.node_id());
    const bool advertises = node != nullptr && !node->client_address().empty();
    addresses.push_back(advertises ? node->client_address() : member.address());
  }
  return absl::StrJoin(addresses, ",");
}

bool SwitchoverState::VotesEverywhere(const v1::Member& member) const {
  return CountVotesOf(member) == view_.shards_size();
}

}  // namespace holdfast
