// Random commands for steps, children and parents, as a part of a random stream.
//
// It plays the workers, the leader that cancels children, and the parents and children of other
// shards. A few commands are stale, repeated or invalid.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_WORKFLOWS_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_WORKFLOWS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"

namespace holdfast {

class RandomWorkflows {
 public:
  // `oracle` has applied the stream so far. It and `prng` must outlive this.
  RandomWorkflows(Prng* prng, const Oracle* oracle, std::function<AddressedJob()> follow_up)
      : prng_(*prng), oracle_(*oracle), follow_up_(std::move(follow_up)) {}

  CommandBody Draw();
  // Adds steps and results to a command that was drawn elsewhere.
  void AddTo(CommandBody* body);
  // The same for all that needs kLevelOfWaits.
  void AddWaitsTo(CommandBody* body);
  // REQUIRES: level 9.
  void AddSuccessorTo(CommandBody* body);
  // Adds messages, restarts, cleanups and kept steps. REQUIRES: level 8.
  void AddMessagesTo(CommandBody* body);
  // REQUIRES: the outbox entry is in a lane for children or results.
  Arrival ArrivalOf(const Job& entry);

 private:
  // nullptr if no job fits.
  const Job* AnyOf(const std::map<JobId, Job>& jobs, const std::function<bool(const Job&)>& fits);
  std::string_view GroupOf(const Job& job) const;
  std::vector<std::string_view> Steps(const Job* job);
  AddressedJob Child(JobId parent);
  // Mostly one that the parent has sent.
  AddressedJob EarlierChild(JobId parent);
  AddressedJob Remembered(AddressedJob job);
  AddressedJob CancelOf(const AddressedJob& child);

  CommandBody Work();
  CompleteCommand Suspend(const Job& job);
  void AddWait(const Job& job, CompleteCommand* suspend);
  CommandBody Disturb();
  CommandBody CancelChildren();
  CommandBody DeliverForeign();
  SendCommand Send();
  void AddMessages(const Job& job, CompleteCommand* complete);
  void AddCleanups(CancelChildrenCommand* cancel);
  void AddKeptSteps(Arrival* arrival);

  Prng& prng_;
  const Oracle& oracle_;
  const std::function<AddressedJob()> follow_up_;
  std::map<uint64_t, AddressedJob> by_digest_;
  std::map<JobId, std::vector<AddressedJob>> by_parent_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_WORKFLOWS_H_
