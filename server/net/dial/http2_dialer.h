// Dials gRPC streams to other nodes from the node's own event loops, so that sending a message
// wakes no other thread.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_NET_DIAL_HTTP2_DIALER_H_
#define HOLDFAST_SERVER_NET_DIAL_HTTP2_DIALER_H_

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"

namespace holdfast {

class Dialer;
class EventLoop;
class TlsSession;

// Gives the client's side of a connection to that node. It is called on any of the loops.
using NewTlsSession = std::function<absl::StatusOr<std::unique_ptr<TlsSession>>(NodeId)>;

// `new_tls_session`: empty for plaintext.
// REQUIRES: there is a loop, and all run until every stream is closed.
std::shared_ptr<Dialer> NewHttp2Dialer(std::vector<EventLoop*> loops,
                                       NewTlsSession new_tls_session = nullptr);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_DIAL_HTTP2_DIALER_H_
