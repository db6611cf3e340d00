#include "server/cluster/status/standby_status.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "replication/node/standby_watch.h"

namespace holdfast {
namespace {

using google::protobuf::util::TimeUtil;

v1::StandbyStatus WorstOfLeaders(const v1::ClusterView& view, uint64_t node) {
  std::vector<LeaderReport> leaders(view.shards_size());
  for (const v1::Member& member : view.members()) {
    AddLeaderReports(NodeId(member.node_id()), member.status(), &leaders);
  }
  int protecting = 0;
  int measured = 0;
  int64_t lag_micros = 0;
  for (const LeaderReport& leader : leaders) {
    const v1::StandbyStatus* const found = leader.Of(NodeId(node));
    if (found == nullptr) continue;
    protecting += found->is_protected() ? 1 : 0;
    measured += found->has_lag() ? 1 : 0;
    lag_micros = std::max<int64_t>(lag_micros, TimeUtil::DurationToMicroseconds(found->lag()));
  }
  v1::StandbyStatus worst;
  worst.set_node_id(node);
  worst.set_is_protected(protecting == view.shards_size());
  if (measured == view.shards_size()) {
    *worst.mutable_lag() = TimeUtil::MicrosecondsToDuration(lag_micros);
  }
  return worst;
}

bool LacksALeader(const v1::ClusterView& view) {
  return std::ranges::count(view.shards(), uint64_t{0}, &v1::ShardStatus::leader) > 0;
}

std::string WhyUnprotected(const v1::ClusterView& view, const v1::Member& member) {
  if (member.disk_id() == 0) return "it has not joined yet. Start it with --join";
  if (!member.connected()) return "it cannot be reached";
  if (member.status().disk_sick()) return "its disk is sick";
  if (LacksALeader(view)) {
    return "a shard has no leader. If the voters' region is lost, stop the standby, and fail over "
           "to it with holdfast cluster recover --unsafe --fence. That loses all changes that the "
           "standby has not received";
  }
  if (!member.standby().has_lag()) return "it has not caught up with the leader of each shard";
  const int64_t lag_micros = TimeUtil::DurationToMicroseconds(member.standby().lag());
  if (lag_micros < StandbyWatch::kSkipAfterMicros) return "it is new, or is still catching up";
  return absl::StrCat("it is ", lag_micros / 1'000'000, " s behind");
}

}  // namespace

const v1::StandbyStatus* LeaderReport::Of(NodeId standby) const {
  if (replica == nullptr) return nullptr;
  const auto& all = replica->standbys();
  const auto found = std::ranges::find(all, standby.value(), &v1::StandbyStatus::node_id);
  return found == all.end() ? nullptr : &*found;
}

void AddLeaderReports(NodeId node, const v1::NodeStatus& status,
                      std::vector<LeaderReport>* leaders) {
  for (const v1::ReplicaStatus& replica : status.replicas()) {
    if (replica.shard() >= leaders->size()) continue;
    LeaderReport& known = (*leaders)[replica.shard()];
    if (replica.term() > known.term) known = {.term = replica.term()};
    if (replica.term() < known.term || !replica.leading()) continue;
    known.leader = node;
    known.replica = &replica;
  }
}

void FillStandbys(v1::ClusterView* view) {
  for (v1::Member& member : *view->mutable_members()) {
    if (!member.has_standby()) continue;
    *member.mutable_standby() = WorstOfLeaders(*view, member.node_id());
    // In an idle cluster, a standby that is down lacks nothing.
    if (!member.connected() && !member.has_status()) member.mutable_standby()->clear_is_protected();
    if (member.standby().is_protected()) continue;
    view->add_warnings(absl::StrCat("standby ", member.node_id(),
                                    " is not protected: ", WhyUnprotected(*view, member)));
  }
}

}  // namespace holdfast
