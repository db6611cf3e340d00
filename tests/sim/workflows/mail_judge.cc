#include "tests/sim/workflows/mail_judge.h"

#include <cstddef>

#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/workflows/step_fold.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {
namespace {

constexpr char kMailOnce[] = "each message arrives once and in order";

}  // namespace

void MailJudge::After(const AppliedCommand& command) {
  if (const auto* const send = AppliedBody<SendCommand>(command)) JudgeSend(*send, command);
  if (const auto* const complete = EffectiveBody<CompleteCommand>(command)) {
    JudgeComplete(*complete, command);
  }
  for (const AppliedCommand::NewStep& added : command.steps) {
    const WorkflowMember& member = members_.at(added.job);
    member.Expect(member.fold.unread() == mailboxes_[added.job], kMailOnce, client_);
  }
}

void MailJudge::JudgeSend(const SendCommand& send, const AppliedCommand& command) {
  if (command.outcome.replayed) return;
  if (command.outcome.code != OutcomeCode::kOk) {
    if (send.job == JobId()) return;
    const WorkflowMember& member = members_.at(send.job);
    return member.Expect(!member.is_queued() || member.row.is_cancelled,
                         "a live job accepts messages", client_);
  }
  const WorkflowMember& member = members_.at(command.outcome.items[0].job);
  const bool is_addressed =
      send.job == JobId() ? member.routine->key == send.key : member.row.id == send.job;
  const uint64_t data = LeadingNumber(DecodeStep(send.step).value().result.value);
  member.Expect(
      is_addressed && member.is_queued() && !command.steps.empty() && accepted_.insert(data).second,
      kMailOnce, client_);
  mailboxes_[member.row.id].push_back(data);
}

void MailJudge::JudgeComplete(const CompleteCommand& complete, const AppliedCommand& command) {
  const WorkflowMember& member = members_.at(complete.held.job);
  std::vector<uint64_t>& mailbox = mailboxes_[complete.held.job];
  for (const AppliedCommand::NewStep& added : command.steps) {
    const StepView step = DecodeStep(added.step).value();
    if (step.kind != StepKind::kChoice || !step.result.value.ends_with(kMailName)) continue;
    if (mailbox.empty() || mailbox.front() != LeadingNumber(step.result.value)) {
      return member.Expect(false, kMailOnce, client_);
    }
    mailbox.erase(mailbox.begin());
    ++client_.stats().received_messages;
  }
  if (!complete.unread.has_value()) return;
  if (member.is_done) {
    member.Expect(*complete.unread == mailbox.size(), "a job sees its messages before it is done",
                  client_);
  }
  // After a stale command, the count may still include messages that were received.
  const bool is_exact = complete.seen_steps + command.steps.size() == member.steps.size();
  const size_t counted = member.row.flow.unread_messages;
  member.Expect(
      member.is_gone || (is_exact ? counted == mailbox.size() : counted >= mailbox.size()),
      "a job counts its unread messages", client_);
}

}  // namespace holdfast::sim
