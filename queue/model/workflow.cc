#include "queue/model/workflow.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/command_warning.h"

namespace holdfast {
namespace {

constexpr char kChildKeyMark = '\xff';

}  // namespace

bool CancelsMayAwaitLeases(const QueueOptions& options) {
  if (options.cancel_mode != CancelMode::kAuto) return options.cancel_mode == CancelMode::kWait;
  return options.max_reserved != 0 || options.group_max_reserved != 0 || IsOrdered(options);
}

bool CancelAwaitsLease(const Job& job, const QueueOptions& options, FeatureLevel level) {
  if (options.cancel_mode == CancelMode::kWait) return true;
  if (level >= kLevelOfKeptOrder && CancelsMayAwaitLeases(options) &&
      (options.max_reserved != 0 || HasGroup(job)) && !MutantIs(Mutant::kCancelFreesOrderedGroup)) {
    return true;
  }
  return job.flow.has_on_abort != 0 && level >= kLevelOfLateCleanups &&
         !MutantIs(Mutant::kCleanupOvertakesStep);
}

FlowMarks MarksAtEnd(const Job& job, Ending ending, CancelMode mode) {
  FlowMarks marks = job.flow;
  const bool is_done = ending == Ending::kDone;
  const bool awaits =
      marks.awaits_descendants != 0 ||
      (!is_done && (marks.has_on_abort != 0 || (IsChild(job) && mode == CancelMode::kWait)));
  marks.awaits_descendants = awaits && MayHaveChildren(job) ? 1 : 0;
  if (is_done) marks.has_on_abort = 0;
  if (MutantIs(Mutant::kOnAbortAfterSuccess)) marks.has_on_abort = job.flow.has_on_abort;
  if (MutantIs(Mutant::kOnAbortLost)) marks.has_on_abort = 0;
  if (MutantIs(Mutant::kEndOvertakesDescendants)) marks.awaits_descendants = 0;
  return marks;
}

std::string ChildKey(JobId parent, std::string_view step) {
  std::string key(1, kChildKeyMark);
  PutBigEndian64(&key, parent.value());
  return key.append(step);
}

JobId ParentInKey(std::string_view key) {
  if (!key.starts_with(kChildKeyMark)) return {};
  ByteReader in(key.substr(1));
  uint64_t parent = 0;
  return in.BigEndian64(&parent) && in.remaining() > 0 ? JobId(parent) : JobId();
}

}  // namespace holdfast
