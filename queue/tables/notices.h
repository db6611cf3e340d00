// What commands have done that someone must hear of, beside their outcomes. It is no part of the
// state.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_NOTICES_H_
#define HOLDFAST_QUEUE_TABLES_NOTICES_H_

#include <cstdint>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/ended_lease.h"
#include "queue/model/job.h"
#include "queue/model/job_news.h"

namespace holdfast {

class Notices {
 public:
  // --- Leases that ended. REQUIRES: the job is still reserved.
  void NoteEnded(const Job& job, EndedLease::Why why) {
    ended_leases_.push_back({job.id, job.token, job.holder, why});
    if (why == EndedLease::Why::kExpired) ++timeouts_;
  }
  // For a lease that its holder or another client has settled.
  void NoteSettled(const Job& job) {
    if (job.holder.hears_all_ends()) NoteEnded(job, EndedLease::Why::kSettled);
  }
  // Another holder takes the lease. A report or an abandonment may have renamed the one that
  // listens.
  void NoteAdopted(const Job& job) {
    ended_leases_.push_back(
        {job.id, job.token, job.holder.Original(), EndedLease::Why::kHolderClosed});
  }
  void NoteSettledLate(JobId job, LeaseToken token, const Holder& holder) {
    ended_leases_.push_back({job, token, holder, EndedLease::Why::kSettledLate});
  }
  std::vector<EndedLease> TakeEndedLeases() { return std::exchange(ended_leases_, {}); }
  // Leases that have expired since this object was made.
  uint64_t timeouts() const { return timeouts_; }

  // --- Jobs that were buried, and that may become dead letters or end as failed children.
  void NoteLetter(JobId job) { letters_.push_back(job); }
  bool has_letters() const { return !letters_.empty(); }
  std::vector<JobId> TakeLetters() { return std::exchange(letters_, {}); }

  // --- News for waiting callers. It is gathered only while someone listens.
  void Listen(bool on) {
    listening_ = on;
    if (!on) news_ = std::vector<JobNews>();
  }
  void Tell(JobId job, JobNews::Kind kind, Ending ending = Ending::kNone, JobId successor = {}) {
    if (listening_) news_.push_back({job, kind, ending, successor});
  }
  std::vector<JobNews> TakeNews() { return std::exchange(news_, {}); }

 private:
  std::vector<EndedLease> ended_leases_;
  uint64_t timeouts_ = 0;
  std::vector<JobId> letters_;
  bool listening_ = false;
  std::vector<JobNews> news_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_NOTICES_H_
