// TlsSession with OpenSSL. It reads from and appends to the caller's buffers, so an idle connection
// holds none.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_NET_TLS_SERVER_SESSION_H_
#define HOLDFAST_SERVER_NET_TLS_SERVER_SESSION_H_

#include <openssl/types.h>

#include <memory>
#include <string_view>

#include "base/types.h"
#include "server/net/tls.h"
#include "server/net/tls/tls_context.h"

namespace holdfast {

struct ServerSessionOptions {
  std::shared_ptr<const TlsContext> context;
  // Replaces `context` for a peer that asks for kNodeServerName. May be nullptr.
  std::shared_ptr<const TlsContext> node_context;
  std::string_view protocol;  // for ALPN; static. "": ignores the client's offer
  bool requires_certificate = false;
};

std::unique_ptr<TlsSession> NewServerSession(ServerSessionOptions options);

// The side that dials `node`, with the member certificate of `context`. The handshake fails unless
// the other side's certificate names that node.
std::unique_ptr<TlsSession> NewMemberSession(std::shared_ptr<const TlsContext> context,
                                             NodeId node);

// Prepares a new SSL_CTX for these sessions.
void SetServerSessionCallbacks(SSL_CTX* ssl);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_SERVER_SESSION_H_
