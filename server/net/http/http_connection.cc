#include "server/net/http/http_connection.h"

#include <poll.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/connection.h"
#include "server/net/vanished_peer.h"

namespace holdfast {
namespace {

// A request or response has this long, plus the time for its bytes at about 64 KiB/s.
constexpr int64_t kTransferMicros = 10'000'000;
constexpr int64_t kTransferMicrosPerByte = 15;
// Longer than the usual intervals of scrapers, and the idle timeouts of proxies.
constexpr int64_t kKeepAliveMicros = 120'000'000;
// Closing a socket with unread input resets it, and the client would lose the refusal.
constexpr int64_t kLingerMicros = 2'000'000;
// The limit on connections bounds the memory of smaller messages.
constexpr size_t kSmallMessageBytes = 16 << 10;
// A larger body is sent from where it is, in writes of its own.
constexpr size_t kCopiedBodyBytesMax = 64 << 10;

std::shared_ptr<rpc::Connection> PeerOfHttpStream(const Stream& stream) {
  auto connection = std::make_shared<rpc::Connection>();
  connection->peer = stream.peer();
  if (const TlsPeer* const tls = stream.tls_peer()) {
    connection->tls = true;
    connection->certificate_names = tls->names;
    connection->certificate_expires_seconds = tls->expires_seconds;
  }
  return connection;
}

}  // namespace

HttpConnection::HttpConnection(const Environment* environment, int fd, const HttpHandler* handler)
    : environment_(environment),
      handler_(handler),
      fd_(fd),
      stream_(environment->loop, fd, this, environment->tls),
      share_(environment->buffers) {}

void HttpConnection::Start(Requests requests) {
  is_last_ = requests == Requests::kOne;
  Enter(Phase::kIdle, kTransferMicros);
  stream_.Start();
}

void HttpConnection::Enter(Phase phase, int64_t limit_micros) {
  phase_ = phase;
  micros_left_ = limit_micros;
}

bool HttpConnection::Hold(size_t bytes) {
  const bool fits = share_.Set(bytes <= kSmallMessageBytes ? 0 : bytes);
  if (!fits) share_.Set(0);
  held_bytes_ = fits ? bytes : 0;
  return fits;
}

size_t HttpConnection::OnInput(std::string_view bytes) {
  if (phase_ == Phase::kRefused) return bytes.size();
  // The stream offers these bytes again when the response has been sent.
  if (phase_ == Phase::kHandling || phase_ == Phase::kSending) return 0;
  if (phase_ == Phase::kIdle) {
    parser_ = std::make_unique<HttpParser>(environment_->body_bytes_max);
    Enter(Phase::kReading, kTransferMicros);
  }
  const size_t taken = parser_->Feed(bytes);
  is_head_ = parser_->is_head();
  if (parser_->state() == HttpParser::State::kRefused) {
    Refuse(parser_->refusal().status, parser_->refusal().message);
  } else if (parser_->is_for_https() && stream_.tls_peer() == nullptr) {
    Refuse(421, "The URL begins with https, but the connection has no TLS.");
  } else if (!Hold(held_bytes_ + taken)) {
    Refuse(503, "The node has too many large requests in flight; nothing was done.");
  } else if (parser_->state() == HttpParser::State::kDone) {
    Handle(parser_->TakeRequest());
  } else if (parser_->TakeContinue()) {
    stream_.Write("HTTP/1.1 100 Continue\r\n\r\n");
  } else {
    stream_.AcknowledgeNow();
  }
  return taken;
}

void HttpConnection::Handle(HttpRequest request) {
  parser_.reset();
  phase_ = Phase::kHandling;
  is_read_ = request.is_read();
  error_ = environment_->error_form_of(request);
  if (!request.keep_alive) is_last_ = true;
  if (peer_ == nullptr) peer_ = PeerOfHttpStream(stream_);
  request.connection = peer_;
  request.loop = environment_->loop;
  HttpCancel cancel =
      (*handler_)(std::move(request),
                  [loop = environment_->loop, weak = weak_from_this()](HttpResponse response) {
                    if (loop->IsCurrent()) return RespondIfOpen(loop, weak, &response);
                    loop->Post([loop, weak, response = std::move(response)]() mutable {
                      RespondIfOpen(loop, weak, &response);
                    });
                  });
  if (phase_ != Phase::kHandling) return;  // it has responded already
  cancel_ = std::move(cancel);
  if (peer_done_) OnPeerDone();
}

void HttpConnection::RespondIfOpen(EventLoop* loop, const std::weak_ptr<HttpConnection>& weak,
                                   HttpResponse* response) {
  const std::shared_ptr<HttpConnection> self = weak.lock();
  if (self != nullptr && !self->stream_.closed()) return self->Respond(response);
  if (response->undelivered != nullptr) loop->Post(std::move(response->undelivered));
}

void HttpConnection::Respond(HttpResponse* response) {
  cancel_ = nullptr;
  undelivered_ = std::move(response->undelivered);
  if (undelivered_ != nullptr && HasPeerLeft()) {
    ReportUndelivered();
    *response = error_(400, "The client closed its sending half, which cancels the request.");
  }
  if (!Hold(response->body.size())) {
    // Many clients repeat a request after 503.
    const int status = is_read_ || undelivered_ != nullptr ? 503 : 500;
    ReportUndelivered();
    *response = error_(
        status, "The request was executed, but the node has too many large responses in flight.");
  }
  Write(response);
  Enter(Phase::kSending, kTransferMicros);
  if (is_last_) stream_.Finish();
}

// A write to a peer that has closed succeeds, so it would count as a delivery.
bool HttpConnection::HasPeerLeft() const {
  pollfd socket = {.fd = fd_, .events = POLLRDHUP, .revents = 0};
  return peer_done_ || poll(&socket, 1, 0) == 1;
}

// In a task, because the handler may hold a lock while it responds.
void HttpConnection::ReportUndelivered() {
  if (undelivered_ == nullptr) return;
  environment_->loop->Post([undelivered = std::exchange(undelivered_, nullptr),
                            token = std::move(hand_out_token_)] { undelivered(); });
}

void HttpConnection::Refuse(int status, std::string_view message) {
  HttpResponse response = environment_->error_form_of(parser_->partial_request())(status, message);
  is_last_ = true;
  Write(&response);
  parser_.reset();
  Hold(0);
  Enter(Phase::kRefused, kLingerMicros);
}

void HttpConnection::Write(HttpResponse* response) {
  environment_->on_response(response->status);
  std::string* const out = stream_.Output();
  const std::string_view reason = HttpStatusText(response->status);
  absl::StrAppend(out, "HTTP/1.1 ", response->status, " ",
                  absl::string_view(reason.data(), reason.size()), "\r\nDate: ", HttpDateNow(),
                  "\r\nContent-Type: ", response->content_type,
                  "\r\nContent-Length: ", response->body.size(),
                  "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n");
  for (const std::string& header : response->headers) absl::StrAppend(out, header, "\r\n");
  out->append(is_last_ ? "Connection: close\r\n\r\n" : "\r\n");
  if (is_head_) return;
  if (response->body.size() <= kCopiedBodyBytesMax) return stream_.Write(response->body);
  const auto body = std::make_shared<const std::string>(std::move(response->body));
  stream_.WriteShared(body, *body);
}

void HttpConnection::OnSent() {
  if (phase_ != Phase::kSending) return;
  undelivered_ = nullptr;
  hand_out_token_.reset();
  if (held_bytes_ > kSmallMessageBytes) stream_.Output()->shrink_to_fit();
  Hold(0);
  Enter(Phase::kIdle, kKeepAliveMicros);
}

void HttpConnection::Tick() {
  if (++ticks_since_look_ == VanishedPeer::kLookEveryMicros / kTickMicros) {
    ticks_since_look_ = 0;
    stream_.LookForPeer();
  }
  if (stream_.closed() || phase_ == Phase::kHandling) return;
  // The first tick may come at once, so it does not count.
  micros_left_ -= kTickMicros;
  const int64_t earned_micros = static_cast<int64_t>(held_bytes_) * kTransferMicrosPerByte;
  if (micros_left_ + kTickMicros + earned_micros > 0) return;
  if (phase_ != Phase::kReading) return Close();
  Refuse(408, "The request arrived too slowly; nothing was done.");
}

void HttpConnection::Drain() {
  is_last_ = true;
  if (phase_ != Phase::kHandling) stream_.Finish();
}

void HttpConnection::AwaitHandOut(std::shared_ptr<void> token) {
  if (undelivered_ != nullptr) hand_out_token_ = std::move(token);
}

void HttpConnection::AbortHandOut() {
  if (hand_out_token_.use_count() > 0) Close();  // a token points to nothing
}

// TCP does not tell a client that has gone from one that has only stopped sending.
void HttpConnection::OnPeerDone() {
  peer_done_ = true;
  if (const HttpCancel cancel = std::exchange(cancel_, nullptr)) cancel();
}

// After a TLS error, this comes in any phase, and seconds before OnClosed.
void HttpConnection::OnHalfClosed() {
  OnPeerDone();
  ReportUndelivered();
  Hold(0);
}

void HttpConnection::OnClosed() {
  OnHalfClosed();
  environment_->on_closed(this);
}

}  // namespace holdfast
