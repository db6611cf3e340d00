// gRPC's own server as the transport (--grpc-server=library). It does not support TLS.
//
// Thread-safety: as GrpcTransport. Ownership: the table and the loops outlive it.

#ifndef HOLDFAST_SERVER_FRONTEND_GRPC_LIBRARY_SERVER_H_
#define HOLDFAST_SERVER_FRONTEND_GRPC_LIBRARY_SERVER_H_

#include <cstddef>
#include <memory>
#include <vector>

#include "rpc/method_table.h"
#include "server/net/http2/grpc_listener.h"

namespace holdfast {

// Beyond `memory_bytes_max`, gRPC cancels streams and closes connections until it has room again.
std::unique_ptr<GrpcTransport> StartLibraryServer(const rpc::MethodTable* table,
                                                  const std::vector<Executor*>& loops,
                                                  size_t memory_bytes_max);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_GRPC_LIBRARY_SERVER_H_
