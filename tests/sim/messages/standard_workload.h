// The clients of a standard queue. Some of its messages always fail. Some consumers are slower than
// their leases, and some delete with a wrong token, rule or scope. With tenants, one of them sends
// most of the messages.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it, and it never moves.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_WORKLOAD_H_

#include <cstdint>
#include <string>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/queue_options.h"
#include "tests/sim/messages/message_client.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class StandardWorkload {
 public:
  enum class Tenants : uint8_t { kNone, kSome };

  StandardWorkload(std::string queue, Tenants tenants, MessageClient* client);

  void Start();
  // Names a message that is left. Once only the failing ones are, they begin to succeed.
  // REQUIRES: the client has stopped.
  std::string Drain(const QueuedJobs& jobs);
  const std::string& queue() const { return queue_; }
  const QueueOptions& options() const { return options_; }

 private:
  using Done = MessageClient::Done;

  bool Fails(JobId job) const { return has_failures_ && job.value() % 7 == 0; }
  void Send(const Done& done);
  void Handle(const LeaseRefs& leases);
  void Delete(const LeaseRefs& leases);
  void DeleteWrongly(LeaseRef lease);

  const std::string queue_;
  const Tenants tenants_;
  MessageClient* const client_;
  QueueOptions options_;
  bool has_failures_ = true;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_WORKLOAD_H_
