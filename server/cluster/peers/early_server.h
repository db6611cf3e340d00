// The gRPC port of a node that is not part of a cluster yet: it serves one or two services, refuses
// all other calls with a reason, and reports to health checks that the node is alive and not ready.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_EARLY_SERVER_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_EARLY_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "rpc/health_service.h"
#include "rpc/method_table.h"
#include "server/net/http2/grpc_listener.h"
#include "server/net/http2/http2_server.h"

namespace holdfast {

class EarlyServer {
 public:
  // Listens on `address` (HOST:PORT). The services outlive the server. Other calls end with
  // UNAVAILABLE and `why_not`. Errors: UNAVAILABLE: it cannot listen there.
  static absl::StatusOr<std::unique_ptr<EarlyServer>> Start(const std::string& address,
                                                            const rpc::Service* service,
                                                            const std::string& why_not,
                                                            TlsAcceptor* tls = nullptr,
                                                            const rpc::Service* second = nullptr);
  ~EarlyServer();

  // Lets running calls end for at most `limit`, then frees the port.
  void Stop(absl::Duration limit);

 private:
  EarlyServer(const std::string& why_not, TlsAcceptor* tls);

  rpc::MethodTable table_;
  rpc::HealthService health_{&table_};
  ConnectionLimit connections_{1000, "until it belongs to a cluster"};
  EventLoop loop_{"grpc_early"};
  std::unique_ptr<GrpcListener> listener_;
  Http2Server server_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_EARLY_SERVER_H_
