// The jobs that clients have cancelled through this node. A dedup key does not remember how its job
// ended, so this is how a program that cancels a job and enqueues it again gets a warning.
//
// Bounds: a fixed table, in which a later job can displace an earlier one.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "queue/model/outcome.h"
#include "server/api/call_warnings.h"

namespace holdfast {

class RecentCancels {
 public:
  // `outcome`: of a delete by id.
  void Note(const Outcome& outcome) {
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk) jobs_[item.job.value() % kSlots] = item.job.value();
    }
  }

  // The warning for an enqueue that was dropped as the duplicate of a cancelled job, if it was.
  std::optional<CallWarnings> WarningsOf(const Outcome& enqueued, std::string_view queue) const;

 private:
  // A prime, because the ids of one shard are evenly spaced.
  static constexpr size_t kSlots = 4093;

  std::array<std::atomic<uint64_t>, kSlots> jobs_ = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_
