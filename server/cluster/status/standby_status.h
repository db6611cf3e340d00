// Combines what the leaders of all shards report about each standby.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_

#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

// Fills in Member.standby, and adds a warning for each standby that is not protected. A shard whose
// leader is missing, or does not name the standby, leaves it unprotected and its lag unknown.
// REQUIRES: the view has its shards, and the status of the members that have responded.
void FillStandbys(v1::ClusterView* view);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_STANDBY_STATUS_H_
