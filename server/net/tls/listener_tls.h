// The TlsAcceptor of one of a node's ports.
//
// Thread-safety: thread-safe. Ownership: the certificates outlive it.

#ifndef HOLDFAST_SERVER_NET_TLS_LISTENER_TLS_H_
#define HOLDFAST_SERVER_NET_TLS_LISTENER_TLS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/log_limit.h"
#include "server/config/tls_config.h"
#include "server/net/tls.h"
#include "server/net/tls/watched_certificate.h"

namespace holdfast {

class ListenerTls final : public TlsAcceptor {
 public:
  // Either may be nullptr.
  struct Certificates {
    const WatchedCertificate* for_clients;
    const WatchedCertificate* for_nodes;
  };

  ListenerTls(const TlsPlan& plan, TlsListener listener, Certificates certificates);

  const Policy& policy() const override { return policy_; }
  std::unique_ptr<TlsSession> NewSession() override;
  void OnPlaintext() override { ++plaintext_; }
  void OnRefused(const std::string& peer_address, std::string_view why) override;

  // Connections since the start.
  uint64_t handshakes() const { return handshakes_; }
  uint64_t plaintext() const { return plaintext_; }
  uint64_t refused() const { return refused_; }

 private:
  const TlsListener listener_;
  const Certificates certificates_;
  const bool requires_certificate_;
  const Policy policy_;
  std::atomic<uint64_t> handshakes_ = 0;
  std::atomic<uint64_t> plaintext_ = 0;
  std::atomic<uint64_t> refused_ = 0;
  LogLimit refusals_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_LISTENER_TLS_H_
