// A job's note: its progress or its push statuses while it is in its queue, and what its record
// says beyond the Job once it has left. Like a failure record, it is a separate row that the
// machine never reads.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_NOTE_H_
#define HOLDFAST_QUEUE_MODEL_JOB_NOTE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace holdfast {

inline constexpr size_t kResultBytesMax = 256 << 10;
inline constexpr size_t kProgressTextBytesMax = 1 << 10;
inline constexpr size_t kWorkerNameBytesMax = 255;
inline constexpr uint32_t kWholeProgress = 1'000'000;
inline constexpr uint32_t kNoFraction = kWholeProgress + 1;

// The numbers are stored.
enum class ResultKind : uint8_t { kNone = 0, kBytes = 1, kText = 2, kJson = 3, kLost = 4 };

// What a worker says. The views point into the command's buffer.
struct ResultView {
  ResultKind kind = ResultKind::kNone;
  std::string_view value = {};
  // A disk is nearly full, so the result is kResultLostToFullDisk unless the job is a child.
  bool only_for_parent = false;

  bool fits() const { return value.size() <= (kind == ResultKind::kNone ? 0 : kResultBytesMax); }
  bool operator==(const ResultView&) const = default;
};
inline constexpr ResultView kResultLostToFullDisk = {
    .kind = ResultKind::kLost, .value = "the result was not stored because a disk was nearly full"};

struct ProgressView {
  uint32_t millionths = kNoFraction;  // at most kWholeProgress, or kNoFraction
  std::string_view text = {};

  bool fits() const { return millionths <= kNoFraction && text.size() <= kProgressTextBytesMax; }
  bool operator==(const ProgressView&) const = default;
};

// The follow-ups that a job has added to one queue.
struct FollowUpSpan {
  std::string queue = {};
  uint32_t jobs = 0;
  // The ids of the first and the last that entered the queue at once; no other job of the queue
  // lies between them. 0: all became outbox entries, which name the job as their predecessor.
  JobId first = {};
  JobId last = {};

  bool operator==(const FollowUpSpan&) const = default;
};
inline constexpr size_t kFollowUpSpansMax = 32;

// Progress and a result share `value`. Read them with as_progress and as_result.
struct JobNote {
  // Progress. `time` is 0 in every other note.
  LogTime time = {};
  uint32_t millionths = 0;
  ResultKind result = ResultKind::kNone;
  std::string value = {};  // the text of the progress, or the result
  std::string worker = {};
  std::string target = {};  // the queue of a dead letter or a moved job
  std::string group = {};   // the names of those that the job was in
  std::string batch = {};
  JobId successor = {};                       // of a replaced job
  std::string statuses = {};                  // of a pushed job (push.h), also after it has left
  std::vector<FollowUpSpan> follow_ups = {};  // of a job that is done, for their first queues

  static JobNote OfProgress(LogTime now, const ProgressView& progress) {
    return {.time = now, .millionths = progress.millionths, .value = std::string(progress.text)};
  }
  bool is_progress() const { return time != LogTime(); }
  // REQUIRES: is_progress().
  ProgressView as_progress() const { return {millionths, value}; }
  // Empty unless the note has a result.
  ResultView as_result() const { return is_progress() ? ResultView() : ResultView{result, value}; }
  bool operator==(const JobNote&) const = default;
};

// What a note adds to the bytes of its job. Never 0.
inline uint32_t BytesOf(const JobNote& note) {
  constexpr size_t kFixedBytes = 8;
  constexpr size_t kSpanBytes = 28;
  size_t spans = 0;
  for (const FollowUpSpan& span : note.follow_ups) spans += kSpanBytes + span.queue.size();
  return static_cast<uint32_t>(kFixedBytes + spans + note.value.size() + note.worker.size() +
                               note.target.size() + note.group.size() + note.batch.size() +
                               note.statuses.size());
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_NOTE_H_
