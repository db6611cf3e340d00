// What a node does about damage to its data: it remembers it, and has the cluster rebuild it.
//
//   the node            at its next start
//   is alone            serves, and reports the damage
//   has other members   stays down until they have replaced its disk, and then joins as a new one
//   has --existing      stays down
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_DAMAGE_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_DAMAGE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/members/membership.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Marks the data directory if `failure` is DATA_LOSS. May wait for the disk.
void RememberDamage(const std::string& data_dir, const absl::Status& failure);

// Acts on a mark. True: the data has been set aside. May block until the node is asked to stop.
// Errors: CANCELLED; those of the files and of listening.
absl::StatusOr<bool> HandleDamage(const ServeConfig& config, const MembersView& members,
                                  StopReasons* reasons, ServedData* data);

// The settings with which the node joins its cluster again. It never founds one.
ServeConfig ConfigToRebuild(ServeConfig config, const RebuildAddresses& addresses);

// For NodeStatus. Each is "" once the operator has deleted the file that it names. Any thread.
std::string DamageReport(const ServedData& data);
std::string RebuildWarning(const DataDir& dir);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_DAMAGE_H_
