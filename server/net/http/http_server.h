// Serves HTTP/1.1 on one event loop, and gives each request to the handler of its path.
//
// Bounds: connections count towards the node's ConnectionLimit. Beyond it, kSpareConnections may
// make one request each to a monitoring route, so that a full node does not look dead. Further
// connections are closed.
// Thread-safety: Stop from one thread; the rest from any.
// Ownership: it must outlive every call of an HttpRespond that it gave out, even after Stop.

#ifndef HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_
#define HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "server/net/connection_limit.h"
#include "server/net/event_loop.h"
#include "server/net/http/http_connection.h"
#include "server/net/http/http_message.h"
#include "server/net/listener.h"
#include "server/net/sweep.h"

namespace holdfast {

struct HttpRoute {
  enum class Kind : uint8_t {
    kMonitoring,  // GET and HEAD of exactly this path
    kPrefix,      // all methods, and all paths that begin with this one
  };
  Kind kind = Kind::kMonitoring;
  std::string path;
  HttpHandler handler;
};

class HttpServer {
 public:
  static constexpr size_t kSpareConnections = 8;

  struct Options {
    std::vector<HttpRoute> routes;  // the first match counts
    size_t body_bytes_max = 0;
    ConnectionLimit* connections = nullptr;       // required; outlives the server
    std::function<void(int status)> on_response;  // required; called on the loop
    TlsAcceptor* tls = nullptr;                   // outlives the server; nullptr: plaintext
  };

  // Serves on a listening socket (ListenOn), which it takes over.
  HttpServer(Options options, int listening_fd);
  // Stops at once if Stop was not called.
  ~HttpServer();

  const std::string& address() const { return address_; }
  // Takes no more requests, and blocks until those in flight are answered. At the deadline, it
  // cancels the rest.
  void Stop(MonotonicTime deadline);

 private:
  enum class Place : uint8_t { kCounted, kSpare };
  struct Open {
    std::shared_ptr<HttpConnection> connection;
    Place place = Place::kCounted;
  };

  void Accept(int fd);
  void Release(HttpConnection* connection);
  HttpCancel Route(Place place, HttpRequest request, HttpRespond respond) const;

  const Options options_;
  const std::string address_;
  absl::Notification drained_;

  // On the loop.
  HttpConnection::Environment environment_;
  std::unique_ptr<Listener> listener_;  // nullptr: stopping
  absl::flat_hash_map<HttpConnection*, Open> open_;
  size_t spares_used_ = 0;
  std::shared_ptr<Sweeper<HttpConnection>> sweeper_;  // checks the deadlines

  EventLoop loop_{"http"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_SERVER_H_
