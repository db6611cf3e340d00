// A work queue with a backlog that becomes a topic, with two webhooks and a subscribing queue. Its
// events become dead letters because they get a 502, hang, expire or match no filter. An operator
// sends the letters back, and pauses the topic or a group.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_WORKLOAD_H_

#include <cstddef>
#include <deque>
#include <string>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/push_reply.h"
#include "tests/sim/push/send_back_judge.h"

namespace holdfast::sim {

class SendBackWorkload {
 public:
  SendBackWorkload(const SendBackJudge* judge, PatientClient* client);

  // One random operation.
  void Operate();
  // The first call removes all causes of dead letters and ends the pauses. Later calls send the
  // letters back. REQUIRES: idle().
  void Repair();
  PushReply Receive(const PushAttempt& attempt);

  bool idle() const { return busy_ == 0; }

 private:
  void Configure();
  void Publish();
  void SendBack();
  void OverrideGroup(const GroupOverrides& overrides);
  void Send(const CommandBody& body);

  const SendBackJudge* const judge_;
  const SendBackJudge::Queues& queues_;
  PatientClient* const client_;
  Prng& random_;
  QueueOptions options_;
  PushSettings settings_;
  std::deque<std::string> texts_;  // that commands point to
  size_t operations_ = 0;
  size_t busy_ = 0;
  bool is_repaired_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_WORKLOAD_H_
