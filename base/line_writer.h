// Writes lines to a descriptor from its own thread, so that a stalled reader stops nobody.
//
// A caller briefly waits for its line, so that a crash does not lose the lines before it.
// Bounds: all callers together wait at most 100 ms at a time, and 1% of the time in the long run.
// Lines beyond kBytesMax are dropped and counted. Thread-safety: thread-safe.

#ifndef HOLDFAST_BASE_LINE_WRITER_H_
#define HOLDFAST_BASE_LINE_WRITER_H_

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

namespace holdfast {

struct DroppedLines {
  uint64_t lines = 0;
  uint64_t audit_records = 0;  // of `lines`
  std::chrono::steady_clock::time_point last = {};
};

class LineWriter {
 public:
  enum class Kind : uint8_t { kOrdinary, kAudit };
  static constexpr size_t kBytesMax = 1 << 20;
  // Audit records are still taken when other lines are not.
  static constexpr size_t kBytesWithAuditMax = 8 << 20;

  // When the writer has caught up after a gap, `on_gap` gets the gap's counts. It may call Write.
  LineWriter(int fd, std::function<void(const DroppedLines&)> on_gap);
  // Writes the remaining lines, however long that takes.
  ~LineWriter();

  void Write(std::string line, Kind kind);
  // Waits up to a second for the lines so far.
  void Flush();
  DroppedLines dropped() const;

 private:
  using Clock = std::chrono::steady_clock;
  struct Line {
    std::string text;
    Kind kind = Kind::kOrdinary;
  };

  void Run();
  // These two need the lock.
  void Drop(Kind kind);
  void AwaitWritten(std::unique_lock<std::mutex>* lock, Clock::duration limit);

  const int fd_;
  const std::function<void(const DroppedLines&)> on_gap_;
  mutable std::mutex mutex_;
  std::condition_variable added_;
  std::condition_variable written_;
  std::deque<Line> lines_;  // The first one may be in a write.
  size_t bytes_ = 0;
  uint64_t finished_lines_ = 0;
  Clock::time_point waits_paid_at_;  // when the callers' waits so far will be 1% of the time
  DroppedLines dropped_;
  DroppedLines gap_;
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_LINE_WRITER_H_
