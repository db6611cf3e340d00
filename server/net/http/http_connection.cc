#include "server/net/http/http_connection.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/connection.h"

namespace holdfast {
namespace {

// A request or response has this long, plus the time for its bytes at about 64 KiB/s.
constexpr int64_t kTransferMicros = 10'000'000;
constexpr int64_t kTransferMicrosPerByte = 15;
// Longer than the usual intervals of scrapers, and the idle timeouts of proxies.
constexpr int64_t kKeepAliveMicros = 120'000'000;
// Closing a socket with unread input resets it, and the client would lose the refusal.
constexpr int64_t kLingerMicros = 2'000'000;
constexpr size_t kSmallMessageBytes = 16 << 10;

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

HttpConnection::HttpConnection(Environment* environment, int fd, HttpHandler handler)
    : environment_(environment),
      handler_(std::move(handler)),
      stream_(environment->loop, fd, this, environment->tls) {}

void HttpConnection::Start(Requests requests) {
  is_last_ = requests == Requests::kOne;
  Enter(Phase::kIdle, kTransferMicros);
  stream_.Start();
}

void HttpConnection::Enter(Phase phase, int64_t limit_micros) {
  phase_ = phase;
  deadline_micros_ = environment_->loop->MonotonicMicros() + limit_micros;
}

bool HttpConnection::Hold(size_t bytes) {
  environment_->buffered_bytes -= held_bytes_;
  const bool fits = bytes <= kSmallMessageBytes ||
                    environment_->buffered_bytes + bytes <= environment_->buffered_bytes_max;
  held_bytes_ = fits ? bytes : 0;
  environment_->buffered_bytes += held_bytes_;
  return fits;
}

size_t HttpConnection::OnInput(std::string_view bytes) {
  RestIfSent();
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
    Refuse(parser_->refusal());
  } else if (parser_->is_for_https() && stream_.tls_peer() == nullptr) {
    Refuse(HttpError(421, "The URL begins with https, but the connection has no TLS."));
  } else if (!Hold(held_bytes_ + taken)) {
    Refuse(HttpError(503, "The node has too many large requests in flight; nothing was done."));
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
  if (!request.keep_alive) is_last_ = true;
  if (peer_ == nullptr) peer_ = PeerOfHttpStream(stream_);
  request.connection = peer_;
  cancel_ = handler_(std::move(request),
                     [loop = environment_->loop, weak = weak_from_this()](HttpResponse response) {
                       loop->Post([weak, response = std::move(response)]() mutable {
                         if (const auto self = weak.lock()) self->Respond(std::move(response));
                       });
                     });
  if (peer_done_) OnPeerDone();
}

void HttpConnection::Respond(HttpResponse response) {
  cancel_ = nullptr;
  if (stream_.closed()) return;
  if (!Hold(response.body.size())) {
    response = HttpError(
        503, "The request was executed, but the node has too many large responses in flight.");
  }
  Write(response);
  Enter(Phase::kSending, kTransferMicros);
  if (is_last_) stream_.Finish();
}

void HttpConnection::Refuse(const HttpResponse& response) {
  is_last_ = true;
  Write(response);
  parser_.reset();
  Hold(0);
  Enter(Phase::kRefused, kLingerMicros);
}

void HttpConnection::Write(const HttpResponse& response) {
  environment_->on_response(response.status);
  std::string* const out = stream_.Output();
  absl::StrAppend(out, "HTTP/1.1 ", response.status, " ", HttpStatusText(response.status),
                  "\r\nDate: ", HttpDateNow(), "\r\nContent-Type: ", response.content_type,
                  "\r\nContent-Length: ", response.body.size(),
                  "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n");
  for (const std::string& header : response.headers) absl::StrAppend(out, header, "\r\n");
  out->append(is_last_ ? "Connection: close\r\n\r\n" : "\r\n");
  if (!is_head_) out->append(response.body);
}

void HttpConnection::RestIfSent() {
  if (phase_ != Phase::kSending || stream_.unsent() > 0) return;
  if (held_bytes_ > kSmallMessageBytes) stream_.Output()->shrink_to_fit();
  Hold(0);
  Enter(Phase::kIdle, kKeepAliveMicros);
}

void HttpConnection::CheckDeadline() {
  if (stream_.closed() || phase_ == Phase::kHandling) return;
  RestIfSent();
  const int64_t earned_micros = static_cast<int64_t>(held_bytes_) * kTransferMicrosPerByte;
  if (environment_->loop->MonotonicMicros() < deadline_micros_ + earned_micros) return;
  if (phase_ != Phase::kReading) return Close();
  Refuse(HttpError(408, "The request arrived too slowly; nothing was done."));
}

void HttpConnection::Drain() {
  is_last_ = true;
  if (phase_ != Phase::kHandling) stream_.Finish();
}

// TCP does not tell a client that has gone from one that has only stopped sending.
void HttpConnection::OnPeerDone() {
  peer_done_ = true;
  if (const HttpCancel cancel = std::exchange(cancel_, nullptr)) cancel();
}

void HttpConnection::OnClosed() {
  OnPeerDone();
  Hold(0);
  environment_->on_closed(this);
}

}  // namespace holdfast
