// Fetches a server's certificates, to explain why a handshake with it has failed.
//
// Thread-safety: a function without state. It blocks for a name lookup and at most 2 s.

#ifndef HOLDFAST_SERVER_NET_TLS_CERTIFICATE_PROBE_H_
#define HOLDFAST_SERVER_NET_TLS_CERTIFICATE_PROBE_H_

#include <string>

#include "server/net/tls/pem.h"

namespace holdfast {

// Returns the chain that HOST:PORT presents, unverified, or nothing after any error. Sends no
// credentials and no request. `server_name` is for SNI; empty: HOST.
CertificateList FetchServerCertificates(const std::string& address, const std::string& server_name);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_CERTIFICATE_PROBE_H_
