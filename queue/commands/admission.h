// Decides whether an enqueue may add its jobs, from kLevelOfGuards on.
//
// A *guard* refuses a job that would not do what its sender meant, unless the command accepts the
// cause (Rejections). The job's item is then a GuardedItem, and the other jobs go on.
//
//   kDelayBeyondTtl           a new job would expire before it is due
//   kFifoJobWithoutGroup      a new job has no group, and its queue RequiresGroups
//   kDuplicateOfCancelledJob  the job is a duplicate, but its key's job was removed after its start
//                             (KeyNote). A job with DedupScope::kWindow is exempt
//
// No guard applies to a follow-up, an arrival, a tick or a job of a series. Unless it is a child,
// it begins buried and without its key instead: for kDelayBeyondTtl unless it is a retry or a job
// of a series with a ttl of 1 ms, and else for kDuplicateOfCancelledJob unless it is a tick. For
// the latter, a release also buries a pending job.
//
// A *whole* enqueue adds all its jobs or none. If one would be refused, the outcome has no items,
// no queue or batch is created, and no request id remembers it. Its code is the first that applies:
//
//   1. that of the first job which is invalid, guarded or in another batch. For a guard, the number
//      is OfCause. A job with a JobPast is invalid
//   2. kNeverFits, if a job has no room, and the new jobs alone exceed max_jobs, max_bytes or their
//      group's limit. A job that replaces an earlier one of the command takes its place
//   3. that of the first job without room. For kGroupFull, the number is OfFullGroup
//
// Duplicates need no room, including those of an earlier job of the command.

#ifndef HOLDFAST_QUEUE_COMMANDS_ADMISSION_H_
#define HOLDFAST_QUEUE_COMMANDS_ADMISSION_H_

#include <optional>

#include "queue/commands/key_owners.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"

namespace holdfast {

inline bool ExpiresBeforeDue(const JobSpec& spec, const QueueRecord& queue) {
  if (spec.delay == LogDuration() || spec.buried) return false;
  const bool has_max_delay = !spec.dedup_key.empty() && spec.on_repeat == OnRepeat::kReplace;
  const FirstWait wait = has_max_delay ? FirstWaitOf(spec) : FirstWait{spec.delay, spec.ttl};
  return wait.OutlastsTtl(queue.options.ttl);
}

inline constexpr FailureText kWhyExpiresBeforeDue = {
    .type = "DelayBeyondTtl",
    .message = "the job would have expired before it was due, because its ttl includes its delay"};

inline bool RepeatsCancelledJob(const JobSpec& spec, const KeyOwner& owner) {
  return owner.note.was_cancelled != 0 && !owner.is_replaced &&
         spec.dedup_scope != DedupScope::kWindow;
}
inline constexpr FailureText kWhyRepeatsCancelledJob = {
    .type = "DuplicateOfCancelledJob",
    .message =
        "a job with this dedup key was removed after its start; kick this job if that work was not "
        "done"};

// The guard that refuses a job which would be added, if any.
inline std::optional<WarningCause> GuardOfNewJob(const QueueRecord& queue, const JobSpec& spec,
                                                 Rejections guards) {
  if (ExpiresBeforeDue(spec, queue) && guards.Guards(WarningCause::kDelayBeyondTtl)) {
    return WarningCause::kDelayBeyondTtl;
  }
  if (spec.group.empty() && RequiresGroups(queue.name, queue.options) &&
      guards.Guards(WarningCause::kFifoJobWithoutGroup)) {
    return WarningCause::kFifoJobWithoutGroup;
  }
  return std::nullopt;
}

// True if the batch `own` cannot adopt the job. `own` is nullptr if it does not exist yet.
bool IsInOtherRunningBatch(const Job& job, const BatchNode* own, const Tables& tables);

struct AdmissionTerms {
  Rejections guards = {};
  Joins joins = Joins::kNoBatch;
  const BatchNode* batch = nullptr;  // that the job joins, if it exists
};
// The item of a valid job that a guard or another batch refuses. A new job also needs room.
inline std::optional<ItemOutcome> RefuseJob(const QueueRecord& queue, const JobSpec& spec,
                                            const KeyOwner& owner, const AdmissionTerms& terms,
                                            const Tables& tables) {
  if (!owner.makes_duplicate()) {
    if (const auto cause = GuardOfNewJob(queue, spec, terms.guards)) return GuardedItem(*cause);
  } else if (RepeatsCancelledJob(spec, owner) &&
             terms.guards.Guards(WarningCause::kDuplicateOfCancelledJob)) {
    return GuardedItem(WarningCause::kDuplicateOfCancelledJob, owner.id);
  } else if (terms.joins == Joins::kBatch && owner.node != nullptr &&
             IsInOtherRunningBatch(owner.node->job, terms.batch, tables)) {
    return ItemOutcome{.code = OutcomeCode::kInOtherBatch, .job = {}, .due = {}};
  }
  return std::nullopt;
}

struct WholeVerdict {
  std::optional<Outcome> refusal = {};  // nullopt: the enqueue may run, or is not whole
  // The owner of the first job's key, if the trial has looked it up. It is valid until a job
  // changes. For a restored job, it is the owner of the restore key.
  std::optional<KeyOwner> first_owner = {};
};
// This only brings the jobs of the command's keys up to date. `batch`: the open one that it names,
// if that exists.
WholeVerdict JudgeWhole(const EnqueueCommand& command, const BatchNode* batch,
                        MachineParts* machine);

// Whether WarningCause::kJobRefused applies. Only for levels below kLevelOfGuards.
bool LacksRoomForAll(const EnqueueCommand& command, const QueueState& queue,
                     const MachineParts& machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_ADMISSION_H_
