// The weak states that this node reports in its status. server/services/metrics/findings.h says
// where they show.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_FINDINGS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_FINDINGS_H_

#include <functional>

#include "server/cluster/node_report.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// The result adds the findings, and the facts about security, backups and a failover. It runs on
// the reporter's thread for every status request, so it must be quick.
std::function<void(v1::NodeStatus*)> FindingsSource(const ServeConfig& config,
                                                    std::function<ListeningPorts()> listening,
                                                    ServedServices* services);

// Adds the fingerprints of this node's file tokens, if only nodes can read the report.
void FillFileTokens(const auth::Auth& auth, peer::v1::NodeReport* report);

// Both feed the finding of a second cluster. `hello` is from a node of any other cluster.
void NoteOldCluster(const peer::v1::Hello& hello, ServedMember* member);
void NoteRecoveredMembers(const ClusterMonitor::Reports& reports, ServedMember* member);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_FINDINGS_H_
