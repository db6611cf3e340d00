#include "server/daemon/start_check.h"

#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

constexpr int64_t kReadUsableFilesMicros = 60'000'000;
constexpr int64_t kReadUnusableFilesMicros = 3'000'000;

}  // namespace

StartCheck::StartCheck(Parts parts)
    : parts_(std::move(parts)), ended_micros_(parts_.loop->MonotonicMicros()) {}

void StartCheck::AfterCheck(Task done) {
  CHECK(parts_.loop->IsCurrent());
  if (Hangs()) return std::move(done)();
  const bool is_reading = began_micros_.has_value();
  // The read in flight may have passed a file that the caller has just changed.
  const uint64_t read = reads_ended_ + (is_reading ? 2 : 1);
  if (!is_reading) BeginRead();
  const int64_t deadline = parts_.loop->MonotonicMicros() + kPatienceMicros;
  waiters_.push_back({.read = read, .deadline_micros = deadline, .done = std::move(done)});
  parts_.loop->RunAt(deadline, [this] { WakeWaiters(); });
}

std::string StartCheck::Finding() {
  CHECK(parts_.loop->IsCurrent());
  if (Hangs()) {
    return "its next start may hang, because reading its settings and files takes too long. Check "
           "their file systems";
  }
  const int64_t every = finding_.empty() ? kReadUsableFilesMicros : kReadUnusableFilesMicros;
  if (!began_micros_.has_value() && parts_.loop->MonotonicMicros() - ended_micros_ >= every) {
    BeginRead();
  }
  return finding_;
}

bool StartCheck::Hangs() const {
  return began_micros_.has_value() &&
         parts_.loop->MonotonicMicros() - *began_micros_ >= kPatienceMicros;
}

void StartCheck::BeginRead() {
  began_micros_ = parts_.loop->MonotonicMicros();
  parts_.post_to_reader([this] {
    parts_.loop->Post([this, finding = parts_.read()]() mutable { EndRead(std::move(finding)); });
  });
}

void StartCheck::EndRead(std::string finding) {
  finding_ = std::move(finding);
  ++reads_ended_;
  ended_micros_ = parts_.loop->MonotonicMicros();
  began_micros_.reset();
  WakeWaiters();
  if (!waiters_.empty() && !began_micros_.has_value()) BeginRead();
}

void StartCheck::WakeWaiters() {
  const int64_t now = parts_.loop->MonotonicMicros();
  while (!waiters_.empty() &&
         (waiters_.front().read <= reads_ended_ || waiters_.front().deadline_micros <= now)) {
    Task done = std::move(waiters_.front().done);
    waiters_.pop_front();
    std::move(done)();
  }
}

}  // namespace holdfast
