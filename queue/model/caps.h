// A queue's max_jobs and max_bytes.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_CAPS_H_
#define HOLDFAST_QUEUE_MODEL_CAPS_H_

#include <cstdint>

#include "queue/model/records.h"

namespace holdfast {

// The jobs with Job::is_oversized that one queue takes. It always takes the first.
inline constexpr uint64_t kOversizedBytesMax = 64 << 20;

inline uint64_t LiveJobsOf(const QueueRecord& queue) {
  return queue.counts[0] + queue.counts[1] + queue.counts[2] + queue.counts[3];
}

inline bool HasRoomForJob(const QueueRecord& queue) {
  return queue.options.max_jobs == 0 || LiveJobsOf(queue) < queue.options.max_jobs;
}

// `freed`: the bytes of a job that goes first.
inline bool HasRoomForBytes(const QueueRecord& queue, uint64_t payload_bytes, uint64_t freed = 0) {
  const uint64_t limit = queue.options.max_bytes;
  if (limit == 0) return true;
  const uint64_t bytes = queue.bytes - queue.flow->oversized_bytes - freed;
  return bytes <= limit && payload_bytes <= limit - bytes;
}

// True if the job would not even fit into the empty queue.
inline bool IsOversized(const QueueRecord& queue, uint64_t payload_bytes) {
  return queue.options.max_bytes != 0 && payload_bytes > queue.options.max_bytes;
}

inline bool HasRoomForOversized(const QueueRecord& queue, uint64_t payload_bytes) {
  const uint64_t bytes = queue.flow->oversized_bytes;
  return bytes == 0 || bytes + payload_bytes <= kOversizedBytesMax;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_CAPS_H_
