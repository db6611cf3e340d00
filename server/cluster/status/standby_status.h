// Combines what the leaders of all shards report about each standby.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

struct LeaderReport {
  uint64_t term = 0;
  NodeId leader = {};
  const v1::ReplicaStatus* replica = nullptr;  // nullptr: no leader has responded

  // nullptr if there is no leader, or it does not name this standby.
  const v1::StandbyStatus* Of(NodeId standby) const;
};

// Updates `leaders`, which are by shard and then point into `status`. A leader does not count if
// any replica is in a later term, because its successor may have committed more.
void AddLeaderReports(NodeId node, const v1::NodeStatus& status,
                      std::vector<LeaderReport>* leaders);

inline constexpr char kStandbyIsDamaged[] =
    "its data is damaged. Replace its disk, unless it rebuilds itself";

// Why a node could not serve even if it had every change: its data is damaged, its disk is sick
// or nearly full, or it reports a cause itself. Empty: it could.
std::string WhyUnfitToServe(const v1::NodeStatus& status);
// Why its disk has too little room for a failover. Empty: it has enough. A switch-over needs none.
std::string WhyNoRoomForFailover(const v1::NodeStatus& status);

// Fills in Member.standby, and adds a warning for each standby that is not protected. A shard whose
// leader is missing, or does not name the standby, leaves it unprotected and its lag unknown.
// If no majority of the voters can be reached, one standby's warning suggests a failover to it.
// REQUIRES: the view has its shards, and the status of the members that have responded.
void FillStandbys(v1::ClusterView* view);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_
