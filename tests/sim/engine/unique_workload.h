// One client that enqueues, works and purges jobs with unique keys, one command at a time. It
// models which job holds each key, and checks every answer to an enqueue against the model. An
// undelivered hand-out must leave the key and the attempts as they were.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_UNIQUE_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_UNIQUE_WORKLOAD_H_

#include <cstdint>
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
    std::string_view key_in_reserve = {};  // returns if the hand-out is undone
    uint32_t attempts = 0;
    std::string_view displaced_key = {};  // taken while it was buried; a kick may bring it back
  };

  void Continue();
  void Step();
  void Enqueue();
  void CheckEnqueued(const JobSpec& spec, const ItemOutcome& item);
  void Advance(JobId id);
  void Kick(JobId id);
  // Executes a command that the model says must succeed.
  void Require(const CommandBody& command);

  PatientClient* const client_;
  std::map<JobId, ModelJob> jobs_;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_UNIQUE_WORKLOAD_H_
