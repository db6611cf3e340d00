// The jobs that clients have cancelled through this node, and the queues in which they have purged
// jobs or cancelled a batch. A dedup key does not remember how its job ended, so this is how a
// program that removes a job and enqueues it again gets a warning.
//
// Bounds: fixed tables, in which a later entry can displace an earlier one.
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

class Inspector;

class RecentCancels {
 public:
  // `inspector` knows the jobs that bulk tasks have deleted. It may be nullptr.
  explicit RecentCancels(const Inspector* inspector) : inspector_(inspector) {}

  // `outcome`: of a delete by id.
  void Note(const Outcome& outcome) {
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk) jobs_[item.job.value() % kSlots] = item.job.value();
    }
  }

  // For a command that removes jobs without telling their ids.
  void NoteRemoval(std::string_view queue);

  // The warning for an enqueue that was dropped as the duplicate of a removed job, if it was. Call
  // it for every enqueue, because new ids tell which jobs are younger than a removal.
  std::optional<CallWarnings> WarningsOf(const Outcome& enqueued, std::string_view queue) const;

 private:
  // A race between the two fields can only add or lose a warning.
  struct Removal {
    std::atomic<size_t> queue_hash = 0;
    // The first id that this node has seen in the queue since. UINT64_MAX: none yet.
    mutable std::atomic<uint64_t> first_later_job = 0;
  };

  // Jobs with lower ids may have been removed. 0: none.
  uint64_t EndOfRemovedJobs(const Outcome& enqueued, std::string_view queue) const;

  // A prime, because the ids of one shard are evenly spaced.
  static constexpr size_t kSlots = 4093;
  static constexpr size_t kRemovalSlots = 251;

  const Inspector* const inspector_;
  std::array<std::atomic<uint64_t>, kSlots> jobs_ = {};
  std::atomic<bool> has_removals_ = false;
  std::array<Removal, kRemovalSlots> removals_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_RECENT_CANCELS_H_
