#include "queue/model/hand_out_limits.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/mutant.h"
#include "queue/model/job.h"
#include "queue/model/retiming.h"

namespace holdfast {
namespace {

using WideLevel = unsigned __int128;

// Bounds the log entries that one limited queue causes.
constexpr uint64_t kWakeGapMicros = 10'000;

uint64_t CappedLevel(const RateLimit& rate, WideLevel level) {
  const uint64_t capacity = BucketCapacity(rate);
  return level < capacity ? static_cast<uint64_t>(level) : capacity;
}

WideLevel RefillBetween(const RateLimit& rate, LogTime begin, LogTime end) {
  return end > begin ? WideLevel{end.micros() - begin.micros()} * rate.jobs : 0;
}

uint64_t BucketLevelAt(const QueueRecord& queue, LogTime now) {
  const RateLimit& rate = queue.options.max_rate;
  return CappedLevel(rate, queue.bucket.level + RefillBetween(rate, queue.bucket.time, now));
}

bool IsBucketEmpty(const QueueRecord& queue, LogTime now) {
  return BucketLevelAt(queue, now) < TokenCost(queue.options.max_rate);
}

// Plans a wake for when the bucket has a token, unless an earlier one is planned.
void PlanBucketWake(LogTime now, QueueRecord* queue) {
  if (MutantIs(Mutant::kNoWakeForToken)) return;
  const RateLimit& rate = queue->options.max_rate;
  const uint64_t missing = TokenCost(rate) - std::min(TokenCost(rate), BucketLevelAt(*queue, now));
  const uint64_t wait = std::max((missing + rate.jobs - 1) / rate.jobs, kWakeGapMicros);
  const LogTime wake = now + LogDuration::Micros(static_cast<int64_t>(wait));
  if (queue->bucket.wake == LogTime() || wake < queue->bucket.wake) queue->bucket.wake = wake;
}

}  // namespace

uint64_t RateRoom(const QueueRecord& queue, LogTime now) {
  if (now < queue.held_until) return 0;
  const RateLimit& rate = queue.options.max_rate;
  return rate.none() ? UINT64_MAX : BucketLevelAt(queue, now) / TokenCost(rate);
}

uint64_t HandOutRoom(const QueueRecord& queue, LogTime now) {
  if (now < queue.paused_until) return 0;
  if (AwaitsNewDelay(queue) && !MutantIs(Mutant::kNewJobPassesDelayed)) return 0;
  const uint64_t cap = queue.options.max_reserved;
  const uint64_t reserved = queue.counts[static_cast<int>(JobState::kReserved)];
  return std::min(RateRoom(queue, now), cap == 0 ? UINT64_MAX : cap - std::min(cap, reserved));
}

void SetRate(const RateLimit& rate, LogTime now, QueueRecord* queue) {
  const RateLimit before =
      MutantIs(Mutant::kBucketFilledByOptions) ? RateLimit() : queue->options.max_rate;
  if (rate == before && !rate.none()) return;
  WideLevel level = UINT64_MAX;
  if (!before.none())
    level = WideLevel{BucketLevelAt(*queue, now)} * TokenCost(rate) / TokenCost(before);
  queue->options.max_rate = rate;
  queue->bucket = RateBucket();
  if (rate.none()) return;
  queue->bucket = {.level = CappedLevel(rate, level), .time = now};
  if (IsBucketEmpty(*queue, now)) PlanBucketWake(now, queue);
}

void TakeToken(LogTime now, QueueRecord* queue) {
  const uint64_t level = BucketLevelAt(*queue, now);
  queue->bucket.level = level - std::min(level, TokenCost(queue->options.max_rate));
  queue->bucket.time = now;
  // The last wake served only as many reserves as there were tokens, so others may still wait.
  const bool jobs_wait =
      queue->counts[static_cast<int>(JobState::kReady)] > 0 || queue->flow->set_aside > 0;
  if (jobs_wait || IsBucketEmpty(*queue, now)) PlanBucketWake(now, queue);
}

void ReturnToken(LogTime granted, QueueRecord* queue) {
  const RateLimit& rate = queue->options.max_rate;
  if (rate.none() || MutantIs(Mutant::kUndeliveredNotCredited)) return;
  // Without this grant, the refill up to the last hand-out might have overflowed the bucket. That
  // hand-out could spend it, so it must not be credited again.
  const WideLevel spent = RefillBetween(rate, granted, queue->bucket.time);
  if (spent >= TokenCost(rate)) return;
  queue->bucket.level = CappedLevel(rate, queue->bucket.level + TokenCost(rate) - spent);
}

void EndPause(QueueRecord* queue) {
  queue->paused_until = LogTime();
  queue->pause = LogDuration();
  queue->paused_since = LogTime();
  queue->pause_reason.clear();
}

LogTime NextLimitChange(const QueueRecord& queue) {
  LogTime next = LogTime::Never();
  for (const LogTime time : {queue.paused_until, queue.held_until, queue.bucket.wake}) {
    if (time != LogTime()) next = std::min(next, time);
  }
  return next;
}

void EndDueLimits(LogTime now, QueueRecord* queue) {
  if (queue->paused_until <= now) EndPause(queue);
  if (queue->held_until <= now) queue->held_until = LogTime();
  if (queue->bucket.wake == LogTime() || queue->bucket.wake > now) return;
  queue->bucket.wake = LogTime();
  if (IsBucketEmpty(*queue, now)) PlanBucketWake(now, queue);
}

}  // namespace holdfast
