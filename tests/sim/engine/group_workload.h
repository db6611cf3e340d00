// One client that sends random commands to a queue with groups, one at a time, and so knows all its
// jobs. GroupModel judges each reserve: turns, priority, order, limits, failures, holds, rates,
// runs and overrides. The client also compares the groups' counts and overrides with its own.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_GROUP_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_GROUP_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "queue/testing/group_model.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class GroupWorkload {
 public:
  explicit GroupWorkload(PatientClient* client);

  void Finish() { finishing_ = true; }

 private:
  // Shows the model what the last command has done, and takes the next step.
  void Continue(GroupModel::Visited visited = GroupModel::Visited::kChanged);
  void Step();
  // The command must succeed. Then the workload continues.
  void Require(const CommandBody& command);
  // Each job in the state, with a chance of two in three.
  LeaseRefs SomeIn(JobState state);
  void Move(const LeaseRefs& jobs, JobState state);

  void PutOptions();
  void OverrideRate();
  void OverrideLimitOrPause();
  void Override(GroupId group, uint8_t fields, const GroupOverrides& overrides);
  void Enqueue();
  void Reserve();
  void Judge(const Outcome& outcome, uint32_t max);
  void Settle(const LeaseRefs& leases);
  void Retry(const LeaseRefs& leases);
  void Expire(const LeaseRef& lease);
  void Kick(const LeaseRefs& jobs);
  void Purge();
  void CompareCounts();
  void CompareOverrides(const std::vector<JobGroupView>& listed) const;

  PatientClient* const client_;
  std::vector<std::string> names_ = {""};  // by GroupId
  QueueOptions options_;
  std::map<JobId, Job> jobs_;
  GroupModel model_;
  LogTime now_;  // the latest log time that an answer has shown
  bool has_begun_ = false;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_GROUP_WORKLOAD_H_
