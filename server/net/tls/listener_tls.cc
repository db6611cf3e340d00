#include "server/net/tls/listener_tls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "server/net/tls/server_session.h"

namespace holdfast {
namespace {

std::string PlaintextRefusalOf(TlsListener listener) {
  const std::string why = "this port requires TLS";
  if (listener == kBeanstalkTls) return "TLS_REQUIRED\r\n";
  if (listener == kHttpTls || listener == kSqsTls) {
    const std::string body = why + ": use https://\n";
    return absl::StrCat(
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: "
        "text/plain\r\nContent-Length: ",
        body.size(), "\r\n\r\n", body);
  }
  // gRPC's clients would take any HTTP/2 frame for a working connection, and redial without
  // backoff.
  return "";
}

}  // namespace

ListenerTls::ListenerTls(const TlsPlan& plan, TlsListener listener, Certificates certificates)
    : listener_(listener),
      certificates_(certificates),
      requires_certificate_(plan.requires_client_certificates),
      policy_{.accepts_plaintext = plan.listeners[listener].mode != TlsMode::kRequire,
              .accepts_unverified_nodes = plan.listeners[kPeerTls].mode != TlsMode::kRequire,
              .plaintext_refusal = PlaintextRefusalOf(listener)} {}

std::unique_ptr<TlsSession> ListenerTls::NewSession() {
  const auto [for_clients, for_nodes] = certificates_;
  ServerSessionOptions options;
  if (for_nodes != nullptr) options.node_context = for_nodes->context();
  options.context = for_clients != nullptr ? for_clients->context() : options.node_context;
  if (options.context == nullptr) return nullptr;
  if (listener_ == kGrpcTls) options.protocol = "h2";
  if (listener_ == kHttpTls || listener_ == kSqsTls) options.protocol = "http/1.1";
  options.requires_certificate = requires_certificate_;
  ++handshakes_;
  return NewServerSession(std::move(options));
}

void ListenerTls::OnRefused(const std::string& peer_address, std::string_view why) {
  ++refused_;
  if (const uint64_t count = refusals_.Count(); count > 0) {
    LogEvent(Severity::kWarning, "tls_refused", "closed a connection: " + std::string(why),
             {{"listener", std::string(kTlsListenerNames[listener_])},
              {"peer", peer_address},
              {"count", count}});
  }
}

}  // namespace holdfast
