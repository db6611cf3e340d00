// The producers, senders, approvers and operators of workflows. They check nothing, and look at the
// judge's jobs only to choose commands that have an effect.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/workflow_judge.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

class WorkflowWorkload {
 public:
  // Sets up the queues and outboxes.
  WorkflowWorkload(const WorkflowPlan* plan, PatientClient* client, const WorkflowJudge* judge);

  // These two do nothing until the queues are set up.
  void Operate();
  void StartRoot();
  // Sometimes aims a command at a job that has just changed, to meet the states that are brief.
  void Interfere(const AppliedCommand& command);
  // Answers approvals, sends awaited messages, and kicks or cancels buried jobs. It leaves orphans
  // alone, unless a forced recovery may have lost their cancels.
  void EndWaits();
  // The answer comes after all commands that leaders have proposed so far.
  void EndPauses() { Send(PutOutboxCommand{.pause = LogDuration()}); }
  // Every command is answered, except for enqueues and messages, which a full disk rejects.
  bool idle() const { return busy_ == 0; }
  bool enqueues() const { return enqueuing_ > 0; }

 private:
  using Member = WorkflowJudge::Member;

  void Approve(const Member& approval);
  void SendMail(SendCommand send);
  void SendMailTo(const Member& member);
  void Kick(const Member& member);
  void KickQueue(const std::string& queue);
  // After a forced recovery: kicks each suspended parent once, and again for each stranded child.
  void KickSuspendedJobs();
  void Cancel();
  void Purge();
  void PutOptions(const std::string& queue);
  // A random job in a queue that passes the test; nullptr if there is none.
  const Member* Pick(const std::function<bool(const Member&)>& test) const;
  const std::string& AnyQueue() const;
  void Send(const CommandBody& body, const std::function<void()>& then = nullptr);

  const WorkflowPlan* const plan_;
  PatientClient* const client_;
  const WorkflowJudge* const judge_;
  Prng& random_;
  std::deque<std::string> texts_;
  std::map<JobId, int> kicks_;              // by EndWaits
  size_t started_ = 0;                      // roots
  std::map<JobId, uint32_t> forced_wakes_;  // before KickSuspendedJobs
  std::set<JobId> stranded_;
  uint64_t mails_ = 0;
  size_t busy_ = 0;
  size_t enqueuing_ = 0;
  bool is_set_up_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKLOAD_H_
