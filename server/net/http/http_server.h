// Serves HTTP/1.1 on event loops, and gives each request to the handler of its path. Connections
// go to the loops in turn, and each stays on its loop.
//
// Bounds, over all loops: Options::buffered_bytes_max. Connections count towards the node's
// ConnectionLimit. Beyond it, kSpareConnections may make one request each to a monitoring route, so
// that a full node does not look dead. Further connections are closed.
// Thread-safety: FinishHandOuts and Stop from one thread that is not a loop; the rest from any.
// Ownership: the loops run until Stop returns, and outlive every call of an HttpRespond.

#ifndef HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_
#define HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/monotonic_time.h"
#include "rpc/usage.h"
#include "server/net/byte_budget.h"
#include "server/net/connection_limit.h"
#include "server/net/event_loop.h"
#include "server/net/http/http_message.h"
#include "server/net/listener.h"
#include "server/net/tls.h"

namespace holdfast {

class HttpConnection;

struct HttpRoute {
  enum class Kind : uint8_t {
    kMonitoring,  // GET and HEAD of exactly this path
    kPrefix,      // all methods, and all paths that begin with this one
  };
  Kind kind = Kind::kMonitoring;
  std::string path;
  HttpHandler handler;
  // Words the server's own errors for these paths, such as 413.
  HttpErrorForm error = &HttpError;
  // If set, it chooses that form for each request, which may be incomplete.
  HttpErrorForm (*choose_error)(const HttpRequest&) = nullptr;

  HttpErrorForm ErrorFormFor(const HttpRequest& request) const {
    return choose_error != nullptr ? choose_error(request) : error;
  }
};

class HttpServer {
 public:
  static constexpr size_t kSpareConnections = 8;

  struct Options {
    std::vector<HttpRoute> routes;  // the first match counts
    size_t body_bytes_max = 0;
    ConnectionLimit* connections = nullptr;       // required; outlives the server
    std::function<void(int status)> on_response;  // required; called on any of the loops
    TlsAcceptor* tls = nullptr;                   // outlives the server; nullptr: plaintext
    std::vector<EventLoop*> loops = {};           // empty: the server starts one
    size_t buffered_bytes_max = 256 << 20;        // of large requests and responses
    // If set, both servers share its limit on buffered bytes.
    const HttpServer* shares_buffers_with = nullptr;
  };

  // Serves on a listening socket (ListenOn), which it takes over.
  HttpServer(Options options, int listening_fd);
  // Stops at once if Stop was not called.
  ~HttpServer();

  const std::string& address() const { return address_; }
  // Blocks until each response with `undelivered` that is being sent has gone out, or has had that
  // function called. At the deadline, it closes their connections. Other requests go on.
  void FinishHandOuts(MonotonicTime deadline);
  // Takes no more requests, and blocks until those in flight are answered. At the deadline, it
  // cancels the rest.
  void Stop(MonotonicTime deadline);

 private:
  enum class Place : uint8_t { kCounted, kSpare };
  struct Home;

  std::shared_ptr<Home> NewHome(EventLoop* loop);
  void Accept(int fd);
  HttpCancel Route(Place place, HttpRequest&& request, HttpRespond&& respond) const;
  void PostToConnections(const std::function<void(HttpConnection*)>& action);

  const Options options_;
  const std::string address_;
  const HttpHandler counted_handler_;
  const HttpHandler spare_handler_;
  const std::shared_ptr<ByteBudget> buffers_;
  ConnectionLimit spares_{kSpareConnections, ""};
  std::vector<std::shared_ptr<Home>> homes_;  // one for each loop; empty after Stop
  rpc::Usage usage_;                          // each connection has a token

  // On the first loop.
  std::unique_ptr<Listener> listener_;
  size_t next_home_ = 0;

  std::unique_ptr<EventLoop> own_loop_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_
