// Serves a method table through gRPC's own server. Register it with
// ServerBuilder::RegisterCallbackGenericService. Plaintext only. Turn off
// GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION: gRPC decompresses without a limit, and this class has
// one.
//
// Thread-safety: thread-safe. Ownership: the table and the loops outlive it.

#ifndef HOLDFAST_RPC_LIBRARY_SERVICE_H_
#define HOLDFAST_RPC_LIBRARY_SERVICE_H_

#include <grpcpp/generic/async_generic_service.h>

#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

#include "rpc/call.h"
#include "rpc/method_table.h"
#include "rpc/usage.h"

namespace holdfast::rpc {

class LibraryService final : public grpc::CallbackGenericService {
 public:
  // Each call gets a copy of `connection`, with its peer filled in.
  LibraryService(const MethodTable* table, std::vector<Executor*> loops, Connection connection)
      : table_(table), loops_(std::move(loops)), connection_(std::move(connection)) {}
  // Waits for handlers that are still running. REQUIRES: the server has shut down.
  ~LibraryService() override { usage_.AwaitUnused(); }

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override;

 private:
  const MethodTable* const table_;
  const std::vector<Executor*> loops_;
  const Connection connection_;
  std::atomic<size_t> next_loop_{0};
  Usage usage_;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_LIBRARY_SERVICE_H_
