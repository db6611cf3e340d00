#include "server/net/stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/check.h"
#include "server/net/listener.h"

namespace holdfast {
namespace {

// The largest output buffer that is kept for the next reply.
constexpr size_t kKeptBufferBytes = 256 << 10;

// Assigning an empty string would keep the memory.
void FreeBuffer(std::string* buffer) { std::string().swap(*buffer); }

bool IsPassing(int error) { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

}  // namespace

Stream::~Stream() {
  if (fd_ < 0) return;
  loop_->Unwatch(fd_, this);
  close(fd_);
}

void Stream::Start() {
  VanishedPeer::AskWhenIdle(fd_);
  loop_->Watch(fd_, this);
}

void Stream::Write(std::string_view bytes) {
  if (!closed()) Output()->append(bytes);
}

std::string* Stream::Output() {
  CHECK(!closed());
  loop_->AtTurnEnd(this);
  return &output_;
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
  if (closed()) return;
  loop_->Unwatch(fd_, this);
  close(std::exchange(fd_, -1));
  FreeBuffer(&input_);
  FreeBuffer(&output_);
  sent_ = 0;
  handler_->OnClosed();
}

void Stream::AcknowledgeNow() {
  if (closed()) return;
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof(on));
}

void Stream::LookForPeer() {
  if (output_.empty()) FreeBuffer(&output_);
  if (!closed() && vanished_.Look(fd_)) Close();
}

std::string Stream::peer() const { return closed() ? "" : PeerOf(fd_); }

void Stream::OnEvents(uint32_t events) {
  const bool done = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  readable_ |= (events & EPOLLIN) != 0 || done;
  writable_ |= (events & EPOLLOUT) != 0;
  if (done && !std::exchange(peer_done_, true)) handler_->OnPeerDone();
  if (closed()) return;
  TakeInput();
  if (unsent() > 0) loop_->AtTurnEnd(this);
}

void Stream::OnTurnEnd() {
  if (unsent() > 0) {
    Send();
    if (closed()) return;
    if (unsent() == 0) stalled_ = false;  // it may have been the output that held it up
  }
  TakeInput();
  if (closed()) return;
  if (finishing_ && unsent() == 0) return Close();
  if (unsent() > 0 && writable_) loop_->AtTurnEnd(this);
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
  const ssize_t count = recv(fd_, loop_->scratch(), loop_->scratch_size(), 0);
  if (count < 0) {
    readable_ = errno == EINTR;
    if (!IsPassing(errno)) return Close();
    if (readable_) loop_->AtTurnEnd(this);
    return;
  }
  if (count == 0) {
    input_ended_ = true;
    if (!std::exchange(peer_done_, true)) handler_->OnPeerDone();
    if (!closed()) handler_->OnInputEnd();
    return;
  }
  const std::string_view bytes(loop_->scratch(), static_cast<size_t>(count));
  const size_t taken = handler_->OnInput(bytes);
  CHECK_LE(taken, bytes.size());
  if (closed() || finishing_) return;
  stalled_ = taken < bytes.size();
  if (stalled_) input_.assign(bytes.substr(taken));
  // A short read has emptied the socket; a change after it is told. The end is not told twice.
  readable_ = peer_done_ || bytes.size() == loop_->scratch_size();
  // The rest in the next turn, so that others get theirs.
  if (readable_ && !stalled_) loop_->AtTurnEnd(this);
}

void Stream::Send() {
  while (writable_ && unsent() > 0) {
    const ssize_t count = send(fd_, output_.data() + sent_, unsent(), MSG_NOSIGNAL);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) {
      writable_ = false;
      if (!IsPassing(errno)) return Close();
      break;
    }
    sent_ever_ += static_cast<uint64_t>(count);
    sent_ += static_cast<size_t>(count);
    vanished_.OnSent();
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

}  // namespace holdfast
