// Makes `holdfast serve` keep the safeguards that its cluster requires, and finds open doors.
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SAFEGUARDS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SAFEGUARDS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "queue/model/feature_level.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Rejects settings with which a new node would not start, before it has a directory or a cluster.
// Errors: those of StanceOf; FAILED_PRECONDITION if it requires tokens, and lacks TLS for its
// peers.
absl::Status CheckNewNodeSafeguards(const ServeConfig& config, const NodeTls& tls);

// The same for a used directory. Errors: those, and those of ReadSecurityRecord and KnownMembers.
absl::Status CheckSafeguards(const ServeConfig& config, const DataDir& data, const NodeTls& tls);

// Sets data->security. Call it once the node has its members, and before a port serves clients.
// Errors: those of CheckSafeguards, PublicPorts, CheckClusterSecurity and WriteSecurityRecord.
absl::Status AdoptSafeguards(const ServeConfig& config, const MembersView& members,
                             ServedData* data);

// Stores the level in the data directory, before the cluster raises it. Any thread; blocks. Errors:
// FAILED_PRECONDITION if the level needs an `auth` setting; those of DataDir::RaiseLevel.
absl::Status PrepareForLevel(ServedData* data, FeatureLevel level);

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
