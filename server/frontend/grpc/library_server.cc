#include "server/frontend/grpc/library_server.h"

#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <climits>
#include <map>
#include <memory>
#include <vector>

#include "base/check.h"
#include "base/grpc_deadline.h"
#include "rpc/library_service.h"

namespace holdfast {
namespace {

constexpr int kLibraryKeepaliveTimeMs = 30'000;
constexpr int kLibraryKeepaliveTimeoutMs = 10'000;
constexpr int kLibraryPingIntervalMinMs = 5'000;

void ConfigureLibrary(size_t memory_bytes_max, grpc::ServerBuilder* builder) {
  // The table enforces the message limit, with a better error. gRPC reads a message whole before
  // it checks the size, so a lower limit here would save no memory.
  builder->SetMaxReceiveMessageSize(static_cast<int>(std::min<size_t>(memory_bytes_max, INT_MAX)));
  builder->SetMaxSendMessageSize(-1);
  // As in the built-in server. The default of 8 KiB is too small for some JWTs.
  builder->AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, 16 << 10);
  // The service decompresses, because gRPC would do it without a limit.
  builder->AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  grpc::ResourceQuota quota("holdfast");
  quota.Resize(memory_bytes_max);
  builder->SetResourceQuota(quota);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kLibraryKeepaliveTimeMs);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kLibraryKeepaliveTimeoutMs);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                              kLibraryPingIntervalMinMs);
}

// gRPC has no settings per connection, so each Room gets a server.
class LibraryServer final : public GrpcTransport {
 public:
  LibraryServer(const rpc::MethodTable* table, const std::vector<Executor*>& loops,
                size_t memory_bytes_max) {
    for (const Room room : {Room::kWithinLimit, Room::kBeyondLimit}) {
      const rpc::Connection connection = {.may_be_node = true,
                                          .beyond_limit = room == Room::kBeyondLimit};
      Instance& instance = instances_[room];
      instance.service = std::make_unique<rpc::LibraryService>(table, loops, connection);
      grpc::ServerBuilder builder;
      ConfigureLibrary(std::max(memory_bytes_max, table->options().message_bytes_max), &builder);
      if (connection.beyond_limit)
        builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_MS, kBeyondLimitAgeMs);
      builder.RegisterCallbackGenericService(instance.service.get());
      instance.acceptor = builder.experimental().AddExternalConnectionAcceptor(
          grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
          grpc::InsecureServerCredentials());
      instance.server = builder.BuildAndStart();
      CHECK(instance.server != nullptr);
    }
  }

  bool Take(int fd, ConnectionLimit* limit, Room room) override {
    if (limit != nullptr && !limit->Lend(fd)) return false;
    grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
    connection.fd = fd;
    instances_.at(room).acceptor->HandleNewConnection(&connection);
    return true;
  }

  void Stop(MonotonicTime deadline) override {
    for (auto& [room, instance] : instances_) instance.server->Shutdown(GrpcDeadline(deadline));
    instances_.clear();
  }

 private:
  struct Instance {
    std::unique_ptr<rpc::LibraryService> service;
    std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor;
    std::unique_ptr<grpc::Server> server;
  };

  std::map<Room, Instance> instances_;
};

}  // namespace

std::unique_ptr<GrpcTransport> StartLibraryServer(const rpc::MethodTable* table,
                                                  const std::vector<Executor*>& loops,
                                                  size_t memory_bytes_max) {
  return std::make_unique<LibraryServer>(table, loops, memory_bytes_max);
}

}  // namespace holdfast
