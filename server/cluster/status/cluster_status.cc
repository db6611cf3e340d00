#include "server/cluster/status/cluster_status.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "google/protobuf/util/time_util.h"
#include "server/cluster/data_dir/disk_reserve.h"
#include "server/cluster/peers/join.h"
#include "server/cluster/placement/placement_advice.h"
#include "server/cluster/status/finding_list.h"
#include "server/cluster/status/shard_leaders.h"
#include "server/cluster/status/standby_status.h"
#include "server/cluster/status/token_comparison.h"

namespace holdfast {
namespace {

using google::protobuf::util::TimeUtil;

// A copy that has more to apply is behind, even if its leader is content or too old to judge it.
constexpr uint64_t kKeepsUpEntries = 1000;

std::string Seconds(int64_t micros) {
  return absl::StrFormat("%.3f s", static_cast<double>(micros) / 1e6);
}

void FillMember(const ClusterMonitor::Heard& heard, v1::Member* member) {
  if (!heard.status.ok()) {
    // A recovered node of 0.4.0 rejects the handshake with the advice to empty a disk.
    if (member->problem().empty() || heard.was_recovered ||
        (member->has_standby() && !DamageOf(heard.status).empty())) {
      member->set_problem(std::string(heard.status.message()));
    }
    return;
  }
  *member->mutable_status() = heard.report.status();
  *member->mutable_clock_offset() = TimeUtil::MicrosecondsToDuration(heard.clock.micros);
  *member->mutable_clock_uncertainty() =
      TimeUtil::MicrosecondsToDuration(heard.clock.uncertainty_micros);
}

// Sets the lags; returns for each shard whether this member's copy is as it should be.
std::vector<bool> Follow(const ShardLeaders& leaders, size_t shards, v1::Member* member) {
  std::vector<bool> keeps_up(shards);
  for (v1::ReplicaStatus& replica : *member->mutable_status()->mutable_replicas()) {
    if (replica.shard() >= shards) continue;
    replica.set_lag(leaders.LagOf(replica));
    const bool as_wanted = replica.votes() || member->state() == v1::MEMBER_STATE_LEARNER;
    const bool is_behind =
        leaders.IsBehind(member->node_id(), replica) || replica.lag() > kKeepsUpEntries;
    keeps_up[replica.shard()] = as_wanted && !is_behind && !member->status().disk_sick();
  }
  return keeps_up;
}

// For each member, and each shard, whether the member's copy is as it should be.
using CopiesInStep = std::map<NodeId, std::vector<bool>>;

// A move takes no voter away before the new one votes. So the shard is whole if its former voters
// are, unless it is to have more than those.
bool IsRowInStep(const PlacementRow& row, size_t shard, const CopiesInStep& copies) {
  const auto is_in_step = [&](NodeId node) {
    const auto found = copies.find(node);
    return found != copies.end() && found->second[shard];
  };
  if (std::ranges::all_of(row.voters, is_in_step)) return true;
  const auto stays_in_step = [&](NodeId node) {
    return is_in_step(node) || std::ranges::binary_search(row.incoming, node);
  };
  return row.outgoing.size() >= row.incoming.size() &&
         std::ranges::all_of(row.outgoing, is_in_step) &&
         std::ranges::all_of(row.voters, stays_in_step);
}

void FillShards(const PlacementTable& table, v1::ClusterView* view) {
  ShardLeaders leaders;
  for (const v1::Member& member : view->members()) leaders.Add(member.node_id(), member.status());
  std::vector<v1::ShardStatus> shards(view->leaders_size());
  const bool has_rows = table.rows.size() == shards.size();
  CopiesInStep copies;
  std::vector<bool> is_whole(shards.size(), true);
  const auto voters = static_cast<size_t>(
      std::ranges::count(view->members(), v1::MEMBER_STATE_VOTER, &v1::Member::state));
  for (v1::Member& member : *view->mutable_members()) {
    std::vector<bool>& keeps_up = copies[NodeId(member.node_id())];
    keeps_up = member.has_status() ? Follow(leaders, shards.size(), &member)
                                   : std::vector<bool>(shards.size());
    const bool keeps_all = has_rows ? member.state() == v1::MEMBER_STATE_LEARNER
                                    : member.state() != v1::MEMBER_STATE_LEAVING;
    for (size_t i = 0; keeps_all && !member.has_standby() && i < shards.size(); ++i) {
      if (!keeps_up[i]) is_whole[i] = false;
    }
  }
  for (size_t i = 0; i < shards.size(); ++i) {
    v1::ShardStatus& shard = shards[i];
    shard.set_shard(static_cast<uint32_t>(i));
    shard.set_leader(leaders.Of(shard.shard()).node);
    shard.set_commit_index(leaders.Of(shard.shard()).replica.commit_index());
    if (has_rows) {
      for (const NodeId node : table.rows[i].voters) shard.add_nodes(node.value());
      if (!IsRowInStep(table.rows[i], i, copies)) is_whole[i] = false;
    }
    const size_t replicas = has_rows ? table.rows[i].voters.size() : voters;
    if (replicas < table.settings.replicas) is_whole[i] = false;
    shard.set_health(is_whole[i] ? v1::SHARD_HEALTH_OK : v1::SHARD_HEALTH_DEGRADED);
    if (shard.leader() == 0) shard.set_health(v1::SHARD_HEALTH_NO_LEADER);
    *view->add_shards() = std::move(shard);
  }
}

void WarnOfClocks(const std::map<NodeId, ClockOffset>& clocks, v1::ClusterView* view) {
  const std::optional<ClocksApart> apart = FindClocksApart(clocks);
  if (!apart.has_value()) return;
  view->add_warnings(absl::StrCat("the clock of node ", apart->ahead.value(), " is ",
                                  Seconds(apart->micros), " ahead of that of node ",
                                  apart->behind.value(), ": make sure that both are synchronized"));
}

}  // namespace

void FillStatus(const peer::v1::NodeReport& own, const ClusterMonitor::Reports& others,
                const std::string& quorum_loss, int64_t time_ahead_micros,
                const PlacementTable& table, v1::ClusterView* view) {
  std::map<NodeId, ClockOffset> clocks;
  for (v1::Member& member : *view->mutable_members()) {
    const NodeId node(member.node_id());
    const auto heard = others.find(node);
    if (member.node_id() == view->node_id()) {
      FillMember({.status = absl::OkStatus(), .report = own, .clock = {}}, &member);
      TokenComparison(others).AddFindings(own, member.mutable_status());
    } else if (heard != others.end()) {
      FillMember(heard->second, &member);
    }
    if (!member.has_status()) continue;
    clocks[node] = heard == others.end() ? ClockOffset() : heard->second.clock;
  }
  FillShards(table, view);
  if (!quorum_loss.empty()) view->add_warnings(quorum_loss);
  FillStandbys(view);
  WarnOfClocks(clocks, view);
  if (std::abs(time_ahead_micros) > kWallClockOffMicros) {
    view->add_warnings(
        absl::StrCat("node ", view->node_id(), ": ", WallClockText(time_ahead_micros)));
  }
  FindingList findings;
  for (const v1::Member& member : view->members()) {
    findings.Add(member.node_id(), member.status());
    std::string warning = DiskWarning(member, *view);
    if (!warning.empty()) view->add_warnings(std::move(warning));
    for (const AilmentText& ailment : DescribeAilments(member.status())) {
      view->add_warnings(absl::StrCat("node ", member.node_id(), " ", ailment.text));
    }
  }
  for (const FindingList::Entry& finding : findings.entries()) view->add_warnings(finding.message);
}

std::string DamageOf(const absl::Status& refusal) {
  const std::string text(refusal.message());
  const std::string opening = absl::StrCat(kNodeIsDamaged, ": ");
  const size_t at = text.find(opening);
  return at == std::string::npos ? "" : text.substr(at + opening.size());
}

std::vector<AilmentText> DescribeAilments(const v1::NodeStatus& status) {
  std::vector<AilmentText> texts;
  if (!status.damage().empty()) {
    texts.push_back({AilmentText::Kind::kDamage, "has damaged data: " + status.damage()});
  }
  if (status.disk_sick()) {
    texts.push_back({AilmentText::Kind::kSickDisk,
                     "has a sick disk, which hangs or is very slow. Shards that no healthy node "
                     "can take over must wait for it"});
  }
  if (!status.broken_links().empty()) {
    texts.push_back(
        {AilmentText::Kind::kBrokenLink,
         absl::StrCat("cannot reach ", status.broken_links_size() == 1 ? "node " : "nodes ",
                      absl::StrJoin(status.broken_links(), ", "),
                      " directly, and goes through other nodes. Check the network")});
  }
  return texts;
}

void FillAdvice(const PlacementCase& now, v1::ClusterView* view) {
  for (v1::Member& member : *view->mutable_members()) {
    const NodeId node(member.node_id());
    if (now.members.Find(node) == nullptr) continue;
    member.set_stop_obstacle(StopObstacle(now, node));
    member.set_can_stop(member.stop_obstacle().empty());
  }
  if (!now.table.is_placed()) return;
  for (std::string& warning : PlacementWarnings(now)) view->add_warnings(std::move(warning));
}

std::string ClockText(NodeId node, const ClockOffset& clock) {
  return absl::StrCat("the clock of node ", node.value(), " is ", Seconds(std::abs(clock.micros)),
                      clock.micros < 0 ? " behind" : " ahead");
}

}  // namespace holdfast
