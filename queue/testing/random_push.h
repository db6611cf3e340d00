// Random commands for push queues, as a part of a random stream.
//
// It plays the pusher and its receivers. Most steps name the job's token and revision, but some are
// stale or invalid. They also meet jobs whose queues do not push.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_PUSH_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_PUSH_H_

#include <functional>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"

namespace holdfast {

class RandomPush {
 public:
  // What the rest of the stream draws in the same way.
  struct Draws {
    std::function<PutQueueOptionsCommand()> options;
    std::function<Holder()> holder;
    std::function<LeaseRef()> lease;
    std::function<FailureText()> failure;
    std::function<std::vector<AddressedJob>()> follow_ups;
  };

  // `oracle` has applied the stream so far. It and `prng` must outlive this.
  RandomPush(Prng* prng, const Oracle* oracle, Draws draws)
      : prng_(*prng), oracle_(*oracle), draws_(std::move(draws)) {}

  CommandBody Draw();
  // Lets some enqueues require their queue, and some touches change the token.
  void AddTo(CommandBody* body);

 private:
  CommandBody Configure();
  // Prefers jobs that are reserved, and those that have a note. nullptr if there is none.
  const Job* JobToPush();
  CommandBody Settle();

  Prng& prng_;
  const Oracle& oracle_;
  const Draws draws_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_PUSH_H_
