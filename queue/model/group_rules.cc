#include "queue/model/group_rules.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>

#include "base/mutant.h"
#include "queue/model/hand_out_limits.h"

namespace holdfast {
namespace {

using WideDebt = unsigned __int128;

// Wakes fall on a grid, so that all groups of a queue share a few log entries. It is finer than
// the slack of a bucket, so a late wake loses no token.
constexpr uint64_t kTurnWakeGridMicros = 10'000;
constexpr uint64_t kGroupEndGridMicros = 1'000'000;

LogTime RoundUpToGrid(LogTime time, uint64_t grid) {
  if (time == LogTime::Never()) return time;
  return LogTime::FromMicros((time.micros() + grid - 1) / grid * grid);
}

// What is missing at `now`, in the bucket's own units.
uint64_t RefilledDebt(const GroupBucket& bucket, LogTime now) {
  if (now <= bucket.time) return bucket.spent;
  const WideDebt refill = WideDebt{now.micros() - bucket.time.micros()} * bucket.jobs;
  return refill < bucket.spent ? bucket.spent - static_cast<uint64_t>(refill) : 0;
}

// The bucket in the units of `rate`; GroupBucket() if it is full. A changed limit begins at `now`,
// and keeps the number of tokens that are missing.
GroupBucket BucketUnder(const RateLimit& rate, const GroupBucket& bucket, LogTime now) {
  const uint64_t debt = rate.none() ? 0 : RefilledDebt(bucket, now);
  if (debt == 0) return {};
  const uint64_t capacity = BucketCapacity(rate);
  if (bucket.period == rate.period && bucket.jobs == rate.jobs && debt <= capacity) return bucket;
  const auto cost_then = static_cast<uint64_t>(bucket.period.micros());
  const WideDebt spent = std::min<WideDebt>(WideDebt{debt} * TokenCost(rate) / cost_then, capacity);
  return {static_cast<uint64_t>(spent), now, rate.period, rate.jobs};
}

uint64_t DebtAt(const RateLimit& rate, const GroupBucket& bucket, LogTime now) {
  return RefilledDebt(BucketUnder(rate, bucket, now), now);
}

// When the debt will have fallen to `debt`.
LogTime TimeOfDebt(const GroupBucket& bucket, uint64_t debt) {
  if (bucket.spent <= debt) return bucket.time;
  const uint64_t micros = (bucket.spent - debt + bucket.jobs - 1) / bucket.jobs;
  return bucket.time + LogDuration::Micros(static_cast<int64_t>(micros));
}

bool IsGroupPaused(const GroupState& group) {
  return group.overrides->paused && !MutantIs(Mutant::kPausedGroupRuns);
}

void ForgetJobsIn(JobState state, GroupState* group) {
  group->counts[static_cast<size_t>(state)] = 0;
  if (state == JobState::kDelayed) group->retries = 0;
  if (state == JobState::kReserved) group->run.clear();
  if (state != JobState::kReady) return;
  group->first = SetKey();
  group->last_key = 0;
}

bool WasPurgedSince(uint64_t review, JobState state, const GroupTotals& totals) {
  return review < totals.purged[static_cast<size_t>(state)];
}

// A job that was reserved before the queue had runs is not in `run`, and counts as an earlier one.
bool WaitsForRun(const GroupState& group) {
  const uint64_t reserved = group.jobs_in(JobState::kReserved);
  if (reserved == 0 || MutantIs(Mutant::kRunsOverlap)) return false;
  return reserved > group.run.size() || reserved >= kRunJobsMax || group.run.front() <= group.first;
}

// When a group without jobs can go: its hold has ended and its bucket is full.
LogTime EndOfEmptyGroup(const GroupState& group) {
  const LogTime full = TimeOfDebt(group.bucket, 0);
  return MutantIs(Mutant::kEmptyGroupForgetsLimits) ? LogTime() : std::max(group.held_until, full);
}

void UncountPlaces(const GroupRecord& group, GroupTotals* totals) {
  totals->turns -= group.places.has_turn() ? 1 : 0;
  totals->wakes -= group.places.wake != LogTime::Never() ? 1 : 0;
  totals->offered -= group.offered;
  if (group.wait != GroupWait::kNone) --totals->waiting[static_cast<size_t>(group.wait)];
}

void CountPlaces(const GroupRecord& group, GroupTotals* totals) {
  totals->turns += group.places.has_turn() ? 1 : 0;
  totals->wakes += group.places.wake != LogTime::Never() ? 1 : 0;
  totals->offered += group.offered;
  if (group.wait != GroupWait::kNone) ++totals->waiting[static_cast<size_t>(group.wait)];
}

void GiveTurn(LogTime now, QueueRecord* queue, GroupRecord* group) {
  const GroupState& state = group->state;
  const QueueOptions& options = queue->options;
  GroupPlaces& places = group->places;
  const bool had_turn = places.has_turn();
  if (!had_turn) places.turn.id = ++queue->groups.Mutable().last_turn;
  places.turn.id = RankOfTurn(places.turn.id, state, options);
  if (!had_turn || !MutantIs(Mutant::kUrgentJobKeepsTurn)) {
    places.turn.key = state.first.key - kGroupedReadyKeys;
  }
  places.epoch = queue->epochs[static_cast<int>(JobState::kReady)];
  // A reserve of one job ends a run, so only that one is certain.
  const uint64_t jobs = options.group_runs ? 1 : state.jobs_in(JobState::kReady);
  group->offered =
      std::min({jobs, GroupLimitRoom(state, options), GroupRateRoom(state, options, now)});
}

void DropTurn(GroupRecord* group) {
  group->places.turn = SetKey();
  group->places.epoch = 0;
  group->offered = 0;
}

}  // namespace

GroupState CurrentStateOf(const GroupRecord& group, const GroupTotals& totals) {
  GroupState state = group.state;
  const uint64_t review = group.places.review;
  if (review == totals.review) return state;
  for (int index = 0; index < kJobStates; ++index) {
    const auto purged = static_cast<JobState>(index);
    if (WasPurgedSince(review, purged, totals)) ForgetJobsIn(purged, &state);
  }
  if (review < totals.resumed) state.held_until = LogTime();
  if (MutantIs(Mutant::kReviewEndsGroupPause) && state.overrides->paused) state.overrides.Clear();
  return state;
}

void AddToGroup(const Job& job, const QueueOptions& options, GroupState* group) {
  const uint64_t count = ++group->counts[static_cast<size_t>(job.state)];
  const SetKey key = ReadyKeyOf(job);
  if (job.state == JobState::kReady) {
    group->first = count == 1 ? key : std::min(group->first, key);
    group->last_key = std::max(group->last_key, key.key);
  } else if (job.state == JobState::kReserved) {
    if (!options.group_runs || group->run.size() >= kRunJobsMax) return;
    group->run.insert(std::upper_bound(group->run.begin(), group->run.end(), key), key);
  } else if (WaitsForRetry(job)) {
    ++group->retries;
  }
}

void RemoveFromGroup(const Job& job, GroupState* group) {
  const uint64_t count = --group->counts[static_cast<size_t>(job.state)];
  if (count == 0) return ForgetJobsIn(job.state, group);
  const SetKey key = ReadyKeyOf(job);
  if (job.state == JobState::kReady) {
    if (key == group->first) ++group->first.id;
  } else if (job.state == JobState::kReserved) {
    std::erase(group->run, key);
  } else if (WaitsForRetry(job)) {
    --group->retries;
  }
}

GroupWait WaitOf(const GroupState& group, const QueueOptions& options, LogTime now) {
  if (IsGroupPaused(group)) return GroupWait::kPaused;
  const GroupFailure failure = options.group_failure;
  if (failure == GroupFailure::kStop && group.jobs_in(JobState::kBuried) > 0 &&
      !MutantIs(Mutant::kBuriedJobPassed)) {
    return GroupWait::kBuried;
  }
  if (failure != GroupFailure::kNext && group.retries > 0 && !MutantIs(Mutant::kRetryPassed)) {
    return GroupWait::kRetry;
  }
  if (now < group.held_until) return GroupWait::kHold;
  if (GroupLimitRoom(group, options) == 0) return GroupWait::kLimit;
  if (options.group_runs && WaitsForRun(group)) return GroupWait::kRun;
  return GroupRateRoom(group, options, now) == 0 ? GroupWait::kRate : GroupWait::kNone;
}

LogTime EndOfWait(const GroupState& group, const QueueOptions& options, LogTime now) {
  const GroupWait wait = WaitOf(group, options, now);
  if (wait == GroupWait::kHold) return group.held_until;
  if (wait != GroupWait::kRate) return LogTime::Never();
  const RateLimit& rate = MaxRateOf(*group.overrides, options);
  return TimeOfDebt(BucketUnder(rate, group.bucket, now), BucketCapacity(rate) - TokenCost(rate));
}

uint64_t GroupLimitRoom(const GroupState& group, const QueueOptions& options) {
  const bool starves = options.group_balance != 0 && MutantIs(Mutant::kNoisyGroupStarves);
  const uint64_t limit = starves ? 2 : MaxReservedOf(*group.overrides, options);
  return limit == 0 ? UINT64_MAX : limit - std::min(limit, group.jobs_in(JobState::kReserved));
}

uint64_t GroupRateRoom(const GroupState& group, const QueueOptions& options, LogTime now) {
  if (now < group.held_until || IsGroupPaused(group)) return 0;
  const RateLimit& rate = MaxRateOf(*group.overrides, options);
  if (rate.none()) return UINT64_MAX;
  return (BucketCapacity(rate) - DebtAt(rate, group.bucket, now)) / TokenCost(rate);
}

uint64_t RankOfTurn(uint64_t number, const GroupState& group, const QueueOptions& options) {
  number %= kTurnNumbers;
  const uint64_t reserved = group.jobs_in(JobState::kReserved);
  const bool is_busy = options.group_balance != 0 && reserved >= options.group_balance;
  if (!is_busy || MutantIs(Mutant::kNoisyGroupKeepsTurn)) return number;
  return std::min(reserved, kBalancedJobsMax) * kTurnNumbers + number;
}

bool TakeGroupToken(const QueueOptions& options, LogTime now, GroupState* group) {
  const RateLimit& rate = MaxRateOf(*group->overrides, options);
  if (rate.none()) return false;
  const uint64_t spent = DebtAt(rate, group->bucket, now) + TokenCost(rate);
  group->bucket = {.spent = spent, .time = now, .period = rate.period, .jobs = rate.jobs};
  return true;
}

void ReturnGroupToken(const QueueOptions& options, LogTime granted, GroupState* group) {
  const RateLimit& rate = MaxRateOf(*group->overrides, options);
  GroupBucket* const bucket = &group->bucket;
  *bucket = BucketUnder(rate, *bucket, bucket->time);
  if (bucket->spent == 0) return;
  // As in ReturnToken: later hand-outs could spend what has been refilled since the grant.
  const GroupBucket token = {TokenCost(rate), granted, rate.period, rate.jobs};
  bucket->spent -= std::min(bucket->spent, RefilledDebt(token, bucket->time));
}

void BeginReview(GroupTotals* totals) {
  ++totals->review;
  totals->unreviewed = totals->groups;
}

void BeginGroupChange(GroupTotals* totals, GroupRecord* group) {
  if (group->places.review == totals->review) return;
  group->state = CurrentStateOf(*group, *totals);
  // The purge has taken these out of the totals.
  if (WasPurgedSince(group->places.review, JobState::kReady, *totals)) {
    DropTurn(group);
    group->wait = GroupWait::kNone;
  }
  group->places.review = totals->review;
  --totals->unreviewed;
}

bool PlaceGroup(LogTime now, QueueRecord* queue, GroupRecord* group) {
  GroupState& state = group->state;
  const QueueOptions& options = queue->options;
  UncountPlaces(*group, &queue->groups.Mutable());
  if (state.held_until <= now) state.held_until = LogTime();
  state.bucket = BucketUnder(MaxRateOf(*state.overrides, options), state.bucket, now);
  const bool has_ready = state.jobs_in(JobState::kReady) > 0;
  const bool has_jobs = state.counts != GroupState().counts;
  group->wait = has_ready ? WaitOf(state, options, now) : GroupWait::kNone;
  group->places.wake = LogTime::Never();
  if (has_ready && group->wait == GroupWait::kNone) {
    GiveTurn(now, queue, group);
  } else {
    DropTurn(group);
  }
  if (group->wait != GroupWait::kNone && !MutantIs(Mutant::kNoWakeForGroup)) {
    group->places.wake = RoundUpToGrid(EndOfWait(state, options, now), kTurnWakeGridMicros);
  } else if (!has_jobs && (state.overrides.empty() || MutantIs(Mutant::kOverridesEndWithJobs))) {
    const LogTime end = EndOfEmptyGroup(state);
    if (end <= now) return false;
    group->places.wake = RoundUpToGrid(end, kGroupEndGridMicros);
  }
  CountPlaces(*group, &queue->groups.Mutable());
  return true;
}

void CountOverrides(const GroupState& group, int times, OverrideTotals* totals) {
  if (group.overrides.empty()) return;
  const auto step = static_cast<uint64_t>(times);
  totals->groups += step;
  if (!group.overrides->max_rate.value_or(RateLimit()).none()) totals->rated += step;
  if (!group.overrides->paused) return;
  totals->paused += step;
  totals->paused_jobs += step * group.jobs_in(JobState::kReady);
}

uint64_t WaitingGroups(const GroupTotals& totals) {
  return std::accumulate(totals.waiting.begin(), totals.waiting.end(), uint64_t{0});
}

}  // namespace holdfast
