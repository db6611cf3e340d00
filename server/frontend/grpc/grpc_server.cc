#include "server/frontend/grpc/grpc_server.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <climits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "base/status_macros.h"
#include "server/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr size_t kMessageBytesDefault = 16 << 20;
// What a message needs beside one body: attributes, names, framing.
constexpr size_t kMessageOverheadBytes = 64 << 10;

// A connection that says nothing for this long is asked whether it is there.
constexpr int kKeepaliveTimeMs = 30'000;
constexpr int kKeepaliveTimeoutMs = 10'000;
// Clients may ask as often as this.
constexpr int kPingIntervalMinMs = 5'000;

// What a liveness probe asks for: SERVING for as long as the process answers.
constexpr char kAliveService[] = "alive";
// For the status of calls that were ended at the deadline to leave.
constexpr absl::Duration kLastWords = absl::Milliseconds(200);

GrpcServerOptions WithDefaults(GrpcServerOptions options) {
  const size_t needed = options.body_bytes_max + kMessageOverheadBytes;
  if (options.message_bytes_max == 0) {
    options.message_bytes_max = std::max(kMessageBytesDefault, needed);
  }
  return options;
}

}  // namespace

GrpcServer::GrpcServer(const GrpcServerOptions& options, Engine* engine)
    : options_(WithDefaults(options)),
      engine_(engine),
      gate_(options_.message_bytes_max),
      admin_gate_(options_.message_bytes_max),
      service_({.engine = engine,
                .calls = &calls_,
                .gate = &gate_,
                .body_bytes_max = options.body_bytes_max}),
      admin_([this] { return Info(); }, engine, &admin_gate_) {}

GrpcServer::~GrpcServer() { Stop(MonotonicTime::Now()); }

void GrpcServer::Configure(grpc::ServerBuilder* builder) const {
  // The gate refuses what is larger than message_bytes_max, and says so. gRPC reads a message whole
  // before it looks at its size, so a lower limit here would save no memory.
  builder->SetMaxReceiveMessageSize(static_cast<int>(std::min<size_t>(
      std::max(options_.transport_bytes_max, options_.message_bytes_max), INT_MAX)));
  builder->SetMaxSendMessageSize(-1);
  grpc::ResourceQuota quota("holdfast");
  quota.Resize(options_.transport_bytes_max);
  builder->SetResourceQuota(quota);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  builder->AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                              kPingIntervalMinMs);
  // Only reflection has synchronous methods: it needs one thread.
  builder->SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
  builder->SetSyncServerOption(grpc::ServerBuilder::MIN_POLLERS, 1);
  builder->SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 2);
}

absl::StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(const GrpcServerOptions& options,
                                                              Engine* engine) {
  if (options.body_bytes_max > kBodyBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the body limit ", options.body_bytes_max, " is more than ", kBodyBytesMax));
  }
  grpc::EnableDefaultHealthCheckService(true);
  if (options.reflection) grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  std::unique_ptr<GrpcServer> server(new GrpcServer(options, engine));
  RETURN_IF_ERROR(server->Listen());
  return server;
}

absl::Status GrpcServer::Listen() {
  ASSIGN_OR_RETURN(listener_, GrpcListener::Open(options_.listen, options_.connections));
  std::vector<grpc::Service*> services = options_.services;
  services.push_back(&admin_);
  grpc::ServerBuilder builder;
  Configure(&builder);
  listener_->AddTo(&builder);
  builder.RegisterService(&service_);
  for (grpc::Service* const service : services) builder.RegisterService(service);
  server_ = builder.BuildAndStart();
  CHECK(server_ != nullptr);
  if (options_.connections != nullptr) {
    grpc::ServerBuilder overflow;
    Configure(&overflow);
    overflow_ = std::make_unique<OverflowServer>(&overflow, services, *options_.connections);
  }
  {
    absl::MutexLock lock(&health_mutex_);
    TellHealth(false);
  }
  for (grpc::Server* const server : Servers()) {
    server->GetHealthCheckService()->SetServingStatus(kAliveService, true);
  }
  listener_->Start(overflow_.get());
  return absl::OkStatus();
}

std::vector<grpc::Server*> GrpcServer::Servers() const {
  std::vector<grpc::Server*> servers = {server_.get()};
  if (overflow_ != nullptr) servers.push_back(overflow_->server());
  return servers;
}

void GrpcServer::TellHealth(bool serving) {
  for (grpc::Server* const server : Servers()) {
    auto* health = server->GetHealthCheckService();
    for (const char* const service : {"", "holdfast.v1.Holdfast", "holdfast.v1.Admin"}) {
      health->SetServingStatus(service, serving);
    }
  }
}

void GrpcServer::SetReady() {
  absl::MutexLock lock(&health_mutex_);
  if (!drained_) TellHealth(true);
  ready_.store(true, std::memory_order_relaxed);
}

std::string GrpcServer::address() const {
  const size_t colon = options_.listen.rfind(':');
  return absl::StrCat(options_.listen.substr(0, colon), ":", port());
}

std::shared_ptr<grpc::Channel> GrpcServer::InProcessChannel() {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  return server_->InProcessChannel(arguments);
}

v1::NodeInfo GrpcServer::Info() const {
  const EngineInfo engine = engine_->Info();
  v1::NodeInfo info;
  info.set_node_id(engine.node.value());
  info.set_version(options_.version);
  info.set_shards(engine.shards);
  const int64_t micros = absl::ToUnixMicros(started_);
  info.mutable_start_time()->set_seconds(micros / 1'000'000);
  info.mutable_start_time()->set_nanos(static_cast<int32_t>(micros % 1'000'000 * 1000));
  info.set_address(options_.advertise.empty() ? address() : options_.advertise);
  info.set_body_bytes_max(options_.body_bytes_max);
  info.set_message_bytes_max(options_.message_bytes_max);
  info.set_sync(options_.sync);
  info.set_draining(calls_.draining());
  info.set_ready(ready_.load(std::memory_order_relaxed) && !calls_.draining());
  return info;
}

void GrpcServer::Drain(MonotonicTime deadline) {
  {
    absl::MutexLock lock(&health_mutex_);
    drained_ = true;
    TellHealth(false);
  }
  calls_.Drain(deadline);
}

void GrpcServer::AwaitStreams(MonotonicTime deadline) { calls_.AwaitNone(deadline); }

void GrpcServer::Close(MonotonicTime deadline) {
  Drain(deadline);
  gate_.Close();
}

void GrpcServer::Stop(MonotonicTime deadline) {
  if (server_ == nullptr || stopped_) return;
  stopped_ = true;
  Close(deadline);
  AwaitStreams(deadline);
  // Not before: from here on gRPC refuses every call, also those that ask how the node is.
  listener_->Stop();
  const auto last = GrpcDeadline(std::max(deadline, MonotonicTime::Now()) + kLastWords);
  for (grpc::Server* const server : Servers()) server->Shutdown(last);
  for (grpc::Server* const server : Servers()) server->Wait();
}

}  // namespace holdfast
