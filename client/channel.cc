#include "client/channel.h"

#include <utility>
#include <vector>

#include "base/grpc_deadline.h"
#include "base/warnings/warning_kind.h"
#include "grpcpp/support/client_interceptor.h"

namespace holdfast {
namespace {

// A connection that says nothing for this long is asked for a sign of life. The server allows one
// question every 5 s.
constexpr int kKeepaliveMillis = 6'000;
constexpr int kReconnectMillisMin = 50;
constexpr int kReconnectMillisMax = 1'000;
constexpr int kConnectMillisMax = 2'000;
// c-ares asks the second name server after 5 s.
constexpr int kLookUpMillisMax = 12'000;

// Adds the token and the accepted guards to each new call. gRPC's call credentials would work only
// with TLS.
class ChannelHeaders final : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  explicit ChannelHeaders(ChannelOptions options) : options_(std::move(options)) {}

  // Creates no interceptor, because one would send every read and write through the completion
  // queue a second time.
  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* call) override {
    const std::string header = AuthorizationOf(options_.credentials);
    if (!header.empty()) call->client_context()->AddMetadata("authorization", header);
    if (!options_.accept_header.empty()) {
      call->client_context()->AddMetadata(kAcceptHeader, options_.accept_header);
    }
    return nullptr;
  }

 private:
  const ChannelOptions options_;
};

std::shared_ptr<grpc::Channel> OpenWithCredentials(const std::string& target,
                                                   const ChannelOptions& options,
                                                   grpc::ChannelArguments* arguments) {
  const ClientCredentials& credentials = options.credentials;
  if (!CheckCredentials(credentials).ok()) return grpc::CreateChannel("", nullptr);
  if (!credentials.server_name.empty())
    arguments->SetSslTargetNameOverride(credentials.server_name);
  const auto transport = UsesTls(credentials)
                             ? grpc::SslCredentials({.pem_root_certs = credentials.ca_pem,
                                                     .pem_private_key = credentials.key_pem,
                                                     .pem_cert_chain = credentials.cert_pem})
                             : grpc::InsecureChannelCredentials();
  std::vector<std::unique_ptr<grpc::experimental::ClientInterceptorFactoryInterface>> interceptors;
  if (!credentials.token.empty() || credentials.token_source || !options.accept_header.empty()) {
    interceptors.push_back(std::make_unique<ChannelHeaders>(options));
  }
  return grpc::experimental::CreateCustomChannelWithInterceptors(target, transport, *arguments,
                                                                 std::move(interceptors));
}

}  // namespace

std::shared_ptr<grpc::Channel> OpenChannel(const std::string& target,
                                           const ChannelOptions& options) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(options.message_bytes_max);
  arguments.SetMaxSendMessageSize(options.message_bytes_max);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // Callers retry by themselves. If an HTTP error arrives while a stream starts, the retry filter
  // of gRPC 1.51 drops the stream's cancellation but keeps its lock, so the stream never ends.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMillis);
  const auto ping_millis = static_cast<int>(absl::ToInt64Milliseconds(options.ping_timeout));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, ping_millis);
  // Newer versions of gRPC ignore the keepalive timeout and wait for this one, a minute by default.
  arguments.SetInt("grpc.http2.ping_timeout_ms", ping_millis);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // A node that starts is found at once.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectMillisMin);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMillisMax);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectMillisMax);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kReconnectMillisMin);
  arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, kLookUpMillisMax);
  if (options.connection == ChannelOptions::Connection::kOwn) {
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  }
  return OpenWithCredentials(target, options, &arguments);
}

bool AwaitDecided(grpc::Channel* channel, absl::Duration timeout) {
  const gpr_timespec deadline = GrpcDeadline(timeout);
  for (;;) {
    const grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
    if (state != GRPC_CHANNEL_IDLE && state != GRPC_CHANNEL_CONNECTING) return true;
    if (!channel->WaitForStateChange(state, deadline)) return false;
  }
}

}  // namespace holdfast
