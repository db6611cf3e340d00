// One client that uses one dedup key without a scope, one command at a time. After each command,
// the key must name its newest unfinished job. Purges end the windows, so the model needs no time.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_NAMING_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_NAMING_WORKLOAD_H_

#include <cstdint>
#include <map>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class NamingWorkload {
 public:
  NamingWorkload(uint64_t seed, PatientClient::Surroundings around);

  void Finish() { finishing_ = true; }

 private:
  void Step();
  void Enqueue();
  void CheckEnqueued(const JobSpec& spec, const ItemOutcome& item);
  void Require(const CommandBody& command);
  void CheckName();

  PatientClient client_;
  std::map<JobId, JobState> jobs_;
  JobId window_of_;  // 0: no window is open
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_NAMING_WORKLOAD_H_
