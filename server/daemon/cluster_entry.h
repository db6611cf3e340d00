// How a node gets its cluster, with the same settings at every stage of its life.
//
//   the directory is   and the node is    so it
//   empty              a founder          founds the cluster, or joins an existing one
//   empty              no founder         joins
//   restored           one of several     founds the cluster, and never joins
//   a cluster of one   given --rejoin     serves once the other founders run empty
//
// A node joins only after `holdfast cluster add` or `replace`.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_CLUSTER_ENTRY_H_
#define HOLDFAST_SERVER_DAEMON_CLUSTER_ENTRY_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"
#include "server/services/backup/restored_founder.h"

namespace holdfast {

// Where the settings say that this node listens: at --listen, at its address as a founder, or at
// the default. Ports open at ServedData::addresses, which follow from it.
std::string ListenAddress(const ServeConfig& config, const Identity& identity);

// Records that a founder has met its cluster. With --rejoin, it then founds no other one, even if
// no member answers after a restart.
absl::Status MarkAsJoining(const ServeConfig& config);

// Blocks until the data directory has a cluster. Errors: those of Bootstrap and Join.
// REQUIRES: it has none yet.
absl::Status EnterCluster(const ServeConfig& config, const std::optional<RestoredFounder>& restored,
                          StopReasons* reasons, ServedData* data);

// Keeps a cluster of one node from serving beside the cluster that --initial-cluster describes.
// May block. Errors: FAILED_PRECONDITION, with what to do; CANCELLED.
absl::Status CheckInitialCluster(const ServeConfig& config, const MembersView& members,
                                 StopReasons* reasons, const ServedData& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_CLUSTER_ENTRY_H_
