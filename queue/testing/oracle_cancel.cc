// The oracle's cancels, which may wait for the end of a lease.

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

bool Oracle::CancelWaits(const QueueOptions& options, const Job* job) const {
  if (options.cancel_mode == CancelMode::kWait) return true;
  if (options.cancel_mode == CancelMode::kNow || level_ < FeatureLevel(10)) return false;
  const bool limits_groups = options.group_max_reserved != 0 || options.group_runs;
  return options.max_reserved != 0 || (limits_groups && (job == nullptr || HasGroup(*job)));
}

bool Oracle::Cancel(Job* job) {
  const bool is_held = job->state == JobState::kReserved;
  // No handler has a pushed job that only awaits its acknowledgement.
  const bool is_running = is_held && !awaited_.contains(job->id);
  const bool cleanup_waits = level_ >= FeatureLevel(9) && job->flow.has_on_abort != 0;
  const QueueOptions& options = QueueOf(*job)->options;
  if (!is_running || (!CancelWaits(options, job) && !cleanup_waits)) {
    if (is_held) EndLease(*job, Machine::EndedLease::Why::kDeleted);
    Finish(job->id, Ending::kCancelled);
    return true;
  }
  if (job->is_cancelled) return false;
  if (options.cancel_mode == CancelMode::kAuto && !cleanup_waits) Use("cancel waits by default");
  job->is_cancelled = true;
  GiveUpKey(job);
  if (job->kin.depth == 0 && !IsNamedByKey(*job) && !KeepsKeyForCleanup(*job)) FreeKey(job);
  EndLease(*job, Machine::EndedLease::Why::kCancelling);
  if (!IsInBatch(*job)) return false;
  const bool is_awaited = IsAwaitedByBatch(*job) && FindBatch(job->part_of.batch()) != nullptr;
  job->tie = is_awaited ? BatchTie::kStopping : BatchTie::kNamed;
  if (is_awaited) Use("batch waits for cancelled job");
  return false;
}

bool Oracle::EndIfCancelled(const Job& job) {
  if (!job.is_cancelled) return false;
  EndLease(job, Machine::EndedLease::Why::kSettled);
  Finish(job.id, Ending::kCancelled);
  return true;
}

Job* Oracle::Settling(LeaseRule rule, const LeaseRef& lease, OutcomeCode* why) {
  Job* const job = LeasedUnder(rule, lease, why);
  if (job == nullptr || !EndIfCancelled(*job)) return job;
  Use("cancelled job is settled");
  *why = OutcomeCode::kJobNotFound;
  return nullptr;
}

}  // namespace holdfast
