// TLS as a Stream sees it. server/net/tls implements these interfaces with OpenSSL.

#ifndef HOLDFAST_SERVER_NET_TLS_H_
#define HOLDFAST_SERVER_NET_TLS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

// The other end of a TLS connection. Names come only from a verified certificate, so a client
// without a certificate has none.
struct TlsPeer {
  // The common name first, then the URI, DNS and e-mail alternative names. At most 64.
  std::vector<std::string> names;
  // The node of this cluster that the certificate names. 0: none.
  uint64_t node_id = 0;
  // The end of the certificate's validity, as Unix time. 0: no certificate.
  int64_t expires_seconds = 0;
};

// One side of a TLS connection. It does no I/O: each method appends the bytes for the peer to
// `wire`. A client's side begins its handshake at the first Decrypt, which may get no bytes.
// Thread-safety: thread-compatible.
class TlsSession {
 public:
  struct Input {
    std::string_view plaintext;  // valid until this thread calls Decrypt again, on any session
    bool has_ended = false;      // the peer has sent the closing alert
    std::string error;           // not empty: the connection is broken
  };

  virtual ~TlsSession() = default;

  // Takes all of `received`, and keeps at most one incomplete record or handshake message.
  virtual Input Decrypt(std::string_view received, std::string* wire) = 0;
  // Returns false if the connection is broken. REQUIRES: peer() != nullptr.
  virtual bool Encrypt(std::string_view plaintext, std::string* wire) = 0;
  // Writes the closing alert. REQUIRES: peer() != nullptr.
  virtual void Shutdown(std::string* wire) = 0;
  // nullptr until the handshake is complete.
  virtual const TlsPeer* peer() const = 0;
};

// The TLS of one listener. Thread-safety: thread-safe.
class TlsAcceptor {
 public:
  struct Policy {
    bool accepts_plaintext = false;
    // Callers without a node certificate may use the services between nodes.
    bool accepts_unverified_nodes = false;
    // The answer to a refused plaintext client, in the listener's protocol.
    std::string plaintext_refusal;
    int64_t handshake_timeout_micros = 10'000'000;
  };

  virtual ~TlsAcceptor() = default;

  virtual const Policy& policy() const = 0;
  // Uses the certificates that are current now. nullptr: the listener has none.
  virtual std::unique_ptr<TlsSession> NewSession() = 0;
  // For the metrics and the log.
  virtual void OnPlaintext() = 0;
  virtual void OnRefused(const std::string& peer_address, std::string_view why) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_H_
