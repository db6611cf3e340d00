// One HTTP request, and the objects that all connections of a loop share.
//
// Thread-safety: values.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_REQUEST_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/log_limit.h"
#include "base/types.h"
#include "server/config/push_allow.h"
#include "server/net/connection_limit.h"
#include "server/net/event_loop.h"
#include "server/net/http_client/curl_driver.h"
#include "server/net/http_client/push_answer.h"
#include "server/net/http_client/push_proxy.h"
#include "server/net/http_client/push_resolver.h"
#include "server/net/http_client/push_trust.h"

namespace holdfast {

struct PushRequest {
  struct Body {
    std::shared_ptr<const std::string> owner;
    std::string_view bytes;  // within *owner
  };

  std::string target = {};                  // as in PushUrl
  std::string headers = {};                 // lines of "Name: value\r\n", with Host
  std::optional<Body> body = std::nullopt;  // makes it a POST instead of a GET
  LogDuration timeout = {};
  int64_t deadline_micros = 0;
  size_t success_bytes_max = 0;
  PushAnswered done = nullptr;
};

struct PushClientParts {
  EventLoop* loop = nullptr;
  CurlDriver* driver = nullptr;
  PushResolver* resolver = nullptr;
  PushTrust* trust = nullptr;
  const PushProxy* proxy = nullptr;        // null: there is none
  const PushAllowList* allowed = nullptr;  // null: the operator has chosen the URL
  LogLimit* refusals = nullptr;            // of the allow list
  ConnectionLimit* places = nullptr;       // null: sockets are not counted
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_REQUEST_H_
