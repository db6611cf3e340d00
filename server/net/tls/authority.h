// A small certificate authority for one cluster. All keys are ECDSA P-256.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_TLS_AUTHORITY_H_
#define HOLDFAST_SERVER_NET_TLS_AUTHORITY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/net/tls/pem.h"

namespace holdfast {

class CertificateAuthority {
 public:
  static constexpr int kLifetimeDays = 3650;

  struct Issued {
    std::string cert_pem;
    std::string key_pem;
    absl::Time expiry;
  };

  // REQUIRES: IsPlainCertificateName(cluster).
  static CertificateAuthority Create(const std::string& cluster);
  // Takes the certificate that belongs to the key, since a file has two while a CA is replaced.
  // Errors name the file: damaged, expired, or not made by Create.
  static absl::StatusOr<CertificateAuthority> Load(const PemFile& certificates, const PemFile& key);

  // An IP address or a DNS name, which may begin with "*.".
  static bool IsHost(const std::string& text);

  std::string cluster() const;
  Issued Export() const;

  // Certificates are valid from a day ago, for clocks that are behind, and never outlive the CA.
  // A node's also covers loopback. REQUIRES: IsHost for each host.
  Issued IssueForNode(uint64_t node_id, const std::vector<std::string>& hosts, int days) const;
  // REQUIRES: a name of 1 to 64 ASCII characters.
  Issued IssueForClient(const std::string& name, int days) const;

 private:
  struct Request;

  CertificateAuthority() = default;
  // Self-signed if the authority has no certificate yet.
  OpenSslPtr<X509> Sign(const Request& request, EVP_PKEY* key) const;
  Issued Issue(Request request) const;

  OpenSslPtr<X509> certificate_;
  OpenSslPtr<EVP_PKEY> key_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_AUTHORITY_H_
