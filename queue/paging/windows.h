// Which jobs are in memory (hot) and which only in storage (cold).
//
// Each ordered set keeps its first members in memory, up to its window's end. This class loads cold
// rows, asks for more ahead of need, and evicts jobs that are durable and outside all windows of
// their sets. None of this shows in an outcome.
//
// Bounds: Limits, plus the jobs that are not durable yet, and the rows of the borrower
// (MemoryLoan). Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_PAGING_WINDOWS_H_
#define HOLDFAST_QUEUE_PAGING_WINDOWS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/paging/cold_rows.h"
#include "queue/paging/group_windows.h"
#include "queue/paging/hot_queues.h"
#include "queue/paging/stretch.h"
#include "queue/tables/dedup_keys.h"
#include "queue/tables/job_table.h"
#include "queue/tables/paged_set.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/tables.h"

namespace holdfast {

class Windows {
 public:
  // As in Machine::Options.
  struct Limits {
    size_t window_jobs_max = 0;
    size_t window_jobs_low = 0;
    size_t hot_jobs_max = 0;
  };

  // REQUIRES: window_jobs_max > 0.
  Windows(const Limits& limits, Tables* tables, DedupKeys* dedups);

  const Limits& limits() const { return limits_; }
  std::optional<QueueId> borrower() const { return hot_queues_.borrower(); }
  void set_borrower(std::optional<QueueId> queue) { hot_queues_.set_borrower(queue); }

  // --- Jobs that commands create, change and end.
  JobNode* Create(QueueState* queue, const Job& job);
  // The job's latest change is not durable, so it stays in memory.
  void KeepUntilFlushed(JobNode* node) { SetUnflushed(node, true); }
  // A new group of the queue is in memory, or a job from another queue.
  void Keep(QueueState* queue) { hot_queues_.AddJob(queue); }
  // So many hot jobs or groups of the queue are no longer live.
  void Release(QueueState* queue, size_t jobs) { hot_queues_.RemoveJobs(queue, jobs); }
  // Removes an ended job from memory, and remembers that it does not exist.
  void Remove(JobNode* node);
  // True if a job of this id is known not to exist, in memory or on disk. False: unknown.
  bool IsAbsent(JobId id) const { return absent_jobs_.contains(id); }
  // The shell has all changes, so it knows which jobs were deleted until now.
  void ForgetAbsent();

  // --- From cold to hot.
  // Adds the scan that brings the first `wanted` members of a set into its window, unless they are.
  void NeedFirst(const SetRef& ref, const PagedSet& set, uint64_t wanted, Needs* needs) const;
  // How many of `wanted` rows may be fetched ahead of need.
  size_t ReadAhead(size_t wanted) const { return std::min(wanted, WindowMax()); }
  void Load(Loaded loaded);
  // What a scan from beyond a window's end has loaded.
  const Stretch& stretch() const { return stretch_; }
  // Wishes for a refill of the set if its window runs short.
  void RefillIfShort(const QueueState& queue, SetKind kind, PagedSet* set) {
    if (IsShort(*set)) WantRefill(queue.ref(kind), set);
  }
  void RefillIfShort(const SetRef& ref, PagedSet* set) {
    if (IsShort(*set)) WantRefill(ref, set);
  }
  void WantRefill(const SetRef& ref, PagedSet* set);
  // Starts the refills that are still wanted, at most `max`. Each ends with Load or CancelRefills.
  std::vector<Needs::Scan> StartRefills(size_t max);
  void CancelRefills();

  // --- From hot to cold.
  // These rows' latest changes are durable.
  void Flushed(const std::vector<JobId>& jobs, const std::vector<DedupRef>& dedups,
               const std::vector<GroupId>& groups, FlushedPart part);
  // Evicts what was loaded by id, once there is much of it.
  void EvictOutsideIfMany();

  // CHECKs the counts of hot and unflushed jobs; O(hot).
  void CheckInvariants() const;

 private:
  size_t WindowMax() const;  // how many members a window may have, for now
  size_t RefillLow() const;  // a window with fewer members is refilled
  bool IsShort(const PagedSet& set) const {
    return !set.complete() && set.refill() == PagedSet::Refill::kNone && !set.Has(RefillLow());
  }
  // Flushed jobs and groups in memory, without the borrower's.
  size_t DurableRows() const;
  void SetUnflushed(JobNode* node, bool unflushed);

  void LoadJob(const Job& job);
  void LoadScan(const Loaded::Scan& scan);
  SetKey ScanStart(const SetRef& ref, const PagedSet& set) const;

  bool TryEvict(JobNode* node);
  void EvictJobsOutside();
  void EvictBeyondWindow(const PagedSet& set);
  static void ShrinkWindowsOf(QueueState* queue, size_t members_max);
  void ShrinkQueue(QueueState* queue, size_t members_max);
  void ShrinkDedups(QueueState* queue, size_t members_max);
  void Sweep(size_t steps);

  const Limits limits_;
  Tables* const tables_;
  DedupKeys* const dedups_;
  HotQueues hot_queues_;
  GroupWindows groups_;
  Stretch stretch_;
  size_t unflushed_jobs_ = 0;
  // Found absent, or deleted. Holds at least all jobs deleted since the last drain.
  absl::flat_hash_set<JobId> absent_jobs_;
  // Loaded by id, so perhaps outside the windows; evicted when they are no longer used.
  std::vector<JobId> jobs_outside_window_;
  std::vector<DedupRef> dedups_outside_window_;
  // Queues that kept rows of the flush that is being reported, so may be over their share.
  std::vector<QueueId> kept_flushed_;
  size_t sweeps_owed_ = 0;  // for the earlier parts of that flush
  std::vector<SetRef> refills_wanted_;
  std::vector<Needs::Scan> refills_under_way_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_WINDOWS_H_
