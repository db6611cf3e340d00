// The client's side of TLS for pushes. It trusts the system's roots and those of --push-ca, and
// presents the node's client certificate.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_TRUST_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_TRUST_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/net/tls/pem.h"

namespace holdfast {

struct PushClientCertificate {
  CertificateList chain = {};  // the node's own first; not empty
  OpenSslPtr<EVP_PKEY> key = nullptr;
};
// Returns the certificate for a new connection, or null for none. It runs on the sender's thread.
using PushClientCertificateSource = std::function<std::shared_ptr<const PushClientCertificate>()>;

class PushTrust {
 public:
  enum class SystemRoots : uint8_t { kTrust, kIgnore };
  struct Peer {
    std::string host = {};  // a name or an IP address
    bool is_proxy = false;  // then it gets no client certificate
    bool has_tls_proxy = false;
  };
  // What a handshake has found. libcurl's messages leave this out.
  struct Findings {
    int certificate_error = 0;        // one of X509_V_ERR_*, or 0
    bool misses_certificate = false;  // the receiver has asked for a client certificate in vain
  };

  explicit PushTrust(CertificateList more_roots, SystemRoots system_roots = SystemRoots::kTrust,
                     PushClientCertificateSource client_certificate = nullptr)
      : more_roots_(std::move(more_roots)),
        system_roots_(system_roots),
        client_certificate_(std::move(client_certificate)) {}

  // Makes the context of one connection accept only a certificate for the peer's host. The first
  // call reads the system's roots. Returns false if OpenSSL rejects the client certificate.
  // REQUIRES: `findings` outlives the handshake.
  bool Configure(Peer peer, SSL_CTX* context, Findings* findings);

 private:
  void LoadRoots();

  const CertificateList more_roots_;
  const SystemRoots system_roots_;
  const PushClientCertificateSource client_certificate_;
  std::shared_ptr<X509_STORE> roots_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_TRUST_H_
