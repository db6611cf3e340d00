// Judges the messages of workflows against a mailbox for each job, which only sends fill and only
// receives empty. Each message's data is a unique number.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_MAIL_JUDGE_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_MAIL_JUDGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/workflow_member.h"

namespace holdfast::sim {

class MailJudge {
 public:
  MailJudge(const WorkflowMembers* members, const PatientClient* client)
      : members_(*members), client_(*client) {}

  // A repeated child begins with the unread messages in its steps.
  void NoteInherited(const WorkflowMember& child) {
    mailboxes_[child.row.id] = child.fold.unread();
  }
  // Call it after the members have taken the command's changes.
  void After(const AppliedCommand& command);

 private:
  void JudgeSend(const SendCommand& send, const AppliedCommand& command);
  void JudgeComplete(const CompleteCommand& complete, const AppliedCommand& command);

  const WorkflowMembers& members_;
  const PatientClient& client_;
  std::map<JobId, std::vector<uint64_t>> mailboxes_;
  std::set<uint64_t> accepted_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_MAIL_JUDGE_H_
