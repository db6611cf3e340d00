// A job's life: how it moves between its states, and everything that follows from a move.
//
//     from                     event                           to
//     ready, delayed, buried   reserve                         reserved
//     ready, delayed           late touch                      reserved
//     reserved                 release, closed holder          ready, delayed
//     reserved                 lost client                     ready, delayed, buried (lost_jobs.h)
//     reserved                 failed release, expired lease   ready, delayed, buried (Retry)
//     reserved                 bury                            buried
//     reserved                 suspension (workflow.h)         delayed, ready
//     delayed                  its delay or its wait ends      ready
//     delayed                  its release (pending.h)         ready, delayed, finished
//     ready                    it is set aside (workflow.h)    delayed
//     delayed, buried          kick                            ready
//     ready, delayed           its ttl has ended               buried, or finished
//     ready                    its turn as a deferred letter   buried (IsDeferredLetter)
//     reserved and cancelled   any end of its lease            finished
//     any                      delete, cancel, replacement     finished (history.h)
//
// A move keeps the ordered sets, counts, hashes, deadlines and change lists in step. A job's record
// is changed only between Unlink(), which takes the job out of its sets, and Link(), which puts it
// into those of its new state.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_COMMANDS_LIFECYCLE_H_
#define HOLDFAST_QUEUE_COMMANDS_LIFECYCLE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "queue/commands/job_groups.h"
#include "queue/commands/lanes.h"
#include "queue/model/command.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/job_views.h"
#include "queue/model/lost_jobs.h"
#include "queue/paging/windows.h"
#include "queue/tables/dedup_keys.h"
#include "queue/tables/globals.h"
#include "queue/tables/job_changes.h"
#include "queue/tables/job_table.h"
#include "queue/tables/notices.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/tables.h"

namespace holdfast {

// How a job leaves its queue, and what its record is to say.
struct JobExit {
  Ending ending = Ending::kNone;
  uint32_t keep_seconds = 0;  // raises the job's own
  ResultView result = {};
  std::string_view worker = {};
  std::string_view target = {};
  JobId successor = {};
  std::string_view statuses = {};
};

// What the job's record is to say; nullopt if nothing. REQUIRES: the job is still in its queue.
std::optional<JobNote> NoteOfExit(const Job& job, const JobExit& exit, const Tables& tables);

// The job is about to leave the buried ones, and stays in its queue. REQUIRES: it is unlinked.
void RetieUnburied(Job* job, Tables* tables, LogTime now);

// True if the job has no attempts left, but stays ready so that its last worker can still delete
// it. As in SQS, the reserve that would hand it out buries it. So does the end of its ttl.
inline bool IsDeferredLetter(const Job& job, const QueueState& queue, const Globals& globals) {
  const QueueOptions& options = queue.record.options;
  return job.defers_letter && !options.dead_letter_queue.empty() &&
         IsExhausted(globals.RetryPolicyOf(options), job);
}

// Adds to the bytes that the queue counts for the job. `bytes` may be negative.
inline void AddBytes(QueueState* queue, const Job& job, int64_t bytes) {
  queue->record.bytes += static_cast<uint64_t>(bytes);
  if (job.is_oversized)
    queue->record.flow.Mutable().oversized_bytes += static_cast<uint64_t>(bytes);
}

class Lifecycle {
 public:
  Lifecycle(Globals* globals, Tables* tables, DedupKeys* dedups, Windows* windows,
            JobGroups* groups, Lanes* lanes, Notices* notices)
      : globals_(globals),
        tables_(tables),
        dedups_(dedups),
        windows_(windows),
        groups_(groups),
        lanes_(lanes),
        notices_(notices) {}

  // A new job, in no set yet.
  JobNode* Create(QueueState* queue, const Job& job);
  void Unlink(QueueState* queue, JobNode* node);
  void Link(QueueState* queue, JobNode* node);
  // Adds a failure record, if the shard's level has them. REQUIRES: the job is unlinked and still
  // has its holder; text.fits().
  void RecordFailure(QueueState* queue, Job* job, FailureCause cause, const FailureText& text = {});
  // Gives a new, unlinked job what it keeps from its last queue.
  void TakeOver(QueueState* queue, Job* job, const Arrival& arrival);
  // Replaces the job's note. REQUIRES: the job is unlinked.
  void SetNote(QueueState* queue, Job* job, std::optional<JobNote> note);
  // The job gives up its key, if it holds one. `end`: how it leaves its queue, if it does.
  // REQUIRES: the job is unlinked, and still in its batch.
  void FreeKey(QueueState* queue, Job* job, MemberEnd end = MemberEnd::kDone) {
    if (!HoldsKey(*job)) return;
    KeyNote note;
    if (end != MemberEnd::kDone && globals_->level() >= kLevelOfStrictBatches) {
      note.SetUnfinished(BatchOf(*job));
    }
    dedups_->Release(queue, job->id, globals_->now(), note);
    job->key_scope = DedupScope::kWindow;
  }

  // A delivered hand-out has ended. REQUIRES: the job is unlinked and still reserved.
  void FreeKeyInReserve(QueueState* queue, Job* job) {
    if (HoldsKeyInReserve(*job)) FreeKey(queue, job);
  }

  // Takes back the attempt and the rate tokens of a hand-out that reached nobody.
  // REQUIRES: the job is unlinked and still reserved.
  void RefundHandOut(QueueState* queue, Job* job);

  // --- These take an unlinked job, give it its new state and link it.
  void MakeReady(QueueState* queue, JobNode* node);
  // The same after a refunded hand-out, whose token does not become the latest (IsLatestToken).
  void MakeReadyUndelivered(QueueState* queue, JobNode* node);
  // Delayed until `due`; ready if that is not later than now.
  void MakeReadyAt(QueueState* queue, JobNode* node, LogTime due);
  void Bury(QueueState* queue, JobNode* node, BuriedReason reason);
  // After a failure, which is counted already: ready, delayed or buried by the queue's retry
  // policy.
  void Retry(QueueState* queue, JobNode* node);

  // --- These take a linked job.
  // `change` may treat it as unlinked, but must leave its holder's row as it is, and its places
  // other than that in a batch.
  void ChangeInPlace(QueueState* queue, JobNode* node, const std::function<void()>& change);
  // It is deleted by id or with its batch. False if it only gets Job::is_cancelled.
  bool Cancel(QueueState* queue, JobNode* node, uint32_t keep_seconds);
  // The lease of a job with Job::is_cancelled has ended.
  void EndCancelled(QueueState* queue, JobNode* node);
  // Ends a lease that is due, or whose holder is closed.
  void EndLease(QueueState* queue, JobNode* node);
  // Its ttl has ended: finished or buried, as the queue's options say. A record is deleted.
  // A deferred letter is buried as exhausted, also before its ttl has ended.
  void ExpireJob(QueueState* queue, JobNode* node);
  // It enters the queue's history, or is deleted if it keeps no record. A child, and a parent whose
  // children may exist, become outbox entries first.
  void Finish(QueueState* queue, JobNode* node, const JobExit& exit);
  // As Transfer. If it keeps a record, it gets its ending and its note.
  void Leave(QueueState* queue, JobNode* node, QueueState* to, const JobExit& exit);
  // An outbox entry has arrived. It enters the history of `source`, if it has an ending and that is
  // not nullptr, and is deleted otherwise.
  void FinishOutboxEntry(QueueState* lane, JobNode* node, QueueState* source);
  // It counts as deleted in its queue, and loses its group, batch and key. It is then an unlinked
  // job of `to`. An ended parent may keep its key (workflow.h).
  void Transfer(QueueState* queue, JobNode* node, QueueState* to,
                MemberEnd end = MemberEnd::kCancelled);
  // Applies everything that time and closed holders have done to the job, however far collecting
  // has come. Returns nullptr if `node` is, or if the job has ended.
  JobNode* BringUpToDate(JobNode* node);

  // --- Purges.
  // Ends all jobs of a state at once; they wait in PurgedSets.
  void EndAll(QueueState* queue, JobState state);
  // Collects a job that a purge has ended.
  void DeletePurged(JobNode* node);

  // If the queue has no jobs, its linger time begins.
  void NoteIdle(QueueState* queue);
  // If the queue's history is over a limit, an expire command is to trim it soon.
  void PlanTrim(QueueState* queue);

  JobChanges& changes() { return changes_; }
  const JobChanges& changes() const { return changes_; }

 private:
  // Its lease has expired, which counts as a failure, except after PushStep::kAwait.
  void ExpireLease(QueueState* queue, JobNode* node);
  // Its holder is closed, or its abandoned lease has expired: it is ready again, unless its client
  // was lost once too often.
  void ReturnFromClosedHolder(QueueState* queue, JobNode* node);
  // A report has left it out. It returns as undelivered, unless it never arrives (lost_jobs.h).
  void ReturnUnreported(QueueState* queue, JobNode* node);
  // The lease of an unlinked job ends without its worker. The job gets its state next.
  void Lapse(Job* job) const;
  // A job that has not finished its work is about to be removed (naming_keys.h). REQUIRES: the job
  // is unlinked, or purged.
  void GiveUpNamingKey(QueueState* queue, Job* job);
  // An unlinked job ends without a record. For outbox entries and finished jobs too.
  void Delete(QueueState* queue, JobNode* node, MemberEnd end);
  // A job that is not reserved has no lease and no holder.
  static void SetUnreserved(JobState state, BuriedReason reason, LogTime due, Job* job) {
    if (job->state == JobState::kReserved) {
      job->undelivered = 0;
      job->has_lapsed = false;
    }
    job->state = state;
    job->buried_reason = reason;
    job->due = due;
    AsReserved(*job).SetHolder(Holder());
    job->current_lease = LogDuration();
    job->charged = LogTime();
    job->flow.is_suspended = 0;
  }
  // The queue no longer has the job, which stays in memory.
  void TakeOut(QueueState* queue, JobNode* node, MemberEnd end);
  // REQUIRES: the job is unlinked, or purged.
  void LeaveBatch(Job* job, MemberEnd end) {
    if (IsInBatch(*job)) tables_->batches.Leave(job, end, globals_->now());
  }
  // A job that no queue has becomes an unlinked job of `to`.
  void TakeIn(QueueState* to, JobNode* node);
  // For a job that ends with a parent, or with children that may exist. `source` as in LaneEnds.
  QueueState* LaneToRelatives(const Job& job, std::string_view source);
  // REQUIRES: the job is an unlinked one of that lane.
  void EnterLaneToRelatives(QueueState* lane, JobNode* node);
  // The history, if it has room for another record; else nullptr. It is made if need be.
  QueueState* HistoryWithRoom(QueueState* queue);
  // REQUIRES: the job is unlinked, has an ending, and belongs to the queue's history.
  void EnterHistory(QueueState* queue, JobNode* node, LogTime end);
  // An ended job, in no set any more, leaves memory.
  void Forget(JobNode* node);

  Globals* const globals_;
  Tables* const tables_;
  DedupKeys* const dedups_;
  Windows* const windows_;
  JobGroups* const groups_;
  Lanes* const lanes_;
  Notices* const notices_;
  JobChanges changes_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_LIFECYCLE_H_
