// What a machine can tell about groups from memory alone. The caller reads what is cold.
//
// Thread-safety: as the machine. Ownership: the machine outlives it, and pointers that it returns
// end with the machine's next change.

#ifndef HOLDFAST_QUEUE_GROUP_QUERIES_H_
#define HOLDFAST_QUEUE_GROUP_QUERIES_H_

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"

namespace holdfast {

class GroupQueries {
 public:
  explicit GroupQueries(const Machine& machine) : parts_(machine.parts_.get()) {}

  // nullptr if it is not in memory.
  const GroupRecord* FindHot(GroupId id) const;
  // True if all groups of the queue are in memory.
  bool AreAllHot(QueueId queue) const;
  // The hot groups whose names are not before `from`, in byte order, at most `limit`.
  std::vector<GroupRecord> HotGroups(QueueId queue, std::string_view from, size_t limit) const;

  struct NextJobs {
    std::vector<Job> jobs;
    bool may_be_others = false;  // rows are missing, or a reserve has other work to do first
    Needs missing = {};
  };
  // The jobs that a reserve of `max` would get, in order, if the queue's own limits allowed them.
  // REQUIRES: the queue has groups.
  NextJobs NextInTurn(QueueId queue, uint64_t max, LogTime now) const;

 private:
  const MachineParts* parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_GROUP_QUERIES_H_
