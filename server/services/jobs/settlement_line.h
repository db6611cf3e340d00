// Orders the settlements of one Work stream while a Complete is on a slower way than the others.
//
// A settlement is submitted after the earlier ones of its jobs. A Complete also follows the earlier
// Completes of its shard, or the follow-ups of a group's run could overtake each other. A
// settlement that has nothing to wait for needs no place here.
//
// Bounds: the stream's, on settlements without a result.
// Thread-safety: bound to the call's loop.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_LINE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_LINE_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/executor.h"
#include "base/types.h"

namespace holdfast {

class SettlementLine {
 public:
  struct Place {
    std::vector<JobId> jobs = {};
    std::optional<uint64_t> shard = {};
    Task submit = nullptr;
    size_t waits = 1;  // for Ready, and for each job or shard that has an earlier place
  };
  using PlacePtr = std::shared_ptr<Place>;

  bool HasJob(JobId job) const { return by_job_.contains(job); }
  bool HasShard(uint64_t shard) const { return by_shard_.contains(shard); }

  // `shard`: only for a Complete.
  PlacePtr Enter(std::vector<JobId> jobs, std::optional<uint64_t> shard);
  // Calls `submit` as soon as the place is first, which may be at once.
  static void Ready(const PlacePtr& place, Task submit);
  // These two let later places go on. REQUIRES: the place is first.
  void LeaveShard(const PlacePtr& place);
  void Leave(const PlacePtr& place);

 private:
  std::map<JobId, std::list<PlacePtr>> by_job_;
  std::map<uint64_t, std::list<PlacePtr>> by_shard_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_LINE_H_
