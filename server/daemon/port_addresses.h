// Decides where the ports of `holdfast serve` listen when their addresses have host names.
//
// Debian and Ubuntu map a machine's own name to 127.0.1.1, where no other machine reaches it. If
// that name is the node's address in its cluster, then
//
//   the settings require TLS and tokens   the ports with that name listen on all interfaces
//   otherwise                             they stay on loopback, and the node reports the cause
//
// Nothing changes for a cluster whose other members are all on loopback, or for a port without TLS.
//
// Thread-safety: ChoosePortAddresses from the main thread, the rest from any.

#ifndef HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_
#define HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// As the settings name them.
PortAddresses ConfiguredAddresses(const ServeConfig& config, const Identity& identity);

// Those that other machines can reach. Blocks to resolve names. Errors: those of
// ResolveListenAddress.
absl::StatusOr<std::map<TlsListener, std::string>> PublicPorts(const PortAddresses& addresses);

// Sets data->addresses. Blocks until each name can be resolved, because the name server may start
// after the node. A new single node does not wait, so that a mistyped name fails at once.
// Errors: those of KnownMembers; CANCELLED. REQUIRES: the data directory is open.
absl::Status ChoosePortAddresses(const ServeConfig& config, StopReasons* reasons, ServedData* data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_
