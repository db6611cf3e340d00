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

#include "server/net/byte_budget.h"
#include "server/net/event_loop.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_parser.h"
#include "server/net/stream.h"

namespace holdfast {

class HttpConnection final : public std::enable_shared_from_this<HttpConnection>,
                             private Stream::Handler {
 public:
  static constexpr int64_t kTickMicros = 1'000'000;

  // What the connections of one loop share.
  struct Environment {
    EventLoop* loop = nullptr;
    TlsAcceptor* tls = nullptr;
    size_t body_bytes_max = 0;
    // For large requests that are being read or handled, and large responses that are being sent.
    // Those that find no room get 503.
    ByteBudget* buffers = nullptr;
    std::function<HttpErrorForm(const HttpRequest&)> error_form_of;
    std::function<void(int status)> on_response;
    // May release the connection in a later task.
    std::function<void(HttpConnection*)> on_closed;
  };
  enum class Requests : uint8_t { kMany, kOne };

  // Takes over `fd`. `handler` outlives the connection.
  HttpConnection(const Environment* environment, int fd, const HttpHandler* handler);

  void Start(Requests requests);
  // Drops a client that is too slow, and frees idle buffers. Call it every kTickMicros.
  void Tick();
  // Closes after the response in flight, or now if there is none.
  void Drain();
  void Close() { stream_.Close(); }

  // A hand-out is a response with HttpResponse::undelivered. If one is being sent, this keeps
  // `token` until it is sent, or until `undelivered` has run.
  void AwaitHandOut(std::shared_ptr<void> token);
  // Closes the connection if it has such a token.
  void AbortHandOut();

 private:
  enum class Phase : uint8_t { kIdle, kReading, kHandling, kSending, kRefused };

  size_t OnInput(std::string_view bytes) override;
  void OnPeerDone() override;
  void OnInputEnd() override { Drain(); }
  void OnSent() override;
  void OnHalfClosed() override;
  void OnClosed() override;

  void Enter(Phase phase, int64_t limit_micros);
  void Handle(HttpRequest request);
  static void RespondIfOpen(EventLoop* loop, const std::weak_ptr<HttpConnection>& weak,
                            HttpResponse* response);
  void Respond(HttpResponse* response);
  // REQUIRES: kReading.
  void Refuse(int status, std::string_view message);
  void Write(HttpResponse* response);
  // Also true if the loop has not seen the hang-up yet.
  bool HasPeerLeft() const;
  void ReportUndelivered();
  // Sets this connection's share of the buffered bytes. False: there is no room, and it holds none.
  bool Hold(size_t bytes);

  const Environment* const environment_;
  const HttpHandler* const handler_;
  const int fd_;  // the stream owns it
  Stream stream_;
  std::shared_ptr<rpc::Connection> peer_;  // from the first request on
  std::unique_ptr<HttpParser> parser_;     // while reading
  HttpCancel cancel_;                      // while handling
  HttpErrorForm error_ = nullptr;          // while handling
  std::function<void()> undelivered_;      // while sending
  std::shared_ptr<void> hand_out_token_;
  ByteBudget::Share share_;
  size_t held_bytes_ = 0;
  // Counting ticks needs no clock for each request, and spares the clients of a paused node.
  int64_t micros_left_ = 0;
  uint8_t ticks_since_look_ = 0;
  Phase phase_ = Phase::kIdle;
  bool is_head_ = false;
  bool is_read_ = false;
  bool is_last_ = false;
  bool peer_done_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_CONNECTION_H_
