// SecureDialer with gRPC's TLS client. It checks the member's name instead of the host name, so a
// node can change its address without a new certificate.

#ifndef HOLDFAST_SERVER_NET_TLS_MEMBER_DIALER_H_
#define HOLDFAST_SERVER_NET_TLS_MEMBER_DIALER_H_

#include <memory>

#include "replication/transport/secure_dialer.h"
#include "server/net/tls/watched_certificate.h"

namespace holdfast {

// `certificate` outlives the result. If it is nullptr or names no member, every call fails.
std::unique_ptr<SecureDialer> NewMemberDialer(const WatchedCertificate* certificate);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_MEMBER_DIALER_H_
