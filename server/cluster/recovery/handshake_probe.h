// Distinguishes a node that rejects a handshake from one that is gone.
//
// gRPC reports both as UNAVAILABLE. An accepted connection proves nothing either, because a proxy
// in front of a lost node accepts it too. So the probe opens a handshake, and reads the first byte
// of the response. It sends no credentials and no request.
//
// Thread-safety: functions without state. Each blocks for a name lookup and at most 2 s.

#ifndef HOLDFAST_SERVER_CLUSTER_RECOVERY_HANDSHAKE_PROBE_H_
#define HOLDFAST_SERVER_CLUSTER_RECOVERY_HANDSHAKE_PROBE_H_

#include <string>

namespace holdfast {

// `address`: HOST:PORT. False after any error.
bool RespondsWithTls(const std::string& address);
bool RespondsInPlaintext(const std::string& address);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_RECOVERY_HANDSHAKE_PROBE_H_
