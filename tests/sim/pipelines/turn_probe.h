// Checks that the queues of a reserve take turns if one of them has groups: a backlog of older jobs
// in one queue gets only half of the hand-outs. The two queues are in one shard or in two.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_TURN_PROBE_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_TURN_PROBE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "queue/model/outcome.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class TurnProbe {
 public:
  explicit TurnProbe(PatientClient* client) : client_(client) {}

  // REQUIRES: the cluster has healed, takes jobs, and the client always reaches the same node.
  void Start();
  bool finished() const { return finished_; }

 private:
  void Fill(size_t queue);
  // `max` jobs at a time, until it has four.
  void Take(uint32_t max);

  PatientClient* const client_;
  std::vector<std::string> queues_;
  std::vector<Grant> grants_;
  uint64_t rounds_ = 0;
  bool finished_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_TURN_PROBE_H_
