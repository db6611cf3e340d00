#include "cli/cluster/cluster_health.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/cluster/status/finding_list.h"

namespace holdfast {
namespace {

int64_t CountOf(const v1::ClusterView& view, v1::ShardHealth health) {
  return std::count_if(view.shards().begin(), view.shards().end(),
                       [health](const v1::ShardStatus& shard) { return shard.health() == health; });
}

// Whether a node has come with a disk and may vote.
bool IsVotingMember(const v1::Member& member) {
  return member.state() == v1::MEMBER_STATE_VOTER && member.disk_id() != 0;
}

// "node 2 is", "nodes 2, 3 are".
std::string NodesAre(const std::vector<uint64_t>& nodes) {
  return absl::StrCat(nodes.size() == 1 ? "node " : "nodes ", absl::StrJoin(nodes, ", "),
                      nodes.size() == 1 ? " is" : " are");
}

constexpr char kStepsAfterLostNodes[] =
    ". Start the missing nodes. If they have new addresses, follow "
    "\"Change all addresses at once\" in docs/operations.md, which loses nothing. If they are "
    "lost, see holdfast cluster recover --help. A recovery can lose or repeat jobs";

// What is wrong with the shards of a cluster that has all its members. Empty: nothing.
std::string WeakShardsText(const v1::ClusterView& view) {
  int64_t lacking = 0;
  int64_t behind = 0;
  for (const v1::ShardStatus& shard : view.shards()) {
    if (HasTooFewReplicas(view, shard)) {
      ++lacking;
    } else if (shard.health() == v1::SHARD_HEALTH_DEGRADED) {
      ++behind;
    }
  }
  // A first node has lost nothing, and a script may wait for its status before it adds the others.
  const bool is_first_node =
      view.members_size() == 1 && (view.version() == 0 || view.members(0).address().empty());
  if (lacking > 0 && !is_first_node) {
    return absl::StrCat(lacking, " of ", view.shards_size(), " shards have fewer than ",
                        view.replicas(), " replicas; see holdfast cluster placement");
  }
  if (behind == 0) return "";
  return absl::StrCat("a member is behind in ", behind, " of ", view.shards_size(), " shards");
}

ClusterHealth HealthWithSickDisks(const v1::ClusterView& view, const std::vector<uint64_t>& sick) {
  const std::string who = NodesAre(sick) + " running on a sick disk";
  const int64_t well = std::ranges::count_if(view.members(), [](const v1::Member& member) {
    return IsVotingMember(member) && member.connected() && !member.status().disk_sick();
  });
  if (2 * well > std::ranges::count_if(view.members(), IsVotingMember)) {
    return {.exit_code = kExitMemberMissing, .text = "the cluster serves, but " + who};
  }
  return {.exit_code = kExitNoLeader,
          .text = who + ". No majority has healthy disks, so jobs wait for the sick ones"};
}

// Links to standbys do not count.
bool HasBrokenLinkInRegion(const v1::ClusterView& view, const v1::Member& member) {
  return std::ranges::any_of(member.status().broken_links(), [&view](uint64_t node) {
    const auto other = std::ranges::find(view.members(), node, &v1::Member::node_id);
    return other == view.members().end() || !other->has_standby();
  });
}

std::string TroubledStandbysText(const v1::ClusterView& view) {
  std::vector<std::string> troubles;
  for (const v1::Member& member : view.members()) {
    // The leaders may reach a standby to which the responding node has no link.
    const bool is_protected = member.standby().is_protected();
    if (!member.has_standby() || (is_protected && member.connected())) continue;
    troubles.push_back(absl::StrCat("standby ", member.node_id(),
                                    is_protected ? " is missing" : " is not protected"));
  }
  return absl::StrJoin(troubles, ", and ");
}

ClusterHealth HealthWithoutStandbys(const v1::ClusterView& view) {
  int voters = 0;
  std::vector<uint64_t> lost_voters;
  std::vector<uint64_t> missing;
  std::vector<uint64_t> sick;
  std::vector<uint64_t> damaged;
  std::vector<uint64_t> cut_off;
  for (const v1::Member& member : view.members()) {
    if (member.has_standby()) continue;
    const bool is_there = member.connected() && member.has_status();
    if (!is_there && member.state() != v1::MEMBER_STATE_LEAVING) {
      missing.push_back(member.node_id());
    }
    if (member.status().disk_sick()) sick.push_back(member.node_id());
    if (!member.status().damage().empty()) damaged.push_back(member.node_id());
    if (HasBrokenLinkInRegion(view, member)) cut_off.push_back(member.node_id());
    if (!IsVotingMember(member)) continue;
    ++voters;
    if (!member.connected()) lost_voters.push_back(member.node_id());
  }
  const int64_t without = CountOf(view, v1::SHARD_HEALTH_NO_LEADER);
  if (without > 0 && without < view.shards_size() && IsPlaced(view) && !lost_voters.empty()) {
    return {.exit_code = kExitNoLeader,
            .text = absl::StrCat(without, " of ", view.shards_size(), " shards have no leader (",
                                 NodesAre(lost_voters), " missing), so their queues do not serve",
                                 kStepsAfterLostNodes)};
  }
  if (without > 0 && 2 * lost_voters.size() >= static_cast<size_t>(voters) && voters > 0) {
    return {.exit_code = kExitNoLeader,
            .text = absl::StrCat("no majority: ", lost_voters.size(), " of ", voters,
                                 " voting members cannot be reached (", NodesAre(lost_voters),
                                 " missing), so no job can be added or handed out",
                                 kStepsAfterLostNodes)};
  }
  if (without > 0) {
    return {.exit_code = kExitNoLeader,
            .text = absl::StrCat(without, " of ", view.shards_size(),
                                 " shards have no leader right now")};
  }
  for (const v1::Member& member : view.members()) {
    const std::string waits = FindingOf(member.status(), "raise_waits");
    if (!waits.empty()) return {.exit_code = kExitNoLeader, .text = waits};
  }
  if (!sick.empty()) return HealthWithSickDisks(view, sick);
  if (!missing.empty()) {
    return {.exit_code = kExitMemberMissing,
            .text = absl::StrCat("the cluster serves, but ", NodesAre(missing), " missing")};
  }
  if (const std::string weak = WeakShardsText(view); !weak.empty()) {
    return {.exit_code = kExitMemberMissing, .text = "the cluster serves, but " + weak};
  }
  if (!damaged.empty()) {
    return {.exit_code = kExitMemberMissing,
            .text = absl::StrCat(NodesAre(damaged), " running on damaged data")};
  }
  if (!cut_off.empty()) {
    return {.exit_code = kExitMemberMissing,
            .text = absl::StrCat("the cluster serves, but ", NodesAre(cut_off),
                                 " using a detour around a broken link")};
  }
  return {};
}

}  // namespace

bool HasTooFewReplicas(const v1::ClusterView& view, const v1::ShardStatus& shard) {
  if (shard.health() == v1::SHARD_HEALTH_NO_LEADER) return false;
  const int64_t voters = shard.nodes().empty()
                             ? std::ranges::count_if(view.members(), IsVotingMember)
                             : shard.nodes_size();
  return voters < int64_t{view.replicas()};
}

bool DoesQuorumNeedNode(const v1::ClusterView& view, uint64_t node) {
  const auto found = std::ranges::find(view.members(), node, &v1::Member::node_id);
  if (found == view.members().end() || !IsVotingMember(*found) || !found->connected()) return false;
  const int64_t voters = std::ranges::count_if(view.members(), IsVotingMember);
  if (voters == 1) return false;
  if (IsPlaced(view)) return !found->can_stop();
  const int64_t up = std::ranges::count_if(view.members(), [](const v1::Member& each) {
    return IsVotingMember(each) && each.connected();
  });
  return 2 * (up - 1) <= voters;
}

bool IsPlaced(const v1::ClusterView& view) {
  return !view.shards().empty() && !view.shards(0).nodes().empty();
}

std::string RiskOfDemotion(const v1::ClusterView& view, uint64_t node) {
  const auto found = std::ranges::find(view.members(), node, &v1::Member::node_id);
  if (found == view.members().end() || !IsVotingMember(*found) || IsPlaced(view)) return "";
  size_t left = 0;
  std::vector<uint64_t> down;
  for (const v1::Member& member : view.members()) {
    if (member.node_id() == node || !IsVotingMember(member)) continue;
    ++left;
    if (!member.connected()) down.push_back(member.node_id());
  }
  // With so many voters up, one more failure stops the cluster.
  if (left - down.size() != left / 2 + 1) return "";
  return absl::StrCat("without node ", node, ", the cluster has ", left,
                      left == 1 ? " voter" : " voters",
                      down.empty() ? "" : absl::StrCat(", of which ", NodesAre(down), " down"),
                      ", so one failure would stop it");
}

ClusterHealth HealthOf(const v1::ClusterView& view) {
  ClusterHealth health = HealthWithoutStandbys(view);
  const std::string standbys = TroubledStandbysText(view);
  // Without leaders, no standby is protected.
  if (standbys.empty() || health.exit_code == kExitNoLeader) return health;
  absl::StrAppend(&health.text, health.text.empty() ? "the cluster serves, but " : ", and ",
                  standbys);
  return health;
}

}  // namespace holdfast
