// The directory that `holdfast cert create` fills and `--tls-dir` reads:
//
//   ca.pem  ca.key    node-ID.pem  node-ID.key    client-NAME.pem  client-NAME.key
//
// Thread-safety: functions without state. Processes that write to one directory take turns.

#ifndef HOLDFAST_SERVER_NET_TLS_CERTIFICATE_DIRECTORY_H_
#define HOLDFAST_SERVER_NET_TLS_CERTIFICATE_DIRECTORY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace holdfast {

// As the user typed it. Without nodes and clients, it means node 1.
struct CertificateOrder {
  std::string directory = "certs";
  std::string cluster;             // "": that of the existing CA, or "holdfast"
  std::vector<std::string> nodes;  // ID[=HOST,...], or lists as for --initial-cluster
  std::vector<std::string> clients;
  int days = 825;         // the longest that Apple's systems accept
  bool replaces = false;  // a node without hosts then keeps those of its old certificate
};

struct CreatedCertificate {
  std::string cert_path;
  std::string key_path;
  absl::Time expiry;
  std::string warning;  // about hosts for which a renewed certificate is not valid; or empty
};

// Creates the CA unless it exists, and never replaces it. Keys have mode 0600, but a replaced file
// keeps its owner and mode. Errors, before any file changes: INVALID_ARGUMENT; ALREADY_EXISTS
// without `replaces`; those of CertificateAuthority::Load. Later: those of base/errno_status.h.
absl::StatusOr<std::vector<CreatedCertificate>> CreateCertificates(const CertificateOrder& order);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_CERTIFICATE_DIRECTORY_H_
