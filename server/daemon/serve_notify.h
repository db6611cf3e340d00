// Tells the service manager how the node is doing, by systemd's notification protocol.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_NOTIFY_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_NOTIFY_H_

#include <string_view>

namespace holdfast {

// Sends `state`, such as "READY=1", to $NOTIFY_SOCKET. Does nothing without that variable. Blocks
// for at most a second, and logs a failure.
void NotifyServiceManager(std::string_view state);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_NOTIFY_H_
