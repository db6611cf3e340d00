// One client that enqueues, works and purges jobs with unique keys, one command at a time. It
// models which job holds each key, and checks every answer to an enqueue against the model.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_UNIQUE_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_UNIQUE_WORKLOAD_H_

#include <map>
#include <string_view>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class UniqueWorkload {
 public:
  explicit UniqueWorkload(PatientClient* client) : client_(client) { Continue(); }

  void Finish() { finishing_ = true; }

 private:
  struct ModelJob {
    std::string_view key;  // empty once the job has lost it
    DedupScope scope;
    JobState state;
    LeaseToken token = {};
  };

  void Continue();
  void Step();
  void Enqueue();
  void CheckEnqueued(const JobSpec& spec, const ItemOutcome& item);
  void Advance(JobId id);
  // Executes a command that the model says must succeed.
  void Require(const CommandBody& command);

  PatientClient* const client_;
  std::map<JobId, ModelJob> jobs_;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_UNIQUE_WORKLOAD_H_
