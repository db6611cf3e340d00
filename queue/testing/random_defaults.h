// The switches, guards and keys of feature level 10, as a part of a random stream.
//
// It changes commands that were drawn for lower levels, and replaces some with commands that meet
// the rare rules: late workers, cancelled keys, and kicks of jobs whose keys are taken.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_DEFAULTS_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_DEFAULTS_H_

#include <functional>
#include <optional>
#include <string_view>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"

namespace holdfast {

class RandomDefaults {
 public:
  // `oracle` has applied the stream so far. Both outlive this object.
  RandomDefaults(Prng* prng, const Oracle* oracle) : prng_(*prng), oracle_(*oracle) {}

  void AddTo(Command* command);
  // An extra command, now and then. These form short tales that chance alone would not produce.
  std::optional<Command> NextOfTale();

 private:
  // nullptr if no job fits.
  const Job* JobThat(const std::function<bool(const Job&)>& fits);
  // Often replaces the lease with one that has lapsed, or is about to be collected.
  void MakeLate(LeaseRef* lease);
  void VaryKey(JobSpec* spec);
  void VaryOptions(PutQueueOptionsCommand* put);
  void Guard(EnqueueCommand* enqueue, Command* command);
  void PassOwnKey(CompleteCommand* complete);
  // Leaves the body as it is if the oracle has no suitable job.
  void MeetRareRule(CommandBody* body);
  void RepeatKey(const Job& job, CommandBody* body);
  std::string_view QueueOf(const Job& job) const;

  Prng& prng_;
  const Oracle& oracle_;
  std::string_view cancelled_queue_;
  std::string_view cancelled_key_;
  std::string_view tale_;  // the remaining lines
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_DEFAULTS_H_
