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
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_
#define HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_

#include "absl/status/status.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Sets data->addresses. Blocks until each name can be resolved, because the name server may start
// after the node. A new single node does not wait, so that a mistyped name fails at once.
// Errors: those of KnownMembers; CANCELLED. REQUIRES: the data directory is open.
absl::Status ChoosePortAddresses(const ServeConfig& config, StopReasons* reasons, ServedData* data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_PORT_ADDRESSES_H_
