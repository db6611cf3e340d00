#include "tests/sim/workflows/workflow_workload.h"

#include <cstdint>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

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
  if (dice < 19) {
    const KickFrom from = random_.Chance(2, 3) ? KickFrom::kDelayed : KickFrom::kBuriedElseDelayed;
    return Send(KickCommand{.queue = AnyQueue(), .bound = 10, .from = from});
  }
  // As a backup does. Children, cancels and results then meet in one transfer.
  if (dice < 21) return Send(PutOutboxCommand{.pause = LogDuration::Millis(150)});
  const Member* const job = Pick([&](const Member& member) {
    if (dice < 30) return IsSuspended(member.row);
    return dice < 35 ? IsBuried(member.row) : member.queue == plan_->approvals;
  });
  if (job != nullptr) dice < 35 ? Send(KickJobsCommand{{job->row.id}}) : Approve(*job);
}

void WorkflowWorkload::Approve(const Member& approval) {
  const Routine& routine = *approval.routine;
  const ResultView answer = {.kind = ResultKind::kText,
                             .value = answers_.emplace_back(routine.ResultOf(routine.number))};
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
  for (const auto& [id, member] : judge_->members()) {
    if (!member.is_queued() || (judge_->IsOrphan(member) && !judge_->is_recovered())) continue;
    if (member.queue == plan_->approvals) {
      Approve(member);
    } else if (IsBuried(member.row) && kicks_[id]++ == 0) {
      Send(KickJobsCommand{{id}});
    } else if (IsBuried(member.row)) {
      Send(DeleteJobCommand{{id}, ReservedJobs::kRefuse});
    }
  }
}

void WorkflowWorkload::KickSuspendedJobs() {
  for (const auto& [id, member] : judge_->members()) {
    if (member.is_queued() && IsSuspended(member.row)) Send(KickJobsCommand{{id}});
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
