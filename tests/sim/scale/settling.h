// What must become true of a cluster once it is left alone:
//
//   the cluster settles           All rows are closed, have as many voters as they can, on nodes
//                                 that stay, and are spread over the zones. Each group is as its
//                                 row says, its replicas agree, and all others are gone from the
//                                 disks. Every node has the newest table. Nobody is leaving
//   a settled cluster is still    no further move begins
//   damaged replicas are noticed  by the daemon's comparison of the nodes' reports
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_SIM_SCALE_SETTLING_H_
#define HOLDFAST_TESTS_SIM_SCALE_SETTLING_H_

#include <cstdint>
#include <string>

#include "tests/sim/scale/cluster.h"

namespace holdfast::sim::scale {

// The first reason why the cluster has not settled. Empty: it has.
std::string WhyUnsettled(Cluster& cluster);

// Runs the world until the cluster has settled, for up to `span`. False: a rule is broken.
bool Settle(Cluster& cluster, int64_t span);

// Runs the world for kStillFor. False: a rule is broken. REQUIRES: the cluster has settled.
inline constexpr int64_t kStillFor = 2 * kSecond;
bool StayStill(Cluster& cluster);

// REQUIRES: the cluster has settled.
void CheckDamageIsNoticed(Cluster& cluster);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_SETTLING_H_
