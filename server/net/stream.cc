#include "server/net/stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "server/net/listener.h"

namespace holdfast {
namespace {

// The largest output buffer that is kept for the next reply.
constexpr size_t kKeptBufferBytes = 256 << 10;

// A fast reader could otherwise keep the loop sending for as long as a large reply lasts.
constexpr size_t kSentPerTurnBytes = 256 << 10;

// No request of a plaintext protocol begins with this byte (RFC 8446 5.1).
constexpr char kTlsHandshakeRecord = 0x16;
// Output is encrypted in pieces, so that a large reply is not in memory twice.
constexpr size_t kEncryptAtOnceBytes = 64 << 10;
// Only a peer that provokes alerts and never reads them exceeds this.
constexpr size_t kTlsWireBytesMax = 256 << 10;

// Assigning an empty string would keep the memory.
void FreeBuffer(std::string* buffer) { std::string().swap(*buffer); }

bool IsPassing(int error) { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

}  // namespace

struct Stream::Tls {
  std::unique_ptr<TlsSession> session;  // nullptr until the first byte arrives
  std::string wire;                     // encrypted, and not sent yet
  size_t sealed = 0;                    // bytes of unsent() that are in `wire`
  bool has_ended = false;               // the closing alert has arrived
  bool has_step = false;                // this turn allows one read of the handshake

  bool is_established() const { return session != nullptr && session->peer() != nullptr; }
};

Stream::Stream(EventLoop* loop, int fd, Handler* handler, TlsAcceptor* tls)
    : loop_(loop),
      fd_(fd),
      handler_(handler),
      acceptor_(tls),
      tls_(tls == nullptr ? nullptr : std::make_shared<Tls>()) {}

Stream::~Stream() {
  if (fd_ < 0) return;
  loop_->Unwatch(fd_, this);
  close(fd_);
}

void Stream::Start() {
  VanishedPeer::AskWhenIdle(fd_);
  loop_->Watch(fd_, this);
  // A plaintext client may stay silent for as long as it likes.
  if (tls_ != nullptr && !acceptor_->policy().accepts_plaintext) LimitHandshake();
}

void Stream::Write(std::string_view bytes) {
  if (!closed()) Output()->append(bytes);
}

std::string* Stream::Output() {
  CHECK(!closed());
  loop_->AtTurnEnd(this);
  return &output_;
}

void Stream::WriteShared(std::shared_ptr<const std::string> owner, std::string_view bytes) {
  if (closed() || bytes.empty()) return;
  if (sent_ < output_.size()) {
    auto earlier = std::make_shared<const std::string>(std::move(output_));
    const std::string_view unsent = std::string_view(*earlier).substr(sent_);
    pieces_.push_back({std::move(earlier), unsent});
    pieces_bytes_ += unsent.size();
  }
  output_.clear();
  sent_ = 0;
  pieces_.push_back({std::move(owner), bytes});
  pieces_bytes_ += bytes.size();
  loop_->AtTurnEnd(this);
}

void Stream::Resume() {
  if (closed() || finishing_) return;
  stalled_ = false;
  loop_->AtTurnEnd(this);
}

void Stream::Finish() {
  if (closed()) return;
  finishing_ = true;
  loop_->AtTurnEnd(this);
}

void Stream::Close() {
  if (linger_ != nullptr) return linger_->Close();
  if (closed()) return;
  loop_->Unwatch(fd_, this);
  close(std::exchange(fd_, -1));
  DropBuffers();
  handler_->OnClosed();
}

void Stream::CloseAfterError(int error) {
  // When the kernel gives up, it reports the last routing error, if there was one.
  timed_out_ = error == ETIMEDOUT || error == EHOSTUNREACH || error == ENETUNREACH;
  Close();
}

void Stream::HalfClose() {
  Linger::Options options = {.sent_bytes = sent_ever_};
  if (tls_ != nullptr) options.last_bytes.swap(tls_->wire);
  // No input can provoke a reset, or a reset has nothing to destroy.
  if (options.last_bytes.empty() && (input_ended_ || sent_ever_ == 0)) return Close();
  options.on_closed = [this] { handler_->OnClosed(); };
  loop_->Unwatch(fd_, this);
  linger_ = std::make_unique<Linger>(loop_, std::exchange(fd_, -1), std::move(options));
  DropBuffers();
  handler_->OnHalfClosed();
}

void Stream::DropBuffers() {
  FreeBuffer(&input_);
  FreeBuffer(&output_);
  if (tls_ != nullptr) FreeBuffer(&tls_->wire);
  pieces_.clear();
  pieces_bytes_ = sent_ = 0;
}

void Stream::AcknowledgeNow() {
  if (closed()) return;
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof(on));
}

void Stream::LimitUnacknowledged(int milliseconds) {
  if (closed()) return;
  setsockopt(fd_, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof(milliseconds));
}

void Stream::LookForPeer() {
  if (output_.empty()) FreeBuffer(&output_);
  if (tls_ != nullptr && tls_->wire.empty()) FreeBuffer(&tls_->wire);
  if (!closed() && vanished_.Look(fd_)) CloseAfterError(ETIMEDOUT);
}

std::string Stream::peer() const { return closed() ? "" : PeerOf(fd_); }

const TlsPeer* Stream::tls_peer() const {
  return tls_ == nullptr || tls_->session == nullptr ? nullptr : tls_->session->peer();
}

bool Stream::may_be_node() const {
  if (acceptor_ == nullptr || acceptor_->policy().accepts_unverified_nodes) return true;
  return tls_peer() != nullptr && tls_peer()->node_id != 0;
}

void Stream::OnEvents(uint32_t events) {
  const bool done = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  readable_ |= (events & EPOLLIN) != 0 || done;
  writable_ |= (events & EPOLLOUT) != 0;
  if (done && !std::exchange(peer_done_, true)) handler_->OnPeerDone();
  if (closed()) return;
  TakeInput();
  if (HasSendable()) loop_->AtTurnEnd(this);
}

void Stream::OnTurnEnd() {
  if (tls_ != nullptr && !tls_->is_established()) {
    if (finishing_) return Close();
    tls_->has_step = readable_ && loop_->TakeSlowStep();
  }
  if (HasSendable()) {
    Send();
    if (closed()) return;
    if (unsent() == 0) {
      stalled_ = false;  // it may have been the output that held it up
      handler_->OnSent();
      if (closed()) return;
    }
  }
  TakeInput();
  if (closed()) return;
  if (finishing_ && unsent() == 0) {
    if (tls_peer() != nullptr) tls_->session->Shutdown(&tls_->wire);
    return HalfClose();
  }
  if (HasSendable() && writable_) loop_->AtTurnEnd(this);
}

void Stream::TakeInput() {
  if (stalled_ || finishing_ || input_ended_) return;
  if (!input_.empty()) {
    const std::string kept = std::exchange(input_, std::string());
    const size_t taken = handler_->OnInput(kept);
    CHECK_LE(taken, kept.size());
    if (closed() || finishing_) return;
    if (taken < kept.size()) {
      input_.assign(kept, taken);
      stalled_ = true;
      return;
    }
  }
  if (readable_) Read();
}

void Stream::Read() {
  if (tls_ != nullptr) {
    if (tls_->has_ended) return EndInput();
    // Handshakes queue up for the ends of turns, so that thousands of them cannot delay heartbeats.
    if (!tls_->is_established() && !std::exchange(tls_->has_step, false)) {
      return loop_->AtTurnEnd(this);
    }
  }
  const ssize_t count = recv(fd_, loop_->scratch(), loop_->scratch_size(), 0);
  if (count < 0) {
    readable_ = errno == EINTR;
    if (!IsPassing(errno)) return CloseAfterError(errno);
    if (readable_) loop_->AtTurnEnd(this);
    return;
  }
  if (count == 0) return EndInput();
  std::string_view bytes(loop_->scratch(), static_cast<size_t>(count));
  // A short read has emptied the socket; a change after it is told. The end is not told twice.
  readable_ = peer_done_ || bytes.size() == loop_->scratch_size();
  if (tls_ != nullptr) bytes = Decrypt(bytes);
  if (!closed() && !finishing_ && !bytes.empty()) Offer(bytes);
  if (closed() || finishing_) return;
  // The rest in the next turn, so that others get theirs.
  if (readable_ && !stalled_) loop_->AtTurnEnd(this);
}

void Stream::EndInput() {
  // Nothing can be sent without a handshake.
  if (tls_ != nullptr && !tls_->is_established()) return Close();
  input_ended_ = true;
  if (!std::exchange(peer_done_, true)) handler_->OnPeerDone();
  if (!closed()) handler_->OnInputEnd();
}

void Stream::Offer(std::string_view bytes) {
  const size_t taken = handler_->OnInput(bytes);
  CHECK_LE(taken, bytes.size());
  if (closed() || finishing_) return;
  stalled_ = taken < bytes.size();
  if (stalled_) input_.assign(bytes.substr(taken));
}

bool Stream::HasSendable() const {
  if (tls_ == nullptr) return unsent() > 0;
  return !tls_->wire.empty() || (unsent() > 0 && tls_->is_established());
}

size_t Stream::SendSome(std::string_view bytes) {
  size_t done = 0;
  while (writable_ && done < bytes.size()) {
    const ssize_t count = send(fd_, bytes.data() + done, bytes.size() - done, MSG_NOSIGNAL);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) {
      writable_ = false;
      if (!IsPassing(errno)) CloseAfterError(errno);
      break;
    }
    done += static_cast<size_t>(count);
    vanished_.OnSent();
  }
  return done;
}

void Stream::CountSent(size_t count) {
  if (closed()) return;
  sent_ever_ += count;
  if (pieces_.empty()) {
    sent_ += count;
    return;
  }
  pieces_bytes_ -= count;
  pieces_.front().unsent.remove_prefix(count);
  if (pieces_.front().unsent.empty()) pieces_.erase(pieces_.begin());
}

std::string_view Stream::NextUnsent() const {
  return pieces_.empty() ? std::string_view(output_).substr(sent_) : pieces_.front().unsent;
}

void Stream::Send() {
  if (tls_ == nullptr) {
    CountSent(SendSome(NextUnsent().substr(0, kSentPerTurnBytes)));
  } else {
    SendEncrypted();
  }
  if (unsent() == 0) {
    output_.clear();
    if (output_.capacity() > kKeptBufferBytes) FreeBuffer(&output_);
    sent_ = 0;
  } else if (sent_ > kKeptBufferBytes && sent_ / 4 > unsent()) {
    // For a peer that never quite catches up, the buffer would grow without a bound.
    output_.substr(std::exchange(sent_, 0)).swap(output_);
  }
}

void Stream::LimitHandshake() {
  const int64_t deadline = loop_->MonotonicMicros() + acceptor_->policy().handshake_timeout_micros;
  loop_->RunAt(deadline, [this, alive = std::weak_ptr<Tls>(tls_)] {
    if (!alive.expired() && !closed() && !tls_->is_established()) Refuse("the handshake timed out");
  });
}

std::string_view Stream::Decrypt(std::string_view received) {
  if (tls_->session == nullptr) {
    const TlsAcceptor::Policy& policy = acceptor_->policy();
    const bool is_plaintext = received.front() != kTlsHandshakeRecord;
    if (is_plaintext && policy.accepts_plaintext) {
      acceptor_->OnPlaintext();
      tls_.reset();
      return received;
    }
    if (is_plaintext) {
      tls_->wire = policy.plaintext_refusal;
      Refuse("the client sent plaintext, but this port requires TLS");
      return {};
    }
    tls_->session = acceptor_->NewSession();
    if (tls_->session == nullptr) {
      Refuse("the client uses TLS, but this port has no certificate");
      return {};
    }
    if (policy.accepts_plaintext) LimitHandshake();
  }
  const TlsSession::Input input = tls_->session->Decrypt(received, &tls_->wire);
  if (!input.error.empty()) {
    Refuse(input.error);
  } else if (tls_->wire.size() > kTlsWireBytesMax) {
    Refuse("the client does not read its alerts");
  } else if (input.has_ended) {
    tls_->has_ended = readable_ = true;
    if (!std::exchange(peer_done_, true)) handler_->OnPeerDone();
  } else if (input.plaintext.empty() && !HasSendable()) {
    // The client may hold back its first request until the end of its handshake is acknowledged.
    AcknowledgeNow();
  }
  return input.plaintext;
}

void Stream::SendEncrypted() {
  Tls& tls = *tls_;
  const uint64_t enough = sent_ever_ + kSentPerTurnBytes;
  while (writable_ && HasSendable() && sent_ever_ < enough) {
    if (tls.wire.empty()) {
      const std::string_view next = NextUnsent().substr(0, kEncryptAtOnceBytes);
      tls.sealed = next.size();
      if (!tls.session->Encrypt(next, &tls.wire)) return Close();
    }
    const size_t count = SendSome(tls.wire);
    if (closed()) return;
    tls.wire.erase(0, count);
    // Counts a slow reader's progress within the piece, and the last byte only when all is sent.
    const size_t left = std::min(tls.sealed, tls.wire.size());
    CountSent(std::exchange(tls.sealed, left) - left);
  }
}

void Stream::Refuse(std::string_view why) {
  acceptor_->OnRefused(peer(), why);
  HalfClose();
}

}  // namespace holdfast
