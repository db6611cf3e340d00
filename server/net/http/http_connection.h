// One HTTP connection: reads a request, waits for its response, sends it, and starts again.
//
//   idle ──▶ reading ──▶ handling ──▶ sending ──▶ idle, or closed
//               └──▶ refused ──▶ closed
//
// Pipelined requests wait in the socket. Every phase but handling has a deadline.
//
// Thread-safety: loop-bound. Ownership: held by a std::shared_ptr; the Environment outlives it.

#ifndef HOLDFAST_SERVER_NET_HTTP_HTTP_CONNECTION_H_
#define HOLDFAST_SERVER_NET_HTTP_HTTP_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "server/net/event_loop.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_parser.h"
#include "server/net/stream.h"

namespace holdfast {

class HttpConnection final : public std::enable_shared_from_this<HttpConnection>,
                             private Stream::Handler {
 public:
  // What the connections of a server share.
  struct Environment {
    EventLoop* loop = nullptr;
    TlsAcceptor* tls = nullptr;
    size_t body_bytes_max = 0;
    // Of requests that are being read and responses that are being sent. Beyond the limit, only
    // small ones pass, and the others get 503.
    size_t buffered_bytes_max = 0;
    size_t buffered_bytes = 0;
    std::function<void(int status)> on_response;
    // May release the connection in a later task.
    std::function<void(HttpConnection*)> on_closed;
  };
  enum class Requests : uint8_t { kMany, kOne };

  // Takes over `fd`.
  HttpConnection(Environment* environment, int fd, HttpHandler handler);

  void Start(Requests requests);
  // Drops a client that is too slow. Call it about once a second.
  void CheckDeadline();
  // Closes after the response in flight, or now if there is none.
  void Drain();
  void Close() { stream_.Close(); }

 private:
  enum class Phase : uint8_t { kIdle, kReading, kHandling, kSending, kRefused };

  size_t OnInput(std::string_view bytes) override;
  void OnPeerDone() override;
  void OnInputEnd() override { Drain(); }
  void OnClosed() override;

  void Enter(Phase phase, int64_t limit_micros);
  void Handle(HttpRequest request);
  void Respond(HttpResponse response);
  void Refuse(const HttpResponse& response);
  void Write(const HttpResponse& response);
  void RestIfSent();
  // Sets this connection's share of the buffered bytes. False: there is no room, and it holds none.
  bool Hold(size_t bytes);

  Environment* const environment_;
  const HttpHandler handler_;
  Stream stream_;
  std::shared_ptr<rpc::Connection> peer_;  // from the first request on
  Phase phase_ = Phase::kIdle;
  int64_t deadline_micros_ = 0;
  std::unique_ptr<HttpParser> parser_;  // while reading
  HttpCancel cancel_;                   // while handling
  size_t held_bytes_ = 0;
  bool is_head_ = false;
  bool is_last_ = false;
  bool peer_done_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_CONNECTION_H_
