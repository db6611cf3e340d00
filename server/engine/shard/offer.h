// What a reserve could be given now, as far as a replica's memory tells.
//
// Thread-safety: functions without state; called on the machine's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OFFER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OFFER_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/mutant.h"
#include "base/types.h"
#include "queue/machine.h"

namespace holdfast {

// The best jobs that a reserve over some queues of one shard could be given now.
struct Offer {
  struct Head {
    uint32_t priority = 0;
    LogTime created;
    JobId job;
    uint32_t payload_size_bytes = 0;
    auto operator<=>(const Head&) const = default;
  };
  std::vector<Head> heads;  // in the order in which they would be handed out; may be empty
};
using OfferDone = absl::AnyInvocable<void(absl::StatusOr<Offer>) &&>;

// At most `max` heads, also of topics. Jobs that are not in memory count as one head that comes
// first. `now` counts for rate tokens: the machine's time stands still in an idle shard.
Offer OfferNow(const Machine& machine, const std::vector<std::string>& queues, uint32_t max,
               LogTime now);

// How many new jobs the queue's limits would probably let go at once. Every limit on hand-outs
// belongs here, or waiting reserves are woken for nothing.
uint64_t LeaseRoom(const Machine& machine, std::string_view queue);
// How many jobs of the queue could be handed out now, or `at` a later time.
uint64_t PushableJobs(const Machine& machine, std::string_view queue, LogTime at = LogTime());
// The same for a worker, which gets none from a topic (topics.h).
uint64_t AvailableJobs(const Machine& machine, std::string_view queue, LogTime at = LogTime());
// The same for the further jobs that only a reserve with knows_waits could get.
uint64_t SetAsideJobs(const Machine& machine, std::string_view queue, LogTime at = LogTime());

// False: a worker's reserve of this queue would find nothing ready.
bool MayFindJob(const Machine& machine, std::string_view queue);
// The same for a whole reserve, as a request or a command.
template <class Reserve>
bool MayFindJobFor(const Machine& machine, const Reserve& reserve) {
  return std::any_of(reserve.queues.begin(), reserve.queues.end(), [&](const auto& queue) {
    return MayFindJob(machine, queue) || (reserve.knows_waits && SetAsideJobs(machine, queue) > 0);
  });
}

// True if a reserve, as a request or a command, would be refused with kQueueChanged.
template <class Reserve>
bool HasStaleRevision(const Machine& machine, const Reserve& reserve) {
  return reserve.revision != QueueRevision() && !reserve.queues.empty() &&
         !MeetsRevision(machine.FindQueue(reserve.queues.front()), reserve.revision) &&
         !MutantIs(Mutant::kEmptyQueueSkipsRevision);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OFFER_H_
