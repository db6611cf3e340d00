// Makes `holdfast serve` keep the safeguards that its cluster requires, and finds open doors.
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SAFEGUARDS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SAFEGUARDS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Errors: those of ReadSecurityRecord and StanceOf.
absl::Status CheckSafeguards(const ServeConfig& config, const DataDir& data);

// Sets data->security. Call it once the node has its members, and before a port serves clients.
// Errors: those of CheckSafeguards, CheckClusterSecurity and WriteSecurityRecord.
absl::Status AdoptSafeguards(const ServeConfig& config, const MembersView& members,
                             ServedData* data);

// Updates the record, and logs new open doors. Stops a node that learns of a safeguard that its
// settings have forgotten. Any thread; never blocks.
void FollowSafeguards(const ClusterMonitor::Reports& reports, StopReasons* reasons,
                      ServedPorts* ports);

// Asks the other members now if this node waits for their agreement. Any thread; never blocks.
void SeekSafeguardAgreement(ServedMember* member);

// One sentence for each way in which the node is open although it should not be. Any thread.
std::vector<std::string> OpenDoors(const ServedProcess& process, const SecurityKeeper& security,
                                   const ListeningPorts& ports);

// Logs a warning if a loopback node without tokens has a setting that suggests a proxy. It is no
// open door, because the proxy may authenticate the clients.
void WarnIfOpenBehindProxy(const ServeConfig& config, const ServedProcess& process,
                           const SecurityKeeper& security, const ListeningPorts& ports);

// For a standby: which of the voters' credentials it would reject. Empty: none. Any thread.
std::string MissingCredentialsFinding(const SecurityKeeper& security);

bool RequiresTokens(const SecurityKeeper& security);
// On the gRPC port, and on each port that other machines can reach. Any thread.
bool RequiresTls(const NodeTls& tls, const ListeningPorts& ports);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_SAFEGUARDS_H_
