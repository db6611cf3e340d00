// Accepts the connections of the gRPC port, limits their number, and passes them to a server.
//
// A few connections beyond the limit are served for a moment. Other nodes, operators and health
// checks get in that way, and clients learn why they do not.
//
// Thread-safety: from one thread. Ownership: the ConnectionLimit outlives it. Stop the listener,
// then the server, and only then destroy the listener.

#ifndef HOLDFAST_SERVER_NET_HTTP2_GRPC_LISTENER_H_
#define HOLDFAST_SERVER_NET_HTTP2_GRPC_LISTENER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/log_limit.h"
#include "server/net/connection_limit.h"
#include "server/net/descriptors.h"
#include "server/net/event_loop.h"
#include "server/net/http2/http2_server.h"
#include "server/net/listener.h"

namespace holdfast {

class GrpcListener {
 public:
  // Listens on every address that HOST:PORT stands for; port 0: any free one. Connections wait
  // until Start. `connections`: nullptr for no limit. Errors: as ListenOnAll.
  static absl::StatusOr<std::unique_ptr<GrpcListener>> Open(const std::string& address,
                                                            ConnectionLimit* connections);
  // Stops if that was not done.
  ~GrpcListener();
  GrpcListener(const GrpcListener&) = delete;
  GrpcListener& operator=(const GrpcListener&) = delete;

  int port() const { return port_; }
  void Start(Http2Server* server);
  // Listens no more: later connections are refused by the system.
  void Stop();

 private:
  GrpcListener(std::vector<int> fds, ConnectionLimit* connections);
  void Accept(int fd);

  std::vector<int> fds_;  // until Start
  const std::string address_;
  const int port_;
  ConnectionLimit* const connections_;
  ConnectionLimit beyond_limit_{kConnectionsBeyondLimitMax, ""};
  Http2Server* server_ = nullptr;
  LogLimit overflows_;
  std::vector<std::unique_ptr<Listener>> listeners_;  // on the loop
  EventLoop loop_{"grpc_accept"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_GRPC_LISTENER_H_
