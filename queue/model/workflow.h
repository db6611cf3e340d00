// Workflows: a job can add *children* to any queues, and be *suspended* until all have ended.
//
//   parent's shard                                          child's shard
//   Complete(kSuspend) ── the child ──────────────────────▶ it runs as any job does
//   a step is appended ◀── the ended child, as its result ── it ends in any way
//   the parent ends early ── a cancel, behind the child ──▶ it is cancelled
//
// All three travel through the outbox (outbox.h), exactly once, and no cap of a queue stops them.
//
// *Steps* are numbered rows beside a job. The machine appends and counts them, but never reads one.
// They last as long as the job or its record.
//
// With a SuspensionWait, a job wakes after some arriving rows or at a time, and its children stay
// open meanwhile. Older workers cannot replay that, so the job gets FlowMarks::needs_waits. If
// their reserve reaches it, it is *set aside*: delayed without an end. A reserve with knows_waits
// takes such jobs before any other.
//
// A child holds the unique key ChildKey until it leaves its queue, even while it is buried. So its
// parent needs no ids to cancel it or to send it again. Where another job would be buried, a child
// ends as Ending::kFailed, unless StaysBuried. A child whose ttl ends is never buried.
//
// A parent that ends while children may exist waits in a lane as Travel::kEnding. The leader reads
// its steps, and proposes a CancelChildrenCommand.
// With FlowMarks::awaits_descendants, it then waits in another lane for the ends of its children,
// and returns to the first. The last command for a job that is not done adds its *cleanup*, the job
// in its last kOnAbort step. A root with a cleanup ends as Ending::kFailed, as a child does.
// All descendants of a job with a cleanup begin with that mark, and so wait even if they are done.
// A child, and a root with a cleanup, take their unique key along into both lanes.
//
// A child that is not done takes its steps along, inside its kEnd. After a kick of the parent, the
// leader gives these *kept steps* to the next child of that name.
//
// A suspension whose first step is a kRestart replaces all of the job's steps.
//
// A message that was sent with or_enqueue keeps that job in its row. If such messages are unread
// when their job is done, the same command adds a *successor* and moves them there.
//
// Jobs with a parent or steps keep their ids: they are not moved or replaced, and become no dead
// letters.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_WORKFLOW_H_
#define HOLDFAST_QUEUE_MODEL_WORKFLOW_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"

namespace holdfast {

inline constexpr size_t kChildrenMax = 1000;  // of one suspension
inline constexpr size_t kStepsPerCommandMax = 10'000;
inline constexpr size_t kStepNameBytesMax = 200;
inline constexpr uint32_t kDepthMax = 15;
// A worker cannot add steps beyond these. The rows include one for the end of each open child.
inline constexpr uint32_t kStepRowsMax = 20'000;
inline constexpr uint32_t kStepBytesMax = 64 << 20;
// Only stray children can bring so many results. Further ones are not stored.
inline constexpr uint32_t kArrivedStepRowsMax = UINT16_MAX;
inline constexpr uint32_t kArrivedStepBytesMax = 1U << 31;
inline constexpr uint32_t kUnreadMessagesMax = 1000;
// Messages leave room for the handler's steps, because a job at its limits is buried.
inline constexpr uint32_t kStepRowsWithMessageMax = kStepRowsMax / 4 * 3;
inline constexpr uint32_t kStepBytesWithMessageMax = kStepBytesMax / 4 * 3;
// A message keeps its or_enqueue job if that is small, or while both of the other bounds hold.
inline constexpr size_t kSmallOrEnqueueBytesMax = 1 << 10;
inline constexpr size_t kOrEnqueueBytesMax = 4 << 20;
inline constexpr uint32_t kStepBytesWithOrEnqueueMax = kStepBytesMax / 4;
// Kept steps may fill a parent's steps up to this size.
inline constexpr uint32_t kStepBytesWithKeptMax = kStepBytesMax / 2;
// A root that fails with a cleanup keeps a record for at least this long.
inline constexpr uint32_t kAbortedRootKeepSeconds = 7 * 86'400;
// The priority of a cancel whose parent awaits its descendants. The child then does so too.
inline constexpr uint32_t kAwaitedCancelPriority = 1;
// After this time, a kick ends a wait for descendants. An earlier kick was meant for the live job.
inline constexpr LogDuration kStoppingKickableAfter = LogDuration::Seconds(60);

inline constexpr LogDuration kTimerLongest = LogDuration::Seconds(int64_t{3650} * 86'400);
// A suspended job without a wake time is delayed for this long, which is twice the longest delay.
// So these jobs follow the other delayed ones, in the order of their suspensions. Only the jobs
// that are set aside come later.
inline constexpr LogDuration kSuspensionSpan = LogDuration::Seconds(int64_t{7300} * 86'400);

// The numbers are stored. The kinds after kReset need kLevelOfWaits.
enum class StepKind : uint8_t {
  kValue = 1,
  kCall = 2,
  kEnd = 3,
  kSleep = 4,
  kReset = 5,
  kError = 6,
  kTimer = 7,
  kFired = 8,
  kChoice = 9,
  kCancel = 10,
  kAttempt = 11,
  kNote = 12,
  kMessage = 13,
  kRestart = 14,
  kOnAbort = 15,
};
inline constexpr StepKind kLastStepKind = StepKind::kOnAbort;

// An encoded step begins with its kind.
inline StepKind KindOfStep(std::string_view step) {
  return static_cast<StepKind>(step.empty() ? 0 : step.front());
}
// True if a worker that skipped such a row would replay the job wrongly.
inline bool NeedsWaits(StepKind kind) {
  return kind > StepKind::kReset && kind <= kLastStepKind && kind != StepKind::kNote &&
         kind != StepKind::kMessage;
}

// In an encoded kMessage, one of these may follow the message id. The rest is then its or_enqueue,
// or empty if that would take too much of the room for messages.
enum class OrEnqueueMark : uint8_t {
  kUnused = 1,
  kHasStartedJob = 2,  // and no handler has received a message since
};

struct StepRow {
  LogTime time = {};
  std::string step = {};  // encoded (server/engine/codec/step_codec.h)

  bool operator==(const StepRow&) const = default;
};
// What a row adds to the bytes of its job.
inline uint32_t CountedBytesOfStep(std::string_view step) {
  constexpr size_t kFixedBytes = 24;
  return static_cast<uint32_t>(kFixedBytes + step.size());
}

// 0: none. The outbox entry of a child that has not arrived has only the depth.
inline JobId ParentOf(const Job& job) {
  return job.kin.depth == 0 ? JobId() : job.part_of.parent();
}
inline bool IsChild(const Job& job) { return ParentOf(job) != JobId(); }
inline bool MayHaveChildren(const Job& job) {
  return job.kin.open_children != 0 || job.kin.has_strays != 0;
}
// True if the job, once it has ended, waits as Travel::kEnding.
inline bool EndsThroughLeader(const Job& job) {
  return MayHaveChildren(job) || job.flow.has_on_abort != 0 || job.flow.awaits_descendants != 0;
}
// True if it has a parent or steps, or has waited for an event.
inline bool IsInWorkflow(const Job& job) { return !job.kin.empty() || !job.flow.empty(); }
// True of a failed job that an enqueue may replace. A workflow's job must keep its id.
inline bool IsEditable(const Job& job) {
  if (job.state == JobState::kReserved || IsInWorkflow(job)) return false;
  return job.state == JobState::kBuried || job.is_letter || job.failures > 0 || job.losses > 0;
}
// True of a root that keeps its unique key until its cleanup is added.
inline bool KeepsKeyForCleanup(const Job& job) {
  return job.key_scope == DedupScope::kDone && job.flow.has_on_abort != 0 && !IsChild(job);
}
// True if such a root will not run again. A new job then takes its key, with a warning, because a
// duplicate would be lost.
inline bool AwaitsCleanupWithKey(const Job& job) {
  return KeepsKeyForCleanup(job) && (job.is_cancelled || job.state == JobState::kBuried);
}
// True of a buried root that still holds a unique key. A new job takes that key.
inline bool IsBuriedWithKey(const Job& job) {
  return job.state == JobState::kBuried && job.key_scope == DedupScope::kDone && !IsChild(job);
}
// True if its steps leave room for a further message of this size.
inline bool HasRoomForMessage(const Job& job, uint32_t counted_bytes) {
  return uint32_t{job.kin.steps} + job.kin.open_children < kStepRowsWithMessageMax &&
         uint64_t{job.kin.step_bytes} + counted_bytes <= kStepBytesWithMessageMax;
}
// False for a parent that was kicked and then waits for a retry.
inline bool IsSuspended(const Job& job) {
  if (job.state != JobState::kDelayed) return false;
  // A suspension without a SuspensionWait has no mark.
  return job.flow.is_suspended != 0 ||
         (job.kin.open_children != 0 && job.due >= job.created + kSuspensionSpan &&
          !IsSetAside(job));
}
// True if it is suspended, and wakes at `due` at the latest.
inline bool HasWakeTime(const Job& job) {
  return job.flow.is_suspended != 0 && job.delay != LogDuration();
}
// REQUIRES: IsSuspended(job).
inline LogTime SuspendedSince(const Job& job) {
  return job.due + (LogDuration() - (HasWakeTime(job) ? job.delay : kSuspensionSpan));
}
// The rows that must still arrive. 0: it is not suspended, or wakes at its last child's end.
// A suspended job has no lease, so it keeps this number in `current_lease`.
inline uint32_t RowsUntilWake(const Job& job) {
  return job.flow.is_suspended != 0 ? static_cast<uint32_t>(job.current_lease.micros()) : 0;
}
inline void SetRowsUntilWake(uint32_t rows, Job* job) {
  job->current_lease = LogDuration::Micros(rows);
}
// True after a suspension with a delay. A job that waits for a retry has attempts.
inline bool IsSleeping(const Job& job) {
  return WaitsForRetry(job) && job.kin.steps != 0 && job.attempts == 0 && !IsSuspended(job) &&
         !IsSetAside(job);
}
// REQUIRES: it is a child, or has a cleanup.
inline bool StaysBuried(const Job& job, const QueueOptions& options) {
  return job.kin.stays_buried != 0 ||
         (HasGroup(job) && options.group_failure == GroupFailure::kStop);
}

// True if the queue's options make the cancels of some reserved jobs wait, from kLevelOfKeptOrder
// on.
bool CancelsMayAwaitLeases(const QueueOptions& options);
// True if a cancel of this reserved job waits for the end of its lease.
bool CancelAwaitsLease(const Job& job, const QueueOptions& options, FeatureLevel level);

// The marks that a job has once it has ended. `mode`: that of its queue.
FlowMarks MarksAtEnd(const Job& job, Ending ending, CancelMode mode);

// The byte 0xff, which no user's key has because it is not UTF-8, the parent's id and the name.
std::string ChildKey(JobId parent, std::string_view step);
// 0 unless this is such a key.
JobId ParentInKey(std::string_view key);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_WORKFLOW_H_
