#include "server/cluster/status/standby_status.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "replication/node/standby_watch.h"
#include "server/cluster/data_dir/disk_reserve.h"
#include "server/cluster/peers/join.h"
#include "server/cluster/status/finding_list.h"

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

bool LacksAMajorityOfVoters(const v1::ClusterView& view) {
  int surplus = 0;
  for (const v1::Member& member : view.members()) {
    if (member.state() != v1::MEMBER_STATE_VOTER || member.disk_id() == 0) continue;
    surplus += member.has_status() ? 1 : -1;
  }
  return surplus <= 0;
}

// Whether `one` is ahead in more shards. REQUIRES: both have every shard.
bool IsMostlyAhead(const v1::NodeStatus& one, const v1::NodeStatus& other) {
  int lead = 0;
  for (int shard = 0; shard < one.replicas_size(); ++shard) {
    const uint64_t own = one.replicas(shard).last_index();
    const uint64_t others = other.replicas(shard).last_index();
    if (own != others) lead += own > others ? 1 : -1;
  }
  return lead > 0;
}

bool HasDiskForFailover(const v1::NodeStatus& status) {
  return WhyUnfitToServe(status).empty() && WhyNoRoomForFailover(status).empty();
}

// Two failovers would make two clusters with the same jobs, so only one standby is suggested. Newer
// data comes first, because a disk can be enlarged. nullptr: none.
const v1::Member* StandbyToFailOverTo(const v1::ClusterView& view) {
  if (!LacksALeader(view) || !LacksAMajorityOfVoters(view)) return nullptr;
  const v1::Member* best = nullptr;
  for (const v1::Member& member : view.members()) {
    const v1::NodeStatus& status = member.status();
    if (!member.has_standby() || status.replicas_size() != view.shards_size()) continue;
    if (best == nullptr || IsMostlyAhead(status, best->status()) ||
        (!IsMostlyAhead(best->status(), status) && HasDiskForFailover(status) &&
         !HasDiskForFailover(best->status()))) {
      best = &member;
    }
  }
  return best;
}

std::string FailoverAdvice(const v1::NodeStatus& status) {
  const std::string& command = status.failover_command();
  return absl::StrCat(
      ". If the voters' region is lost, fail over to this standby and no other. That loses all "
      "changes that it has not received. ",
      command.empty() ? "For the steps, see holdfast cluster recover --help"
                      : "Stop it, and run on its machine: " + command);
}

// Empty: it is protected.
std::string WhyUnprotected(const v1::ClusterView& view, const v1::Member& member) {
  if (member.disk_id() == 0) return "it has not joined yet. Start it with --join";
  if (!member.has_status() && member.problem().find(kNodeIsDamaged) != std::string::npos) {
    return kStandbyIsDamaged;
  }
  if (std::string unfit = WhyUnfitToServe(member.status()); !unfit.empty()) return unfit;
  // In an idle cluster, a standby that is down lacks nothing.
  if (member.standby().is_protected() && (member.connected() || member.has_status())) {
    return WhyNoRoomForFailover(member.status());
  }
  if (!member.connected()) return "it cannot be reached";
  if (LacksALeader(view)) return "a shard has no leader";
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

std::string WhyUnfitToServe(const v1::NodeStatus& status) {
  const auto is_damage = [](const v1::Finding& each) { return each.kind() == "file_damaged"; };
  if (!status.damage().empty() || std::ranges::any_of(status.findings(), is_damage)) {
    return kStandbyIsDamaged;
  }
  if (status.disk_sick()) return "its disk is sick. Repair or replace the disk";
  if (IsDiskFull(status)) {
    return "its disk is nearly full, so it would reject new jobs. Add disk space";
  }
  return FindingOf(status, "standby_unprotected");
}

std::string WhyNoRoomForFailover(const v1::NodeStatus& status) {
  if (status.disk_bytes() == 0 || status.disk_free_bytes() >= status.failover_bytes()) return "";
  return absl::StrCat("a failover needs about ", (status.failover_bytes() >> 20) + 1,
                      " MiB of its disk, but only ", status.disk_free_bytes() >> 20,
                      " MiB are free. Add disk space, or raise the cluster's feature level");
}

void FillStandbys(v1::ClusterView* view) {
  const v1::Member* const suggested = StandbyToFailOverTo(*view);
  for (v1::Member& member : *view->mutable_members()) {
    if (!member.has_standby()) continue;
    *member.mutable_standby() = WorstOfLeaders(*view, member.node_id());
    const std::string why = WhyUnprotected(*view, member);
    if (why.empty()) continue;
    member.mutable_standby()->clear_is_protected();
    view->add_warnings(absl::StrCat("standby ", member.node_id(), " is not protected: ", why,
                                    &member == suggested ? FailoverAdvice(member.status()) : ""));
  }
}

}  // namespace holdfast
