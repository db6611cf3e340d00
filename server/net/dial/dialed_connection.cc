#include "server/net/dial/dialed_connection.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

// The timeout of a ping is counted in several looks, so that a node that was paused reads the
// answer before it gives up.
constexpr int kLooksPerPing = 4;

}  // namespace

class DialedConnection::Handle final : public ClientStream {
 public:
  Handle(std::shared_ptr<DialedConnection> connection, int32_t stream)
      : connection_(std::move(connection)), stream_(stream) {}

  void Write(OutFrame message) override { connection_->Write(stream_, std::move(message)); }
  void Hurry() override { connection_->Hurry(stream_); }
  void Read() override { connection_->Read(stream_); }
  void Close() override { connection_->Cancel(stream_); }

 private:
  const std::shared_ptr<DialedConnection> connection_;
  const int32_t stream_;
};

DialedConnection::DialedConnection(Dialer::Options options, Parts parts)
    : options_(std::move(options)),
      parts_(std::move(parts)),
      session_({.scheme = parts_.new_tls_session ? "https" : "http",
                .authority = options_.authority,
                .message_bytes_max = options_.message_bytes_max}) {}

std::shared_ptr<ClientStream> DialedConnection::Open(
    std::string_view method, const std::shared_ptr<ClientStream::Listener>& listener) {
  absl::MutexLock lock(&mutex_);
  const int32_t stream = has_started_ && streams_.empty() ? 0 : session_.Open(method);
  if (stream == 0) return nullptr;
  auto handle = std::make_shared<Handle>(shared_from_this(), stream);
  streams_[stream] = {.stream = handle, .listener = listener};
  if (std::exchange(has_started_, true)) {
    SendSoon();
  } else {
    parts_.home->Post([self = shared_from_this()] { self->Start(); });
  }
  return handle;
}

void DialedConnection::Write(int32_t stream, OutFrame message) {
  absl::MutexLock lock(&mutex_);
  if (!streams_.contains(stream)) return;
  session_.Write(stream, std::move(message));
  SendSoon();
}

void DialedConnection::Hurry(int32_t stream) {
  absl::MutexLock lock(&mutex_);
  // Without a sender, the output waits for the socket or for a window.
  if (sender_ != nullptr && streams_.contains(stream)) SendSoon();
}

void DialedConnection::Read(int32_t stream) {
  absl::MutexLock lock(&mutex_);
  if (!streams_.contains(stream)) return;
  session_.Read(stream);
  DeliverSoon();
}

void DialedConnection::Cancel(int32_t stream) {
  decltype(streams_)::node_type cancelled;  // releases the listener after the lock
  absl::MutexLock lock(&mutex_);
  cancelled = streams_.extract(stream);
  if (cancelled.empty()) return;
  session_.Cancel(stream);
  // Not DeliverSoon: the loops may stop next, and a delivery under way may be past its last look.
  parts_.home->Post([self = shared_from_this()] { self->Deliver(); });
}

// --- Output.

void DialedConnection::SendSoon() {
  const auto current = std::ranges::find_if(parts_.loops, &EventLoop::IsCurrent);
  EventLoop* const loop = current == parts_.loops.end() ? parts_.home : *current;
  if (std::exchange(sender_, loop) == loop) return;
  loop->Post([self = shared_from_this()] { self->Send(); });
}

void DialedConnection::Send() {
  // A listener may answer with its next message, which then shares the system call. The bound on
  // the unsent bytes ends this loop.
  for (;;) {
    absl::InlinedVector<OpenStream, 2> written;
    {
      absl::MutexLock lock(&mutex_);
      if (socket_ == nullptr) {
        sender_ = nullptr;
        return;
      }
      for (const int32_t stream : session_.TakeOutput(kUnsentBytesMax, socket_->output())) {
        written.push_back(streams_.at(stream));
      }
      if (session_.has_new_end()) DeliverSoon();
      if (written.empty()) {
        sender_ = nullptr;
        const bool was_full = socket_->output()->size() >= kUnsentBytesMax;
        // If the socket is full instead, the home loop continues at EPOLLOUT.
        if (socket_->Flush() && was_full && !streams_.empty()) SendSoon();
        return;
      }
    }
    for (const OpenStream& open : written) open.listener->OnWritten(open.stream.get());
  }
}

// --- The home loop.

void DialedConnection::Start() {
  if (const absl::Status status = Connect(); !status.ok()) {
    absl::MutexLock lock(&mutex_);
    session_.Fail(std::string(status.message()));
  }
  Deliver();
}

absl::Status DialedConnection::Connect() {
  std::unique_ptr<TlsSession> tls;
  if (parts_.new_tls_session) {
    ASSIGN_OR_RETURN(tls, parts_.new_tls_session(options_.node));
  }
  ASSIGN_OR_RETURN(
      std::unique_ptr<DialedSocket> socket,
      DialedSocket::Connect(options_.target, options_.keepalive_timeout_micros, std::move(tls)));
  self_ = shared_from_this();
  parts_.home->Watch(socket->fd(), this);
  heard_at_micros_ = parts_.home->MonotonicMicros();
  LookAt(heard_at_micros_ + options_.keepalive_time_micros);
  absl::MutexLock lock(&mutex_);
  socket_ = std::move(socket);
  return absl::OkStatus();
}

void DialedConnection::OnEvents(uint32_t events) {
  has_hung_up_ |= (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  is_readable_ |= has_hung_up_ || (events & EPOLLIN) != 0;
  {
    absl::MutexLock lock(&mutex_);
    if ((events & EPOLLOUT) != 0) socket_->OnWritable();
    // Handshakes queue up for the ends of turns, so that many of them cannot delay heartbeats.
    if (is_readable_ && socket_->is_in_handshake()) {
      parts_.home->AtTurnEnd(this);
    } else if (is_readable_) {
      Receive();
    }
  }
  Deliver();
}

void DialedConnection::OnTurnEnd() {
  if (!is_readable_) return;
  {
    absl::MutexLock lock(&mutex_);
    if (socket_->is_in_handshake() && !parts_.home->TakeSlowStep()) {
      return parts_.home->AtTurnEnd(this);
    }
    Receive();
  }
  Deliver();
}

void DialedConnection::Receive() {
  const DialedSocket::Input input =
      socket_->Read({parts_.home->scratch(), parts_.home->scratch_size()});
  if (!input.bytes.empty()) {
    heard_at_micros_ = parts_.home->MonotonicMicros();
    silent_looks_ = 0;
    session_.Receive(input.bytes);
  }
  if (!input.error.empty()) session_.Fail(input.error);
  // epoll does not report a hang-up twice. The rest waits for the next turn, so others get theirs.
  is_readable_ = input.has_more || has_hung_up_;
  if (is_readable_) parts_.home->AtTurnEnd(this);
}

void DialedConnection::DeliverSoon() {
  if (std::exchange(will_deliver_, true)) return;
  parts_.home->Post([self = shared_from_this()] { self->Deliver(); });
}

void DialedConnection::Deliver() {
  const std::shared_ptr<DialedConnection> self = shared_from_this();
  for (;;) {
    std::optional<ClientSession::Event> event;
    OpenStream open;
    {
      absl::MutexLock lock(&mutex_);
      event = session_.NextEvent();
      will_deliver_ = event.has_value();
      if (!event.has_value()) break;
      open = streams_.at(event->stream);
      if (event->end.has_value()) streams_.erase(event->stream);
    }
    if (event->end.has_value()) {
      open.listener->OnClosed(open.stream.get(), *event->end);
    } else {
      open.listener->OnRead(open.stream.get(), event->message);
    }
  }
  Send();
  CloseIfUnused();
}

void DialedConnection::CloseIfUnused() {
  absl::MutexLock lock(&mutex_);
  if (socket_ == nullptr || (!streams_.empty() && !session_.has_failed())) return;
  parts_.home->Unwatch(socket_->fd(), this);
  socket_.reset();
  self_.reset();
}

// --- Keepalive.

void DialedConnection::LookAt(int64_t at_micros) {
  parts_.home->RunAt(at_micros, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->LookForSilence();
  });
}

void DialedConnection::LookForSilence() {
  if (self_ == nullptr) return;
  const int64_t now_micros = parts_.home->MonotonicMicros();
  const int64_t ping_at_micros = heard_at_micros_ + options_.keepalive_time_micros;
  if (now_micros < ping_at_micros) return LookAt(ping_at_micros);
  LookAt(now_micros + options_.keepalive_timeout_micros / kLooksPerPing);
  {
    absl::MutexLock lock(&mutex_);
    if (silent_looks_ == 0) session_.Ping();
    if (silent_looks_++ == kLooksPerPing) session_.Fail("it does not answer a ping");
  }
  Deliver();
}

}  // namespace holdfast
