// Random commands for the outbox, Complete and batches, as a part of a random stream.
//
// It plays the dispatcher and the other shards. Most transfers are faithful to the oracle's outbox
// entries, but some are repeats, come late, or name outbox entries and batches that never were.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_TRAVEL_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_TRAVEL_H_

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"
#include "queue/testing/travel_state.h"

namespace holdfast {

class RandomTravel {
 public:
  // What the rest of the stream draws in the same way.
  struct Draws {
    std::function<std::string_view()> queue;
    std::function<JobSpec()> spec;
    std::function<JobId()> id;
    std::function<LeaseRef()> lease;
    std::function<FailureText()> failure;
    std::function<Arrival(const Job&)> arrival;  // for a child, a cancel or a result
  };

  // `oracle` has applied the stream so far. It and `prng` must outlive this.
  RandomTravel(Prng* prng, const Oracle* oracle, Draws draws)
      : prng_(*prng), oracle_(*oracle), draws_(std::move(draws)) {}

  // The shard has reached that feature level.
  void UseLevel7() { level7_ = true; }

  CommandBody Draw();
  CommandBody PutOutbox();
  // The dispatcher's next step.
  CommandBody Ship();
  AddressedJob FollowUp() { return Addressed(Target()); }

 private:
  struct NamedBatch {
    BatchId id;
    std::string_view queue;
    std::string_view name;
  };

  LogDuration Seconds(uint64_t end) {
    return LogDuration::Seconds(static_cast<int64_t>(prng_.Below(end)));
  }
  std::string_view Target();
  AddressedJob Addressed(std::string_view queue);
  ShardId Peer();
  // Mostly one in that state. If there is none, one that may not exist.
  NamedBatch Batch(BatchState preferred);
  // Prefers valid leases, and then the last members of closed batches. nullptr if there is none.
  const Job* JobToWorkOn();
  // Any job for which `fits` is true; nullptr if there is none.
  const Job* JobThat(bool (*fits)(const Job&));
  std::vector<Job> OldestOutboxEntriesFor(ShardId to);

  CommandBody EnqueueInBatch();
  CommandBody Complete();
  CommandBody CancelBatch();
  CommandBody FinishBatch();
  // Kicks, reserves or cancels a job of a batch.
  CommandBody DisturbMember();
  CommandBody Move();
  CommandBody SendLetters();
  // nullptr if there is none.
  const TravelState::Lane* HeldLane() const;
  // The next step of a discard. `lane`: one that is held, or nullptr.
  CommandBody Discard(const TravelState::Lane* lane);
  CommandBody DeliverForeign();

  Prng& prng_;
  const Oracle& oracle_;
  const Draws draws_;
  bool level7_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_TRAVEL_H_
