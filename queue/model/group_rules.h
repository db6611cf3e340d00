// The rules of groups, on their records alone.
//
// A group has a *turn* while it has a ready job and nothing makes it wait (GroupWait). Turns are
// ordered by the priority of the group's first job, then by a number. The group draws the next
// number when it gets a turn, and after each hand-out. The jobs without a group take turns as one
// more group, to which no group limit applies.
//
// A group with at least group_balance reserved jobs is *busy*, and their count comes before its
// number. The jobs without a group have no such count. They go before the first group if their
// number is lower, or if that group is busy and has most of the queue's reserved jobs.
//
// A group's overrides (GroupOverrides) come before its queue's options in all of these rules.
//
// A group with group_max_jobs jobs is *full*, and producers cannot add to it. Jobs that may travel
// through the outbox still enter it: the groups share a lane, so one that waited would stop all.
//
// A group that waits is not among the turns, so it costs a reserve nothing. If it waits for a time,
// it has a wake, which is a deadline of its queue.
//
// To change a group: BeginGroupChange, then the functions on its state, then PlaceGroup.
//
// Pure. REQUIRES: `now` is not before the last change of the group.

#ifndef HOLDFAST_QUEUE_MODEL_GROUP_RULES_H_
#define HOLDFAST_QUEUE_MODEL_GROUP_RULES_H_

#include <cstdint>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"

namespace holdfast {

// --- One group's state.
// The limits that apply to it. 0 and none(): there is no limit.
inline uint64_t MaxReservedOf(const GroupOverrides& own, const QueueOptions& options) {
  const bool applies = own.max_reserved.has_value() && !MutantIs(Mutant::kOwnLimitIgnored);
  return applies ? *own.max_reserved : options.group_max_reserved;
}
inline const RateLimit& MaxRateOf(const GroupOverrides& own, const QueueOptions& options) {
  const bool applies = own.max_rate.has_value() && !MutantIs(Mutant::kOwnRateIgnored);
  return applies ? *own.max_rate : options.group_max_rate;
}
inline uint64_t MaxJobsOf(const GroupOverrides& own, const QueueOptions& options) {
  const bool applies = own.max_jobs.has_value() && !MutantIs(Mutant::kOwnCapIgnored);
  return applies ? *own.max_jobs : options.group_max_jobs;
}
// The state without what the queue's purges and resumes have ended since the group's last review.
GroupState CurrentStateOf(const GroupRecord& group, const GroupTotals& totals);
// A job enters or leaves its state.
void AddToGroup(const Job& job, const QueueOptions& options, GroupState* group);
void RemoveFromGroup(const Job& job, GroupState* group);

// Why the group's first ready job could not be handed out, whether or not there is one.
GroupWait WaitOf(const GroupState& group, const QueueOptions& options, LogTime now);
// When a wait of kHold or kRate ends. Never() for any other.
LogTime EndOfWait(const GroupState& group, const QueueOptions& options, LogTime now);
// How many hand-outs its limit allows, and how many its pause, its hold and its rate allow.
uint64_t GroupLimitRoom(const GroupState& group, const QueueOptions& options);
uint64_t GroupRateRoom(const GroupState& group, const QueueOptions& options, LogTime now);

// What orders the turns of one priority: the number, and above it the count for group_balance.
// `number` may be an earlier rank.
uint64_t RankOfTurn(uint64_t number, const GroupState& group, const QueueOptions& options);
inline constexpr uint64_t kTurnNumbers = uint64_t{1} << 48;
// Groups with more reserved jobs count as equally busy.
inline constexpr uint64_t kBalancedJobsMax = 32'767;

// After a hand-out. False, and nothing changes, if the group has no rate limit.
bool TakeGroupToken(const QueueOptions& options, LogTime now, GroupState* group);
// Undoes a hand-out made at `granted`, as far as that cannot exceed the burst.
void ReturnGroupToken(const QueueOptions& options, LogTime granted, GroupState* group);

// --- A group and its queue's totals. The caller keeps GroupTotals::groups and ::hash.
void BeginReview(GroupTotals* totals);
// The group has its queue's latest review. May be repeated.
void BeginGroupChange(GroupTotals* totals, GroupRecord* group);
// Gives the group the turn and the wake that its state calls for. False: nothing keeps the group,
// and it has neither.
bool PlaceGroup(LogTime now, QueueRecord* queue, GroupRecord* group);
// Adds the group's part to the totals, or with `times` -1 takes it out.
void CountOverrides(const GroupState& group, int times, OverrideTotals* totals);
// One job of the group has become ready, or with `times` -1 is no longer so.
inline void CountReadyJob(const GroupState& group, int times, GroupTotals* totals) {
  totals->ready += static_cast<uint64_t>(times);
  if (group.overrides->paused) totals->overridden.paused_jobs += static_cast<uint64_t>(times);
}

// The ready jobs that their groups' limits would let go now. An estimate, which is 0 only if a
// reserve would find none.
inline uint64_t OfferedJobs(const QueueRecord& queue) {
  const uint64_t ready = queue.counts[static_cast<int>(JobState::kReady)];
  return queue.groups.empty() ? ready : ready - queue.groups->ready + queue.groups->offered;
}
// True if any of the queue's groups may have a rate limit.
inline bool HasGroupRates(const QueueRecord& queue) {
  return !queue.options.group_max_rate.none() || queue.groups->overridden.rated > 0;
}
// True if any of the queue's groups may have a limit on its jobs.
inline bool HasGroupCaps(const QueueRecord& queue) {
  return queue.options.group_max_jobs != 0 || queue.groups->overridden.groups > 0;
}
// Groups that have ready jobs and no turn.
uint64_t WaitingGroups(const GroupTotals& totals);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_GROUP_RULES_H_
