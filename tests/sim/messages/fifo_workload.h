// The clients of a FIFO queue. Its consumers extend some timeouts, give back parts of a run, and
// die. One operator changes the delay, and another redrives the dead letters.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it, and it never moves.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_FIFO_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_FIFO_WORKLOAD_H_

#include <string>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/messages/message_client.h"

namespace holdfast::sim {

class FifoWorkload {
 public:
  FifoWorkload(const std::string& queue, MessageClient* client)
      : queue_(queue), dead_letter_queue_("dead-" + queue), client_(client) {}

  void Start();
  // Removes the delay. REQUIRES: the client has stopped.
  void Finish();

 private:
  using Done = MessageClient::Done;

  void StartLoops();
  void Send(const Done& done);
  void ReadSettings(const Done& done);
  void Handle(const LeaseRefs& run);
  ConfigureQueueCommand NewDelay(LogDuration delay);
  void ChangeDelay(const Done& done);
  void Redrive(const Done& done);

  const std::string queue_;
  const std::string dead_letter_queue_;
  MessageClient* const client_;
  LogDuration delay_;
  // The settings that the sender has read.
  QueueRevision known_revision_;
  LogDuration known_delay_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_FIFO_WORKLOAD_H_
