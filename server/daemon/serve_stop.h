// How a node that `holdfast serve` runs ends: in order, or because it cannot go on.
//
// Every path has a time limit (stop_limit.h). Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_STOP_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_STOP_H_

#include <memory>

#include "absl/status/status.h"
#include "server/daemon/serve_node.h"

namespace holdfast {

// The node is being taken out of the cluster and will end when the others have forgotten it: sends
// its clients to them while it can still pass on what they have to say.
void SendClientsAway(ServedPorts* ports);

// Finishes the pushes in flight. Then it stops without a pause for clients that follow Drain: they
// are told first, then other nodes take over what this one leads, and it answers until its clients
// have left. Jobs that no client got go back to their queues. Then it flushes and closes its
// stores.
void StopInOrder(std::unique_ptr<ServedNode> node);

// Cuts all clients off, with an answer where one can be given, and ends the process with
// `exit_code`. The last line of the log is `failure`.
[[noreturn]] void EndFailed(ServedNode* node, const absl::Status& failure, int exit_code);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_STOP_H_
