// Why a job failed. A job keeps its first record and its last four, each in a slot:
//
//   record   1  2  3  4  5  6  7  8  9 ...
//   slot     0  1  2  3  4  1  2  3  4 ...
//
// Like payloads, records are separate rows that the machine never reads. A new record overwrites
// its slot, so a failure needs no disk read and a hand-out copies no text. The job itself has only
// a FailureTally.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_FAILURE_RECORD_H_
#define HOLDFAST_QUEUE_MODEL_FAILURE_RECORD_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>

#include "base/types.h"

namespace holdfast {

inline constexpr uint32_t kFailureSlots = 5;
inline constexpr size_t kFailureNameBytesMax = 255;  // type and worker
inline constexpr size_t kFailureMessageBytesMax = 1 << 10;
inline constexpr size_t kFailureStackBytesMax = 8 << 10;

// What a worker says about a failure. The views point into the command's buffer.
struct FailureText {
  std::string_view type = {};
  std::string_view message = {};
  std::string_view stack = {};
  std::string_view worker = {};

  size_t bytes() const { return type.size() + message.size() + stack.size() + worker.size(); }
  bool empty() const { return bytes() == 0; }
  bool fits() const {
    return type.size() <= kFailureNameBytesMax && message.size() <= kFailureMessageBytesMax &&
           stack.size() <= kFailureStackBytesMax && worker.size() <= kFailureNameBytesMax;
  }
  bool operator==(const FailureText&) const = default;
};

// The numbers are stored, so they never change.
enum class FailureCause : uint8_t {
  kFailed = 0,  // released with ReleaseMode::kFail
  kBuried = 1,  // buried by a worker that said why
  kLeaseExpired = 2,
  kWorkerLost = 3,  // lost_jobs.h
};

struct FailureRecord {
  uint32_t number = 0;  // among all records of its job, from 1
  FailureCause cause = FailureCause::kFailed;
  LogTime time = {};
  uint32_t attempt = 0;  // the job's attempts at that time
  NodeId node = {};      // of the lease's holder; 0: it had none
  std::string type = {};
  std::string message = {};
  std::string stack = {};
  std::string worker = {};

  FailureText text() const { return {type, message, stack, worker}; }
  void SetText(const FailureText& text) {
    type = text.type;
    message = text.message;
    stack = text.stack;
    worker = text.worker;
  }
  bool operator==(const FailureRecord&) const = default;
};

// REQUIRES: number > 0.
constexpr uint32_t FailureSlotOf(uint32_t number) {
  return number == 1 ? 0 : 1 + (number - 2) % (kFailureSlots - 1);
}

// What a job knows of its records.
struct FailureTally {
  uint32_t count = 0;  // records ever written; a kick does not reset it
  std::array<uint16_t, kFailureSlots> text_bytes = {};  // by slot

  // The slots [0, kept()) are in use.
  uint32_t kept() const { return std::min(count, kFailureSlots); }
  // The number of a kept record, oldest first. REQUIRES: place < kept().
  uint32_t NumberAt(uint32_t place) const { return place == 0 ? 1 : count - (kept() - 1 - place); }
  // These count among the queue's bytes.
  uint32_t bytes() const { return std::accumulate(text_bytes.begin(), text_bytes.end(), 0u); }
  bool operator==(const FailureTally&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_FAILURE_RECORD_H_
