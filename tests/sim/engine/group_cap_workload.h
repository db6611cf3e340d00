// One client that keeps the groups of a queue at their limits on jobs. It checks that a producer's
// job is rejected exactly if its own group is full. It also moves jobs into the queue, behind one
// for a group that is full and that nobody works on. All of them must arrive.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_GROUP_CAP_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_GROUP_CAP_WORKLOAD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class GroupCapWorkload {
 public:
  explicit GroupCapWorkload(PatientClient* client);

  void Finish() { finishing_ = true; }
  bool finished() const { return !awaits_arrivals_; }

 private:
  static constexpr size_t kGroups = 3;

  void Continue();
  void Step();
  // The command must succeed. Then the workload continues.
  void Require(const CommandBody& command);
  void Enqueue();
  void Move();
  void AwaitArrivals();

  PatientClient* const client_;
  QueueOptions options_;
  std::array<std::optional<uint64_t>, kGroups> own_limits_;
  std::array<uint64_t, kGroups> jobs_ = {};
  std::vector<std::pair<JobId, size_t>> deletable_;  // with their groups; none of group 0
  bool awaits_arrivals_ = false;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_GROUP_CAP_WORKLOAD_H_
