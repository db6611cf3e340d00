#include "tests/sim/workflows/workflow_workload.h"

#include <cstdint>
#include <iterator>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/failed_steps.h"
#include "tests/sim/workflows/step_fold.h"

namespace holdfast::sim {

WorkflowWorkload::WorkflowWorkload(const WorkflowPlan* plan, PatientClient* client,
                                   const WorkflowJudge* judge)
    : plan_(plan), client_(client), judge_(judge), random_(client->random()) {
  for (const auto& [queue, options] : plan_->queues) PutOptions(queue);
  if (plan_->outbox_jobs_max != 0) Send(PutOutboxCommand{.jobs_max = plan_->outbox_jobs_max});
}

void WorkflowWorkload::StartRoot() {
  if (!is_set_up_ || started_ == plan_->roots.size()) return;
  const Routine& root = *plan_->roots[started_++];
  const std::string body = absl::StrCat(root.number);
  JobSpec spec;
  spec.ttl = root.ttl;
  PayloadView payload;
  payload.body = body;
  payload.group = spec.group = root.group;
  if (!root.key.empty()) {
    payload.dedup_key = spec.dedup_key = root.key;
    spec.dedup_scope = DedupScope::kDone;
    const std::string& job = texts_.emplace_back(EncodeAddressedJob(root.queue, spec, payload));
    for (uint64_t left = random_.Between(1, 2); left > 0; --left) {
      SendMail(
          {.queue = root.queue, .key = root.key, .follow_ups = {DecodeAddressedJob(job).value()}});
    }
    return;
  }
  EnqueueEncoder command(client_->NewRequest(), root.queue, 0);
  command.Add(spec, payload);
  ++enqueuing_;
  client_->Enqueue(root.queue, command, [this](const Outcome&) { --enqueuing_; });
}

void WorkflowWorkload::Operate() {
  if (!is_set_up_) return;
  const uint64_t dice = random_.Below(40);
  if (dice < 10 || started_ == 0) return StartRoot();
  if (dice < 14) return Cancel();
  if (dice < 16) return Purge();
  if (dice < 19) return KickQueue(AnyQueue());
  // As a backup does. Children, cancels and results then meet in one transfer.
  if (dice < 21) return Send(PutOutboxCommand{.pause = LogDuration::Millis(150)});
  const Member* const job = Pick([&](const Member& member) {
    if (dice < 30) return IsSuspended(member.row);
    return dice < 35 ? IsBuried(member.row) : member.queue == plan_->approvals;
  });
  if (job != nullptr) dice < 35 ? Kick(*job) : Approve(*job);
}

void WorkflowWorkload::Interfere(const AppliedCommand& command) {
  if (!plan_->has_waits || AppliedBody<SendCommand>(command) != nullptr) return;
  for (const AppliedCommand::JobChange& change : command.jobs) {
    if (!random_.Chance(1, 5)) continue;
    client_->Think(SimTime(2'000), [this, id = change.id] {
      const Member& member = judge_->members().at(id);
      if (!member.is_queued()) return;
      if (IsSleeping(member.row)) return KickQueue(member.routine->queue);
      // The parent may then send the call again while its end is in transit, and get a second
      // child.
      if (IsChild(member.row) && member.row.state == JobState::kReserved && random_.Chance(1, 4)) {
        Send(PutOutboxCommand{.pause = LogDuration::Millis(40)});
        return Send(KickJobsCommand{{member.parent}});
      }
      if (member.routine->needs_waits || random_.Chance(1, 4)) SendMailTo(member);
    });
  }
}

void WorkflowWorkload::SendMailTo(const Member& member) {
  const Routine& routine = *member.routine;
  if (routine.key.empty() || random_.Chance(1, 2)) return SendMail({.job = member.row.id});
  SendMail({.queue = routine.queue, .key = routine.key});
}

void WorkflowWorkload::SendMail(SendCommand send) {
  const std::string data = absl::StrCat(++mails_);
  send.step =
      texts_.emplace_back(EncodeStep({.kind = StepKind::kMessage,
                                      .name = kMailName,
                                      .result = {.kind = ResultKind::kText, .value = data}}));
  ++enqueuing_;
  client_->Execute(CommandBody(send), [this](const Outcome&) { --enqueuing_; });
}

void WorkflowWorkload::Kick(const Member& member) {
  KickJobsCommand kick = {{member.row.id}};
  FailedSteps failed;
  for (const std::string& step : member.steps) failed.Add(DecodeStep(step).value());
  const std::vector<std::string> names = failed.Names();
  if (plan_->has_waits && !names.empty() && random_.Chance(2, 3)) {
    kick.token = member.row.token;
    const std::string& name = names[random_.Below(names.size())];
    for (const std::string& reset : failed.ResetsOf(name).value_or(std::vector<std::string>())) {
      kick.steps.emplace_back(texts_.emplace_back(reset));
    }
  }
  Send(kick);
}

void WorkflowWorkload::KickQueue(const std::string& queue) {
  Send(KickCommand{.queue = queue,
                   .bound = 10,
                   .from = random_.Chance(2, 3) ? KickFrom::kDelayed : KickFrom::kBuriedElseDelayed,
                   .takes_sleepers = plan_->has_waits && random_.Chance(1, 4)});
}

void WorkflowWorkload::Approve(const Member& approval) {
  const Routine& routine = *approval.routine;
  const ResultView answer = {.kind = ResultKind::kText,
                             .value = texts_.emplace_back(routine.ResultOf(routine.number))};
  Send(DeleteJobCommand{.jobs = {approval.row.id}, .result = answer});
}

// Most of all a parent whose child is still in the outbox.
void WorkflowWorkload::Cancel() {
  JobId job;
  if (const Member* const any = Pick([](const Member&) { return true; })) job = any->row.id;
  for (const auto& [id, member] : judge_->members()) {
    if (!member.is_gone && member.row.travel == Travel::kFollowUp) job = member.parent;
  }
  if (job != JobId()) Send(DeleteJobCommand{{job}, ReservedJobs::kCancel});
}

void WorkflowWorkload::Purge() {
  const std::string& queue = AnyQueue();
  if (random_.Chance(1, 3)) {
    return Send(DeleteQueueCommand{queue}, [this, name = &queue] { PutOptions(*name); });
  }
  Send(PurgeQueueCommand{.queue = queue,
                         .states = static_cast<uint8_t>(random_.Between(1, 2 * kPurgeFinished - 1)),
                         .forgets_keys = random_.Chance(1, 4)});
}

void WorkflowWorkload::EndWaits() {
  if (judge_->is_recovered()) KickSuspendedJobs();
  for (const auto& [id, member] : judge_->members()) {
    if (!member.is_queued() || (judge_->IsOrphan(member) && !judge_->is_recovered())) continue;
    if (member.queue == plan_->approvals) {
      Approve(member);
    } else if (IsBuried(member.row) && kicks_[id]++ == 0) {
      Kick(member);
    } else if (IsBuried(member.row)) {
      Send(DeleteJobCommand{{id}, ReservedJobs::kRefuse});
    } else if (IsSuspended(member.row) && !HasWakeTime(member.row) && member.fold.open().empty() &&
               member.fold.unread().empty() && !enqueues()) {
      SendMailTo(member);
    }
  }
}

void WorkflowWorkload::KickSuspendedJobs() {
  for (const auto& [id, member] : judge_->members()) {
    if (judge_->IsStranded(member) && stranded_.insert(id).second) {
      forced_wakes_.erase(member.parent);
    }
    if (!member.is_queued() || !IsSuspended(member.row)) continue;
    const uint32_t before = forced_wakes_.try_emplace(id, member.forced_wakes).first->second;
    if (member.forced_wakes == before) Send(KickJobsCommand{{id}});
  }
}

void WorkflowWorkload::PutOptions(const std::string& queue) {
  Send(PutQueueOptionsCommand{.queue = queue, .options = plan_->queues.at(queue)});
}

const WorkflowJudge::Member* WorkflowWorkload::Pick(
    const std::function<bool(const Member&)>& test) const {
  const Member* picked = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, member] : judge_->members()) {
    if (member.is_queued() && test(member) && random_.Below(++seen) == 0) picked = &member;
  }
  return picked;
}

const std::string& WorkflowWorkload::AnyQueue() const {
  const auto place = static_cast<std::ptrdiff_t>(random_.Below(plan_->queues.size()));
  return std::next(plan_->queues.begin(), place)->first;
}

void WorkflowWorkload::Send(const CommandBody& body, const std::function<void()>& then) {
  ++busy_;
  client_->Execute(body, [this, then](const Outcome&) {
    is_set_up_ |= --busy_ == 0;
    ++client_->stats().acknowledged;
    if (then != nullptr) then();
  });
}

}  // namespace holdfast::sim
