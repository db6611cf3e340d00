#include "base/line_writer.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

namespace holdfast {
namespace {

constexpr auto kLogWaitMax = std::chrono::milliseconds(100);
constexpr int kTimePerLogWait = 100;

// One write for each line, so that other processes' lines do not split it.
bool WriteWholeLine(int fd, std::string_view line) {
  while (!line.empty()) {
    if (const ssize_t count = write(fd, line.data(), line.size()); count > 0) {
      line.remove_prefix(static_cast<size_t>(count));
    } else if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
      pollfd room = {fd, POLLOUT, 0};
      poll(&room, 1, -1);
    } else {
      return false;
    }
  }
  return true;
}

}  // namespace

LineWriter::LineWriter(int fd, std::function<void(const DroppedLines&)> on_gap)
    : fd_(fd), on_gap_(std::move(on_gap)) {
  // The thread must neither take the process's signals nor die of SIGPIPE or SIGXFSZ.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { Run(); });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

LineWriter::~LineWriter() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  added_.notify_one();
  thread_.join();
}

void LineWriter::Write(std::string line, Kind kind) {
  std::unique_lock lock(mutex_);
  if (bytes_ >= (kind == Kind::kAudit ? kBytesWithAuditMax : kBytesMax)) return Drop(kind);
  const bool is_behind = !lines_.empty();
  bytes_ += sizeof(Line) + line.size();
  lines_.push_back({std::move(line), kind});
  added_.notify_one();
  if (is_behind || std::this_thread::get_id() == thread_.get_id()) return;
  const Clock::time_point begin = Clock::now();
  waits_paid_at_ = std::max(waits_paid_at_, begin);
  const Clock::duration limit = kLogWaitMax - (waits_paid_at_ - begin) / kTimePerLogWait;
  if (limit < std::chrono::milliseconds(1)) return;
  AwaitWritten(&lock, limit);
  waits_paid_at_ += std::min(Clock::now() - begin, limit) * kTimePerLogWait;
}

void LineWriter::Flush() {
  std::unique_lock lock(mutex_);
  AwaitWritten(&lock, std::chrono::seconds(1));
}

DroppedLines LineWriter::dropped() const {
  const std::lock_guard lock(mutex_);
  return dropped_;
}

void LineWriter::Drop(Kind kind) {
  for (DroppedLines* count : {&dropped_, &gap_}) {
    ++count->lines;
    if (kind == Kind::kAudit) ++count->audit_records;
    count->last = Clock::now();
  }
}

void LineWriter::AwaitWritten(std::unique_lock<std::mutex>* lock, Clock::duration limit) {
  const uint64_t wanted = finished_lines_ + lines_.size();
  written_.wait_for(*lock, limit, [&] { return finished_lines_ >= wanted; });
}

void LineWriter::Run() {
  pthread_setname_np(pthread_self(), "stderr");
  std::unique_lock lock(mutex_);
  for (;;) {
    added_.wait(lock, [this] { return is_stopping_ || !lines_.empty(); });
    if (lines_.empty()) return;
    const Line line = std::move(lines_.front());
    lock.unlock();
    const bool is_written = WriteWholeLine(fd_, line.text);
    lock.lock();
    lines_.pop_front();
    bytes_ -= sizeof(Line) + line.text.size();
    ++finished_lines_;
    written_.notify_all();
    if (!is_written) {
      Drop(line.kind);
    } else if (lines_.empty() && gap_.lines > 0) {
      const DroppedLines gap = std::exchange(gap_, {});
      lock.unlock();
      on_gap_(gap);
      lock.lock();
    }
  }
}

}  // namespace holdfast
