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
// A child holds the unique key ChildKey until it leaves its queue, even while it is buried. So its
// parent needs no ids to cancel it or to send it again. Where another job would be buried, a child
// ends as Ending::kFailed, unless StaysBuried. A child whose ttl ends is never buried.
//
// A parent that ends while children may exist waits in a lane as Travel::kEnding. The leader reads
// its steps, and proposes a CancelChildrenCommand.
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

// A suspended job is delayed for this long, which is twice the longest delay. So these jobs come
// last among the delayed ones, in the order of their suspensions.
inline constexpr LogDuration kSuspensionSpan = LogDuration::Seconds(int64_t{7300} * 86'400);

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
// True if it has a parent or steps.
inline bool IsInWorkflow(const Job& job) { return !job.kin.empty(); }
// False for a parent that was kicked and then waits for a retry.
inline bool IsSuspended(const Job& job) {
  return job.kin.open_children != 0 && job.state == JobState::kDelayed &&
         job.due >= job.created + kSuspensionSpan;
}
// REQUIRES: IsSuspended(job).
inline LogTime SuspendedSince(const Job& job) {
  return job.due + (LogDuration() - kSuspensionSpan);
}
// REQUIRES: IsChild(job).
inline bool StaysBuried(const Job& job, const QueueOptions& options) {
  return job.kin.stays_buried != 0 ||
         (HasGroup(job) && options.group_failure == GroupFailure::kStop);
}

// The byte 0xff, which no user's key has because it is not UTF-8, the parent's id and the name.
std::string ChildKey(JobId parent, std::string_view step);
// 0 unless this is such a key.
JobId ParentInKey(std::string_view key);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_WORKFLOW_H_
