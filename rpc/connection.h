// The other end of a connection, as its calls and the guard see it.
//
// Thread-safety: constant from the first call on, except for the members from guard_state on.

#ifndef HOLDFAST_RPC_CONNECTION_H_
#define HOLDFAST_RPC_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace holdfast::rpc {

enum class ConnectionEnd : uint8_t {
  kOpen,
  kOrderly,   // the server or a proxy closed it, or the client did after a GOAWAY of either side
  kBroken,    // the client closed or reset it without a GOAWAY, as when its process dies
  kTimedOut,  // the client stopped responding or acknowledging
};

struct Connection {
  std::string peer = {};  // HOST:PORT or unix:PATH
  bool tls = false;
  // The names in a verified client certificate, the common name first.
  std::vector<std::string> certificate_names = {};
  // Unix time. 0: there is no client certificate.
  int64_t certificate_expires_seconds = 0;
  // The member that the certificate proves. 0: none.
  uint64_t node_id = 0;
  // Whether it may call the services between nodes.
  bool may_be_node = false;
  // The node is at its connection limit, and serves only operators and other nodes here.
  bool beyond_limit = false;
  // For the guard. All its callbacks for one connection run on one thread.
  std::shared_ptr<void> guard_state = nullptr;
  // The server closes it because of an error or a limit. Written on the loop of its calls.
  bool closed_by_server = false;
  // Calls whose client may be too busy to respond to pings or to read. While there are any, only
  // TCP decides whether the client is gone. Used on the loop of its calls.
  uint32_t busy_calls = 0;

  // The rest is also used on that loop, and times are its MonotonicMicros. A transport that cannot
  // tell leaves these as they are.
  int64_t heard_micros = 0;  // when the client last sent anything
  // Sends a PING, unless one is unanswered. `heard` runs once, in a task of its own, after the
  // client has next sent anything. It never runs if the connection closes first. With nullptr, it
  // only sends a PING, even if one is unanswered.
  std::function<void(std::function<void()> heard)> probe = nullptr;
  ConnectionEnd end = ConnectionEnd::kOpen;  // set before its calls get OnCancel
  int64_t end_micros = 0;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_CONNECTION_H_
