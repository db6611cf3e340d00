// A range in the middle of one set of jobs whose members are all in memory.
//
// A window covers only the front of a set. A stretch lets a command walk through the rest, one
// piece at a time. It keeps no job in memory, and only the latest one is remembered.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_PAGING_STRETCH_H_
#define HOLDFAST_QUEUE_PAGING_STRETCH_H_

#include <algorithm>

#include "queue/model/job.h"
#include "queue/tables/tables.h"

namespace holdfast {

class Stretch {
 public:
  struct Range {
    SetRef set = {};
    SetKey from = {};
    SetKey end = {};
  };

  // All members in this range are in memory.
  void Loaded(const Range& range) {
    if (Reaches(range.set, range.from)) {
      range_.end = std::max(range_.end, range.end);
    } else {
      range_ = range;
    }
  }
  // The job, which has this place in its state's set, leaves memory.
  void Evicted(const Job& job, SetKey place) {
    if (job.queue == range_.set.queue && Reaches(StateSetOf(job), place)) range_.end = place;
  }

  // The members from `from` up to the result are in memory.
  SetKey EndFrom(const SetRef& set, SetKey from) const {
    return Reaches(set, from) ? range_.end : from;
  }

 private:
  bool Reaches(const SetRef& set, SetKey place) const {
    return set == range_.set && range_.from <= place && place <= range_.end;
  }

  Range range_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_STRETCH_H_
