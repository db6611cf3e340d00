// A batch: jobs of one queue that are counted together, and the jobs that follow their end.
//
//   kOpen ──close──▶ kClosed ──no job left──▶ kEnded ──follow-ups──▶ kFinished
//
// A *strict* batch succeeds exactly if all work that was added is done:
//   - a buried job that is kicked or reserved before the end is pending again
//   - a duplicate adopts the earlier job, unless that is a member of another running batch
//   - a duplicate of a job that has left its queue unfinished counts as failed (KeyNote), unless
//     this batch was the last to count that job
//   - a job that another member replaces leaves the total
//   - a cancel also deletes the buried jobs
//
// From kLevelOfStrictBatches on, every new batch is strict. Unless a BatchChange asks for that, it
// is so *by default*, and a cancel spares its buried jobs (BatchTie::kNamed) and those that it has
// adopted (BatchTie::kStopping). It still waits for the adopted ones. A kicked job that is older
// than the batch counts as adopted.
//
// A batch without a follow-up to send skips kEnded. A finished one goes after `keep`. All batches
// of a queue go when it is deleted, without follow-ups.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_BATCH_RECORD_H_
#define HOLDFAST_QUEUE_MODEL_BATCH_RECORD_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/types.h"

namespace holdfast {

inline constexpr size_t kBatchNameBytesMax = 200;
// The API allows a payload of 64 KiB. The rest is for its queue and options.
inline constexpr size_t kBatchFollowUpBytesMax = 66 << 10;
inline constexpr LogDuration kBatchKeepMax = LogDuration::Seconds(int64_t{30} * 24 * 60 * 60);

// The numbers are stored.
enum class BatchState : uint8_t { kOpen = 0, kClosed = 1, kEnded = 2, kFinished = 3 };

// How a pending job ends in its batch. Only a strict batch can take that back.
enum class MemberEnd : uint8_t {
  kDone,       // deleted by its lease
  kFailed,     // buried or expired
  kCancelled,  // deleted by id, replaced, moved or purged
};

struct BatchCounts {
  uint64_t total = 0;
  uint64_t done = 0;
  uint64_t failed = 0;
  uint64_t cancelled = 0;

  uint64_t pending() const { return total - done - failed - cancelled; }
  bool operator==(const BatchCounts&) const = default;
};

struct BatchRow {
  std::string queue = {};
  std::string name = {};
  BatchState state = BatchState::kOpen;
  bool cancel_requested = false;
  BatchCounts counts = {};
  uint64_t arriving = 0;  // outbox entries that will join it. It does not end while there are any
  LogTime created = {};
  LogTime ended = {};  // 0: not yet
  LogDuration keep = LogDuration::Seconds(int64_t{24} * 60 * 60);
  // The bytes of an AddressedJob, which the machine does not read. Empty: none. From the end on,
  // only those that are still to be sent are here.
  std::string on_success = {};
  std::string on_end = {};
  // From kLevelOfBatchTies on.
  bool is_strict = false;
  uint64_t failed_members = 0;        // jobs with BatchTie::kFailed
  uint64_t stopping = 0;              // jobs with BatchTie::kStopping
  bool is_strict_by_default = false;  // REQUIRES: is_strict

  uint64_t members() const { return counts.pending() - stopping + failed_members; }
  // False if the last four fields are 0. They are then not stored or hashed.
  bool has_ties() const { return is_strict || (failed_members | stopping) != 0; }

  bool operator==(const BatchRow&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_BATCH_RECORD_H_
