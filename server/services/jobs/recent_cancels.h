// The jobs that clients have cancelled through this node. A dedup key does not remember how its job
// ended, so this is how a program that cancels a job and enqueues it again gets a warning.
//
// Bounds: a fixed table, in which a later job can displace an earlier one.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "queue/model/outcome.h"

namespace holdfast {

class RecentCancels {
 public:
  // `outcome`: of a delete by id.
  void Note(const Outcome& outcome) {
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk) jobs_[item.job.value() % kSlots] = item.job.value();
    }
  }

  // `outcome`: of an enqueue.
  bool HasDuplicateIn(const Outcome& outcome) const {
    return std::ranges::any_of(outcome.items, [this](const ItemOutcome& item) {
      return item.deduplicated && jobs_[item.job.value() % kSlots] == item.job.value();
    });
  }

 private:
  // A prime, because the ids of one shard are evenly spaced.
  static constexpr size_t kSlots = 4093;

  std::array<std::atomic<uint64_t>, kSlots> jobs_ = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_
