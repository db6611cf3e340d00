// The history of a queue: the records of its finished jobs.
//
// A job that leaves its queue is kept for KeepOf it, unless it is purged. It keeps its id, payload
// and failure records, and moves to a hidden queue, "<QUEUE". There it counts as buried at the time
// of its end, and its ttl is the end of the record. So records are stored, paged, listed and
// expired as other jobs are. Commands cannot name a history or a finished job. A moved job or a
// dead letter is an outbox entry first (outbox.h), and enters the history when it has arrived, if
// its queue exists.
//
// A queue stays while it has a history, and its deletion purges that. An empty history lingers as a
// queue does.
//
// Bounds: kTrimDelay after a history has passed a limit of its queue, expire commands remove the
// oldest records. If they fall behind by kHistorySlack*, jobs finish without a record.
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_HISTORY_H_
#define HOLDFAST_QUEUE_MODEL_HISTORY_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"

namespace holdfast {

// No valid queue name begins with it.
inline constexpr char kHistoryMark = '<';
inline constexpr LogDuration kTrimDelay = LogDuration::Millis(250);
inline constexpr uint64_t kHistorySlackJobs = 1'000'000;
inline constexpr uint64_t kHistorySlackBytes = uint64_t{1} << 30;

inline std::string HistoryName(std::string_view queue) {
  return std::string(1, kHistoryMark).append(queue);
}
inline bool IsHistory(const QueueRecord& queue) { return queue.name.starts_with(kHistoryMark); }
// REQUIRES: IsHistory(history).
inline std::string_view OwnerNameOf(const QueueRecord& history) {
  return std::string_view(history.name).substr(1);
}
inline HistoryTotals TotalsOfHistory(const QueueRecord& history) {
  return {.jobs = history.counts[static_cast<int>(kHiddenState)], .bytes = history.bytes};
}

inline bool IsValidKeep(uint32_t seconds) {
  return LogDuration::Seconds(seconds) <= kKeepFinishedMax;
}
inline bool KeepsRecord(const Job& job, const QueueOptions& options) {
  return job.keep_seconds != 0 || options.keep_finished > LogDuration();
}
inline LogDuration KeepOf(const Job& job, const QueueOptions& options) {
  return std::max(LogDuration::Seconds(job.keep_seconds), options.keep_finished);
}
// When a record that enters the history at `now` expires. Rounding up to a second lets one command
// expire many.
inline LogTime EndOfRecord(LogTime now, LogDuration keep) {
  constexpr uint64_t kSecond = 1'000'000;
  return LogTime::FromMicros(((now + keep).micros() + kSecond - 1) / kSecond * kSecond);
}

// The bytes of purged records count until they are collected, so the limit of bytes waits for that.
inline bool IsOverLimit(const QueueRecord& history, const QueueOptions& options) {
  const HistoryTotals totals = TotalsOfHistory(history);
  return totals.jobs > options.keep_finished_max_jobs ||
         (totals.bytes > options.keep_finished_max_bytes && totals.jobs == history.ttl_count &&
          totals.jobs > 0);
}
inline bool HasRoomForRecord(const QueueRecord& history, const QueueOptions& options) {
  const HistoryTotals totals = TotalsOfHistory(history);
  const auto excess = [](uint64_t has, uint64_t limit) { return has - std::min(has, limit); };
  return excess(totals.jobs, options.keep_finished_max_jobs) < kHistorySlackJobs &&
         excess(totals.bytes, options.keep_finished_max_bytes) < kHistorySlackBytes;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_HISTORY_H_
