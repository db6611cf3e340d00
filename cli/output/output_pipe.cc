#include "cli/output/output_pipe.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

// A writable pipe takes this much at once, without blocking.
constexpr size_t kOutputPieceBytes = PIPE_BUF;
constexpr int kOutputPiecesPerCopy = 16;
constexpr int kOutputTargetWaitMs = 100;
// A filter such as `exec > >(tee log)` ends just after its command.
constexpr absl::Duration kOutputLinger = absl::Milliseconds(200);

}  // namespace

OutputPipe::~OutputPipe() {
  for (const int end : ends_) {
    if (end >= 0) close(end);
  }
}

bool OutputPipe::Open(int target, size_t tail_bytes_max) {
  target_ = target;
  tail_bytes_max_ = tail_bytes_max;
  return pipe2(ends_, O_CLOEXEC) == 0 && fcntl(ends_[0], F_SETFL, O_NONBLOCK) == 0;
}

bool OutputPipe::CopyPiece(size_t read_bytes_max) {
  char bytes[kOutputPieceBytes];
  const ssize_t got =
      read(read_end(), bytes, std::min(read_bytes_max, sizeof(bytes) - unwritten_.size()));
  if (got > 0) {
    const std::string_view piece(bytes, static_cast<size_t>(got));
    read_bytes_ += piece.size();
    if (write_error_ == 0) unwritten_.append(piece);
    if (tail_.size() > 2 * tail_bytes_max_) tail_.erase(0, tail_.size() - tail_bytes_max_);
    tail_.append(piece);
  }
  if (unwritten_.empty()) return got > 0;
  pollfd target = {target_, POLLOUT, 0};
  if (poll(&target, 1, kOutputTargetWaitMs) <= 0) return false;
  // A full piece may end within a line, whose rest is still in the pipe.
  const size_t line_end =
      unwritten_.size() == sizeof(bytes) ? unwritten_.rfind('\n') : std::string::npos;
  const ssize_t written = write(target_, unwritten_.data(),
                                line_end == std::string::npos ? unwritten_.size() : line_end + 1);
  if (written >= 0) {
    unwritten_.erase(0, static_cast<size_t>(written));
  } else if (errno != EAGAIN && errno != EINTR) {
    write_error_ = errno;
    unwritten_.clear();
  }
  return written > 0 || write_error_ != 0;
}

void OutputPipe::Copy() {
  for (int pieces = 0; pieces < kOutputPiecesPerCopy && read_end() >= 0; ++pieces) {
    if (!CopyPiece(kOutputPieceBytes)) return;
  }
}

bool OutputPipe::Finish(const std::function<bool()>& should_end) {
  if (read_end() < 0) return true;
  close(std::exchange(ends_[1], -1));
  const MonotonicTime until = MonotonicTime::Now() + kOutputLinger;
  while (IsInUse() && MonotonicTime::Now() < until) {
    pollfd more = {read_end(), POLLIN, 0};
    if (!CopyPiece(kOutputPieceBytes)) poll(&more, 1, 10);
  }
  // Only what is there now, because a child of the command may write forever.
  int waiting = 0;
  if (ioctl(read_end(), FIONREAD, &waiting) != 0) waiting = 0;
  const size_t end = read_bytes_ + static_cast<size_t>(waiting);
  while (read_bytes_ < end || !unwritten_.empty()) {
    if (CopyPiece(end - read_bytes_)) continue;
    if (unwritten_.empty()) break;
    if (should_end()) return false;
  }
  return true;
}

bool OutputPipe::IsInUse() const {
  pollfd end = {read_end(), POLLIN, 0};
  return read_end() >= 0 && (poll(&end, 1, 0) <= 0 || end.revents != POLLHUP);
}

std::string_view OutputPipe::LastBytes(size_t bytes_max) const {
  std::string_view tail = tail_;
  tail.remove_prefix(tail.size() - bytes_max);
  for (int i = 0; i < 3 && !tail.empty() && (tail[0] & 0xc0) == 0x80; ++i) tail.remove_prefix(1);
  return tail;
}

std::string OutputPipe::Tail() const {
  return read_bytes_ <= tail_bytes_max_ ? tail_ : std::string(LastBytes(tail_bytes_max_));
}

std::string OutputPipe::MarkedTail() const {
  if (read_bytes_ <= tail_bytes_max_) return tail_;
  std::string text = std::string(kCutOutputMark) + std::to_string(read_bytes_) + " bytes]\n";
  text += LastBytes(tail_bytes_max_ - text.size());
  return text;
}

}  // namespace holdfast
