// Applications whose transactions enqueue pending jobs into one queue, and then commit, roll back
// or die. Beside them run a plain producer, a worker, and an operator who kicks and deletes jobs.
//
// The first transaction has a job in every group, and stays open until all other jobs are done.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_PENDING_PENDING_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_PENDING_PENDING_WORKLOAD_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job_spec.h"
#include "tests/sim/messages/message_client.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class PendingWorkload {
 public:
  PendingWorkload(std::string queue, MessageClient* client)
      : queue_(std::move(queue)), client_(client) {}

  void Start();
  // Returns what is left to do, or an empty text. REQUIRES: the client has stopped.
  std::string Drain(const QueuedJobs& jobs);

 private:
  using Done = MessageClient::Done;

  void StartLoops();
  std::vector<JobSpec> DrawJobs();
  void Begin(const std::vector<JobSpec>& jobs, LogDuration timeout,
             const std::function<void(const LeaseRefs&)>& next);
  void Continue(LeaseRefs jobs, uint64_t renewals, const Done& done);
  void Settle(const LeaseRefs& jobs, PendingAction action, const Done& done);
  void Interfere();

  const std::string queue_;
  MessageClient* const client_;
  bool has_started_ = false;
  LeaseRefs oldest_;  // of the first transaction, until its commit
  LeaseRef newest_ = {};
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PENDING_PENDING_WORKLOAD_H_
