// The gRPC frontend of a node: the services holdfast.v1.Holdfast and Admin, the basic API,
// grpc.health.v1 and server reflection, on one listening address.
//
// An orderly stop has these steps, each of which includes those before it:
//
//               health       streams, waiting reserves     calls of Holdfast   Admin, health, peers
//   Drain       NOT_SERVING  end as soon as they can       go on               go on
//   Close       "            "                             refused             go on
//   Stop        "            ended at the deadline         refused             end last
//
// Thread-safety: Start, Drain, Close and Stop from one thread; the rest from any. Ownership: the
// engine must outlive it, and must answer everything that it was asked before Stop can return.

#ifndef HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_H_
#define HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "rpc/health_service.h"
#include "rpc/method_table.h"
#include "rpc/reflection_service.h"
#include "server/api/request_gate.h"
#include "server/engine/engine.h"
#include "server/net/http2/grpc_listener.h"
#include "server/net/http2/http2_server.h"
#include "server/net/tls.h"
#include "server/services/basic/basic_service.h"
#include "server/services/jobs/admin_service.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/leader_hints.h"
#include "server/services/jobs/service.h"

namespace holdfast {

struct GrpcServerOptions {
  std::string listen = "127.0.0.1:7400";  // HOST:PORT; port 0: any free one
  std::string advertise;                  // what clients are told; empty: the listening address
  size_t body_bytes_max = 1 << 20;        // of one job; at most kBodyBytesMax
  // The largest message taken. 0: 16 MiB, or what one body needs if that is more. A larger one is
  // refused with INVALID_ARGUMENT.
  size_t message_bytes_max = 0;
  // Memory for the requests of all connections together. Responses, and the traffic of other nodes,
  // each get as much again.
  size_t transport_bytes_max = 256 << 20;
  size_t calls_max = SIZE_MAX;  // open at once
  std::string sync = "always";
  // Served on the same port; they outlive the server.
  std::vector<rpc::Service*> services = {};
  // Shared with other listeners; outlives the server. nullptr: no limit.
  ConnectionLimit* connections = nullptr;
  // Calls run on these loops, which must run until Stop returns. Empty: the server starts one.
  std::vector<EventLoop*> loops = {};
  // Each of these may be nullptr, and outlives the server.
  TlsAcceptor* tls = nullptr;
  rpc::Guard* guard = nullptr;
  WorkerRegistry* workers = nullptr;
  Inspector* inspector = nullptr;
  std::shared_ptr<const std::atomic<uint32_t>> level = nullptr;  // as in CallEnvironment
  // Without its `address_of`, responses name no leaders.
  LeaderDirectory leaders = {};
};

class GrpcServer {
 public:
  // Listens and serves. InvalidArgument or Unavailable, naming the address, if it cannot.
  static absl::StatusOr<std::unique_ptr<GrpcServer>> Start(const GrpcServerOptions& options,
                                                           Engine* engine);
  // Stops at once if Stop was not called.
  ~GrpcServer();
  GrpcServer(const GrpcServer&) = delete;
  GrpcServer& operator=(const GrpcServer&) = delete;

  // The port it listens on, also if port 0 was asked for.
  int port() const { return listener_->port(); }
  // HOST:PORT as listened on.
  std::string address() const;
  v1::NodeInfo Info() const;
  bool is_draining() const { return calls_.draining(); }
  // For calls without a socket. They must end before the server is destroyed.
  const rpc::MethodTable* methods() const { return &table_; }

  // Health tells SERVING from now on, until Drain: calls are taken before, too, but cannot yet
  // count on being answered. Any thread.
  void SetReady();
  // Health tells NOT_SERVING while the node is unfit, but calls go on. Any thread.
  void SetUnfit(bool is_unfit) { health_.SetUnfit(is_unfit); }
  bool is_unfit() const { return health_.is_unfit(); }
  // Workers are told that their streams end at `deadline`. Only the first call counts. REQUIRES:
  // the engine lets reserves wait, so that they end with the reason.
  void Drain(MonotonicTime deadline);
  // Blocks until no reserve or stream is open. At the deadline the rest is ended with UNAVAILABLE.
  void AwaitStreams(MonotonicTime deadline);
  // After AwaitStreams: aborts the reserves and streams whose clients do not read their last
  // answers. Blocks until all have given their undelivered jobs to the engine, or until `deadline`.
  void AbortStreams(MonotonicTime deadline);
  void Close(MonotonicTime deadline);
  // Blocks until the last call has ended. At the deadline the rest is cancelled.
  void Stop(MonotonicTime deadline);

 private:
  GrpcServer(const GrpcServerOptions& options, Engine* engine);
  absl::Status Listen();

  const GrpcServerOptions options_;
  Engine* const engine_;
  const absl::Time started_ = absl::Now();
  std::atomic<bool> ready_{false};
  const RequestGate gate_;
  rpc::MethodTable table_;
  CallRegistry calls_;
  const CallEnvironment environment_;
  HoldfastService service_;
  BasicService basic_;
  AdminService admin_;
  rpc::HealthService health_{&table_};
  rpc::ReflectionService reflection_{&table_, "v1"};
  rpc::ReflectionService old_reflection_{&table_, "v1alpha"};
  std::unique_ptr<EventLoop> own_loop_;
  std::unique_ptr<GrpcListener> listener_;
  std::unique_ptr<Http2Server> transport_;  // nullptr after Stop
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_H_
