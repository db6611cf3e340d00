// Checks that a waiting reserve is woken when a group may go again: by a token, the end of a hold,
// a settled job, a higher limit of the queue or the group, or the end of its pause. Each run tries
// one of these, in a new queue.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_GROUP_WAKE_PROBE_H_
#define HOLDFAST_TESTS_SIM_ENGINE_GROUP_WAKE_PROBE_H_

#include <cstdint>
#include <deque>
#include <string>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class GroupWakeProbe {
 public:
  explicit GroupWakeProbe(PatientClient* client) : client_(client) {}

  // REQUIRES: the cluster has healed.
  void Start();
  bool finished() const { return woke_; }

 private:
  enum class Cause : uint8_t { kToken, kEndOfHold, kSettledJob, kHigherLimit, kOwnLimit, kResume };
  struct Round {
    std::string queue;
    Cause cause = Cause::kToken;
    SimTime freed = SimTime::max();  // when the last command for the group was answered
  };

  // The group has one job under `lease`, and one that is ready.
  void Free(Round* round, const LeaseRef& lease);
  void Await(Round* round);

  PatientClient* const client_;
  std::deque<Round> rounds_;  // commands and callbacks point to these
  bool woke_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_GROUP_WAKE_PROBE_H_
