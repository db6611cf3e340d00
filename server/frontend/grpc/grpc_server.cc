#include "server/frontend/grpc/grpc_server.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "base/version.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr size_t kMessageBytesDefault = 16 << 20;
// What a message needs beside one body: attributes, names, framing.
constexpr size_t kMessageOverheadBytes = 64 << 10;

// For the status of calls that were ended at the deadline to leave.
constexpr absl::Duration kLastWords = absl::Milliseconds(200);

GrpcServerOptions WithDefaults(GrpcServerOptions options) {
  const size_t needed = options.body_bytes_max + kMessageOverheadBytes;
  if (options.message_bytes_max == 0) {
    options.message_bytes_max = std::max(kMessageBytesDefault, needed);
  }
  return options;
}

rpc::MethodTable::Options TableOptions(const GrpcServerOptions& options, const RequestGate* gate) {
  rpc::MethodTable::Options table = {.guard = options.guard,
                                     .message_bytes_max = options.message_bytes_max};
  table.explain_unreadable = [gate](const rpc::Message& type, const rpc::Received& message) {
    return FailureOf(gate->Explain(type, message)).ToGrpc();
  };
  table.closed = DrainingFailure().ToGrpc();
  table.overloaded = FailureOf(absl::ResourceExhaustedError("")).ToGrpc();
  if (options.connections != nullptr) {
    const std::string why =
        absl::StrCat("this node accepts no more connections: it serves ",
                     options.connections->Text(), ". Use another node or fewer connections");
    table.beyond_limit = FailureOf(absl::UnavailableError(why)).ToGrpc();
  }
  if (options.leaders.address_of != nullptr) {
    table.headers_of = [leaders = options.leaders](const rpc::Call& call,
                                                   const rpc::Message* request) {
      return LeaderHint(call, request, leaders);
    };
  }
  return table;
}

}  // namespace

GrpcServer::GrpcServer(const GrpcServerOptions& options, Engine* engine)
    : options_(WithDefaults(options)),
      engine_(engine),
      gate_(options_.message_bytes_max),
      table_(TableOptions(options_, &gate_)),
      environment_({.engine = engine,
                    .calls = &calls_,
                    .gate = &gate_,
                    .body_bytes_max = options.body_bytes_max,
                    .workers = options.workers,
                    .inspector = options.inspector,
                    .level = options_.level.get()}),
      service_(environment_),
      basic_(&environment_),
      admin_([this] { return Info(); }, engine) {
  service_.ReuseResponses();
  table_.Add(&service_);
  basic_.ReuseResponses();
  table_.Add(&basic_);
  table_.Add(&admin_);
  for (const rpc::Service* const service : options_.services) table_.Add(service);
  table_.Add(&health_);
  table_.Add(&reflection_);
  table_.Add(&old_reflection_);
}

GrpcServer::~GrpcServer() { Stop(MonotonicTime::Now()); }

absl::StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(const GrpcServerOptions& options,
                                                              Engine* engine) {
  if (options.body_bytes_max > kBodyBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the body limit ", options.body_bytes_max, " is more than ", kBodyBytesMax));
  }
  std::unique_ptr<GrpcServer> server(new GrpcServer(options, engine));
  RETURN_IF_ERROR(server->Listen());
  return server;
}

absl::Status GrpcServer::Listen() {
  ASSIGN_OR_RETURN(listener_, GrpcListener::Open(options_.listen, options_.connections));
  std::vector<EventLoop*> loops = options_.loops;
  if (loops.empty()) {
    own_loop_ = std::make_unique<EventLoop>("grpc");
    loops.push_back(own_loop_.get());
  }
  transport_ =
      std::make_unique<Http2Server>(Http2Server::Options{.table = &table_,
                                                         .loops = loops,
                                                         .tls = options_.tls,
                                                         .pool_bytes = options_.transport_bytes_max,
                                                         .calls_max = options_.calls_max});
  listener_->Start(transport_.get());
  return absl::OkStatus();
}

void GrpcServer::SetReady() {
  ready_.store(true, std::memory_order_relaxed);
  health_.Advance(rpc::HealthService::Stage::kServing);
}

std::string GrpcServer::address() const {
  const size_t colon = options_.listen.rfind(':');
  return absl::StrCat(options_.listen.substr(0, colon), ":", port());
}

v1::NodeInfo GrpcServer::Info() const {
  const EngineInfo engine = engine_->Info();
  v1::NodeInfo info;
  info.set_node_id(engine.node.value());
  info.set_version(kVersion);
  info.set_shards(engine.shards);
  info.set_feature_level(engine.level.value());
  const int64_t micros = absl::ToUnixMicros(started_);
  info.mutable_start_time()->set_seconds(micros / 1'000'000);
  info.mutable_start_time()->set_nanos(static_cast<int32_t>(micros % 1'000'000 * 1000));
  info.set_address(options_.advertise.empty() ? address() : options_.advertise);
  info.set_body_bytes_max(options_.body_bytes_max);
  info.set_message_bytes_max(options_.message_bytes_max);
  info.set_sync(options_.sync);
  info.set_draining(calls_.draining());
  info.set_ready(ready_.load(std::memory_order_relaxed) && !calls_.draining() && !is_unfit());
  return info;
}

void GrpcServer::Drain(MonotonicTime deadline) {
  health_.Advance(rpc::HealthService::Stage::kDraining);
  calls_.Drain(deadline);
}

void GrpcServer::AwaitStreams(MonotonicTime deadline) {
  if (!calls_.AwaitNone(deadline)) calls_.EndAll();
}

void GrpcServer::AbortStreams(MonotonicTime deadline) {
  if (calls_.AwaitNone(MonotonicTime::Now() + kLastWords)) return;
  calls_.AbortAll();
  calls_.AwaitNone(deadline);
}

void GrpcServer::Close(MonotonicTime deadline) {
  Drain(deadline);
  table_.Close();
}

void GrpcServer::Stop(MonotonicTime deadline) {
  if (transport_ == nullptr) return;
  Close(deadline);
  AwaitStreams(deadline);
  // Not before: from here on every call is refused, even those that ask how the node is.
  listener_->Stop();
  health_.Advance(rpc::HealthService::Stage::kStopped);
  transport_->Stop(std::max(deadline, MonotonicTime::Now()) + kLastWords);
  transport_.reset();
}

}  // namespace holdfast
