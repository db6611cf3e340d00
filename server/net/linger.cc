#include "server/net/linger.h"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "server/net/event_loop.h"

namespace holdfast {
namespace {

constexpr int64_t kLingerLookMicros = 50'000;
// A peer takes this much with one read, before it writes anything that could provoke a reset.
constexpr uint64_t kLingerOneReadBytes = 32 << 10;
constexpr int kLingerQuietLooksAfterLittle = 4;
constexpr int kLingerQuietLooksAfterMuch = 40;

}  // namespace

Linger::Linger(EventLoop* loop, int fd, Options options)
    : loop_(loop),
      fd_(fd),
      options_(std::move(options)),
      deadline_micros_(loop->MonotonicMicros() + kMicrosMax) {
  loop_->Watch(fd_, this);
  SendLastBytes();
  LookLater();
}

Linger::~Linger() {
  options_.on_closed = nullptr;
  Close();
}

void Linger::Close() {
  if (fd_ < 0) return;
  loop_->Unwatch(fd_, this);
  close(std::exchange(fd_, -1));
  if (options_.on_closed != nullptr) options_.on_closed();
}

// If the connection is broken, the next read finds out.
void Linger::SendLastBytes() {
  std::string& bytes = options_.last_bytes;
  while (!bytes.empty()) {
    const ssize_t count = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count <= 0) return;
    bytes.erase(0, static_cast<size_t>(count));
  }
  if (!std::exchange(is_half_closed_, true)) shutdown(fd_, SHUT_WR);
}

void Linger::OnEvents(uint32_t /*events*/) {
  SendLastBytes();
  OnTurnEnd();
}

void Linger::OnTurnEnd() {
  const ssize_t count = recv(fd_, loop_->scratch(), loop_->scratch_size(), 0);
  if (count < 0 && errno == EAGAIN) return;
  if (count < 0 && errno == EINTR) return loop_->AtTurnEnd(this);
  if (count <= 0) return Close();
  quiet_looks_ = 0;
  discarded_bytes_ += static_cast<size_t>(count);
  if (discarded_bytes_ > kBytesMax) return Close();
  loop_->AtTurnEnd(this);  // one read a turn, so that other connections get theirs
}

void Linger::LookLater() {
  loop_->RunAt(loop_->MonotonicMicros() + kLingerLookMicros, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired() && fd_ >= 0) Look();
  });
}

void Linger::Look() {
  int unacknowledged_bytes = 0;
  const bool has_arrived = is_half_closed_ && ioctl(fd_, TIOCOUTQ, &unacknowledged_bytes) == 0 &&
                           unacknowledged_bytes == 0;
  quiet_looks_ = has_arrived ? quiet_looks_ + 1 : 0;
  const int enough = options_.sent_bytes <= kLingerOneReadBytes ? kLingerQuietLooksAfterLittle
                                                                : kLingerQuietLooksAfterMuch;
  if (quiet_looks_ >= enough || loop_->MonotonicMicros() >= deadline_micros_) return Close();
  LookLater();
}

}  // namespace holdfast
