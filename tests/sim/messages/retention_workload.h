// The clients of a queue whose retention keeps changing, with and without the waiting jobs. Its
// consumer is too slow for the backlog, and leaves jobs in every state. In some runs, the backlog
// is larger than one step of a change.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it, and it never moves.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_WORKLOAD_H_

#include <cstddef>
#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/messages/message_client.h"

namespace holdfast::sim {

class RetentionWorkload {
 public:
  RetentionWorkload(std::string queue, MessageClient* client)
      : queue_(std::move(queue)), client_(client) {}

  void Start();
  // Lowers the retention until all jobs expire. REQUIRES: the client has stopped.
  void Finish();

 private:
  using Done = MessageClient::Done;

  ConfigureQueueCommand NewRetention(LogDuration ttl) const;
  void StartLoops();
  void Send(size_t count, const Done& done);
  void Handle(const LeaseRefs& leases);
  void Change(const Done& done);

  const std::string queue_;
  MessageClient* const client_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_WORKLOAD_H_
