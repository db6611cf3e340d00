// The operator's proxy for pushes.
//
// The node resolves a receiver's host and judges its addresses, as it does without a proxy. It then
// asks the proxy for a tunnel to a judged address, so a second DNS lookup cannot lead elsewhere.
// The allow list does not apply to the proxy's own address.
//
// Thread-safety: a value.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_PROXY_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_PROXY_H_

#include "server/config/push_proxy.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {

struct PushProxy {
  PushUrl url = {};  // http or https, with any credentials for Basic authentication
  // Gives the proxy the host's name instead of an address, and forwards http without a tunnel. All
  // addresses of the host must then be allowed, because the proxy may choose any.
  bool sends_names = false;
  ProxyExemptions exempt = {};  // the node connects to these hosts directly
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_PROXY_H_
