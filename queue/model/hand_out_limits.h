// The limits on a queue's hand-outs: pause, hold, rate and max_reserved.
//
// The rate is a token bucket in whole numbers, on log time. Its level grows by `jobs` each
// microsecond, and a hand-out costs `period` in microseconds. The bucket holds the burst plus 50 ms
// of refill, so a wake-up that comes a little late loses nothing. Levels stay below 2^57.
//
// Replicas see time pass only through log entries. An empty bucket therefore always has a planned
// wake, which is a deadline of its queue. The functions that change a bucket plan it, at least 10
// ms ahead, and the caller lowers the queue's deadline to NextLimitChange().
//
// Pure. REQUIRES: `now` is not before the last change of the queue.

#ifndef HOLDFAST_QUEUE_MODEL_HAND_OUT_LIMITS_H_
#define HOLDFAST_QUEUE_MODEL_HAND_OUT_LIMITS_H_

#include <cstdint>

#include "base/types.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"

namespace holdfast {

// What a hand-out costs, and what a full bucket holds. REQUIRES: !rate.none().
inline uint64_t TokenCost(const RateLimit& rate) {
  return static_cast<uint64_t>(rate.period.micros());
}
inline uint64_t BucketCapacity(const RateLimit& rate) {
  constexpr uint64_t kSlackMicros = 50'000;
  return rate.burst * TokenCost(rate) + rate.jobs * kSlackMicros;
}

// How many hand-outs the hold and the rate allow; UINT64_MAX without either.
uint64_t RateRoom(const QueueRecord& queue, LogTime now);
// How many hand-outs all limits allow, whether or not jobs are ready.
uint64_t HandOutRoom(const QueueRecord& queue, LogTime now);

// A first limit starts with a full bucket. A changed limit keeps the tokens that fit.
// REQUIRES: rate.valid().
void SetRate(const RateLimit& rate, LogTime now, QueueRecord* queue);
// After a hand-out. REQUIRES: the queue has a rate limit.
void TakeToken(LogTime now, QueueRecord* queue);
// Undoes a hand-out made at `granted`, as far as that cannot exceed the burst.
void ReturnToken(LogTime granted, QueueRecord* queue);

void EndPause(QueueRecord* queue);
// The end of the pause or hold, or the planned wake, whichever is first; Never() without any.
LogTime NextLimitChange(const QueueRecord& queue);
// Ends those that are due. Afterwards NextLimitChange() is later than `now`.
void EndDueLimits(LogTime now, QueueRecord* queue);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_HAND_OUT_LIMITS_H_
