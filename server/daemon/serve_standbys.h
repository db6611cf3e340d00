// Gives the members' reports to the metrics of standbys. Without a standby, it asks nobody.
//
// Thread-safety: see each function.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_STANDBYS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_STANDBYS_H_

#include <functional>

#include "server/cluster/status/cluster_monitor.h"
#include "server/daemon/serve_parts.h"
#include "server/services/metrics/standby_metrics.h"

namespace holdfast {

// The round without this node's own report. Call it as the monitor's round ends.
StandbyMetrics::Round StandbyRoundOf(const ClusterMonitor::Reports& reports,
                                     const ServedMember& member);

// Waits up to 3 s for a new round, so that the lag does not include the age of a routine one.
// It must not run on a loop of the engine.
void RefreshStandbyMetrics(const std::function<bool()>& is_draining, ServedMember* member);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_STANDBYS_H_
