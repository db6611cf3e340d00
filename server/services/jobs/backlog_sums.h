// Adds up the jobs of the groups that share a name, such as one tenant's groups in all queues.
//
// Each queue contributes only its largest groups. The smallest of them bounds every group that the
// queue has left out, and so shows whether the ranking is certain. Call AddQueue for each queue,
// then KeepLargest, then FillGap for each of its results, and then Finish.
//
// Bounds: memory in proportion to the groups added. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_BACKLOG_SUMS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_BACKLOG_SUMS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/engine/engine.h"

namespace holdfast {

struct GroupOfQueue {
  std::string queue;  // empty: a sum over several queues, which has no wait and no overrides
  JobGroupView view;
};

class BacklogSums {
 public:
  // A queue may have this group, but has not listed it.
  struct Gap {
    std::string queue;
    std::string group;
  };
  struct Ranking {
    std::vector<GroupOfQueue> groups;  // in no order
    bool is_certain = true;            // no sum is too low, and no larger one is missing
  };

  // `unlisted_jobs_max`: no other group of the queue has more jobs.
  void AddQueue(const std::string& queue, const std::vector<JobGroupView>& groups,
                uint64_t unlisted_jobs_max);
  // Drops all but `limit` sums. Returns at most 2,000 of their gaps, the largest sum's first.
  std::vector<Gap> KeepLargest(size_t limit);
  void FillGap(const std::string& queue, const JobGroupView& group);
  Ranking Finish() const;

 private:
  struct Sum {
    GroupOfQueue group;
    std::vector<size_t> listed_by;  // indexes into `cut_queues_`, ascending
    uint64_t ruled_out_jobs = 0;    // their part of `unlisted_jobs_max_`
  };

  Sum& Add(const std::string& queue, const JobGroupView& group);

  std::map<std::string, Sum> sums_;
  std::vector<std::string> cut_queues_;  // those with unlisted groups
  uint64_t unlisted_jobs_max_ = 0;       // the sum over them
  uint64_t dropped_jobs_max_ = 0;        // no name outside of `sums_` has more
  bool has_open_gaps_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_BACKLOG_SUMS_H_
