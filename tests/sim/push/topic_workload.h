// The producers and subscribers of one topic. Subscribers leave, return and change their filters.
// One of them stays full, and gets a little room now and then. In most runs the outbox is so small
// that the topic feels this at once. An operator pauses and resumes the largest group.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_TOPIC_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_PUSH_TOPIC_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class TopicWorkload {
 public:
  // Sets up the queues.
  explicit TopicWorkload(PatientClient* client);

  // One random operation.
  void Operate();
  // Lifts all limits, and leaves the topic with a subscriber. REQUIRES: idle().
  void LiftLimits();

  bool idle() const { return busy_ == 0; }
  const std::string& topic() const { return topic_; }

 private:
  std::vector<AttributeCondition> DrawFilter();
  void ChangeSubscriber();
  void Configure();
  void OverrideGroup(const GroupOverrides& overrides);
  void Publish(uint64_t jobs);
  void Send(const CommandBody& body);

  PatientClient* const client_;
  Prng& random_;
  const std::string topic_;
  const uint64_t changes_per_100_;
  std::vector<PushSubscriber> candidates_;  // the first one is narrow
  QueueOptions options_;
  PushSettings settings_;
  std::deque<std::string> texts_;  // that commands point to
  bool is_changing_ = false;       // two changes in flight could pass each other
  size_t busy_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_TOPIC_WORKLOAD_H_
