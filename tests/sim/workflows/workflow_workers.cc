#include "tests/sim/workflows/workflow_workers.h"

#include <cstddef>
#include <utility>

#include "absl/time/time.h"
#include "base/disk_full.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {
namespace {

constexpr LogDuration kReplayLease = LogDuration::Millis(500);
constexpr SimTime kReplayPollWait{500'000};
constexpr SimTime kReplayTakes{10'000};
constexpr SimTime kSlowReplayTakes{150'000};
constexpr SimTime kOverdueReplayTakes{600'000};
constexpr SimTime kReplayRetriesWithin{40'000};
constexpr SimTime kReplayWaitsAtLimit{100'000};
// Short polls would hide a reserve that sleeps through a job.
constexpr SimTime kHealedPollWait{3'000'000};
constexpr SimTime kHealedPollNoticesWithin{2'000'000};

}  // namespace

void WorkflowWorkers::Start() {
  Poll(plan_->has_waits ? Library::kNew : Library::kOld);
  // A second worker goes on while the first waits for a node that is gone.
  if (random_.Chance(1, 3)) return;
  Poll(plan_->has_waits && random_.Chance(1, 4) ? Library::kNew : Library::kOld);
}

void WorkflowWorkers::Poll(Library library) {
  ReserveRequest request;
  for (const auto& [queue, options] : plan_->queues) {
    if (queue != plan_->approvals) request.queues.push_back(queue);
  }
  request.max = 4;
  request.knows_waits = library == Library::kNew;
  const SimTime wait = is_healed_ && request.knows_waits ? kHealedPollWait : kReplayPollWait;
  request.wait = absl::Microseconds(wait.count());
  request.lease = kReplayLease;
  client_->TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      wait,
      [this, library, began = client_->now()](const ExecuteResult& result) {
        const SimTime since = client_->now() - kHealedPollNoticesWithin;
        if (result.status.ok() && result.outcome.grants.empty() && began < since) {
          judge_->JudgeIdleWorker(since);
        }
        for (size_t i = 0; result.status.ok() && i < result.outcome.grants.size(); ++i) {
          Begin(result.outcome.grants[i], result.payloads.at(i).bytes, library);
        }
        client_->Think(result.status.ok() ? kReplayTakes : kReplayRetriesWithin,
                       [this, library] { Poll(library); });
      });
}

void WorkflowWorkers::Begin(const Grant& grant, std::string_view payload, Library library) {
  if (!is_healed_ && random_.Chance(1, 30)) return;  // the worker dies
  const uint64_t number = LeadingNumber(DecodePayload(payload).value().body);
  const Routine& routine = plan_->routines.at(number);
  // An old worker has the same routines, so that a job can get its first new row anywhere.
  const bool uses_waits = library == Library::kNew || routine.needs_waits;
  Task* const task = &tasks_.emplace_back();
  task->run = {.routine = &routine,
               .held = {grant.job.id, grant.job.token},
               .now = grant.job.due + (LogDuration() - kReplayLease),
               .uses_waits = uses_waits,
               .resends = !uses_waits || grant.job.flow.resends_children != 0,
               .has_strays = grant.job.kin.has_strays != 0};
  grant.job.kin.steps == 0 ? Replay(task) : ListSteps(task);
}

void WorkflowWorkers::ListSteps(Task* task) {
  client_->Ask(StepListQuery{.job = task->run.held.job, .first = task->run.steps.rows()},
               [this, task](const StepListResult& page) {
                 if (page.jobs.empty()) return;
                 for (const std::string& row : page.step_rows) {
                   task->run.steps.Add(DecodeStepRow(row).value());
                 }
                 task->run.steps.rows() < page.jobs[0].job.kin.steps ? ListSteps(task)
                                                                     : Replay(task);
               });
}

void WorkflowWorkers::Replay(Task* task) {
  const Routine& routine = *task->run.routine;
  CompleteCommand& command = task->complete = ReplayRoutine(task->run, *plan_, &texts_);
  if (command.mode == CompleteMode::kDelete && runs_[routine.number]++ < routine.failures) {
    command = {.held = task->run.held};
    command.mode = random_.Chance(1, 2) ? CompleteMode::kBury : CompleteMode::kFail;
    command.failure.message = "failed";
  }
  task->request = client_->NewRequest();
  const uint64_t dice = random_.Below(30);
  const auto complete = [this, task] { Complete(task); };
  if (dice == 0 && !is_healed_) return client_->Wait(kOverdueReplayTakes, complete);
  client_->Think(dice < 3 ? kSlowReplayTakes : kReplayTakes, complete);
}

void WorkflowWorkers::Complete(Task* task) {
  const Command command = {.request = task->request, .body = task->complete};
  client_->TryCall(
      [&command](Engine* engine, ExecuteDone done) {
        engine->Execute(command, std::move(done), kNoClient);
      },
      SimTime(0), [this, task](const ExecuteResult& result) { OnCompleted(task, result); });
}

void WorkflowWorkers::OnCompleted(Task* task, const ExecuteResult& result) {
  const auto again = [this, task] { Complete(task); };
  const bool is_outbox_full = result.status.ok() && result.outcome.code == OutcomeCode::kOutboxFull;
  if (is_outbox_full || IsDiskFullError(result.status)) {
    // The shard may remember its rejection.
    if (is_outbox_full) task->request = client_->NewRequest();
    return client_->Execute(TouchCommand{{task->run.held}, {}},
                            [this, again](const Outcome& touched) {
                              if (touched.code == OutcomeCode::kOk)
                                client_->Wait(kReplayWaitsAtLimit, again);
                            });
  }
  if (!result.status.ok()) return client_->Think(kReplayRetriesWithin, again);
  ++client_->stats().acknowledged;
  if (result.outcome.code != OutcomeCode::kOk || task->complete.mode != CompleteMode::kContinue) {
    return;
  }
  if (task->complete.steps.empty()) {
    task->run.has_strays = false;
    return Replay(task);
  }
  // Other rows may have come first, and only the stored row has a timer's deadline.
  const bool is_next = result.outcome.number.steps() == task->run.steps.rows() + 1;
  if (task->run.uses_waits && !is_next) return ListSteps(task);
  task->run.steps.Add(DecodeStep(task->complete.steps[0]).value());
  Replay(task);
}

}  // namespace holdfast::sim
