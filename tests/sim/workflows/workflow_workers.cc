#include "tests/sim/workflows/workflow_workers.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/disk_full.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/ledger.h"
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

std::string EncodeChildOf(JobId parent, const Routine& child) {
  const std::string body = absl::StrCat(child.number);
  const std::string provenance = EncodeProvenance({.step = child.step});
  JobSpec spec;
  spec.ttl = child.ttl;
  PayloadView payload;
  payload.body = body;
  payload.group = spec.group = child.group;
  payload.provenance = provenance;
  return EncodeChild(child.waits_on_failure ? JobRole::kWaitingChild : JobRole::kChild, child.queue,
                     parent, child.step, spec, payload);
}

}  // namespace

std::string_view WorkflowWorkers::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

void WorkflowWorkers::Start() {
  // A second worker goes on while the first waits for a node that is gone.
  for (uint64_t left = random_.Between(1, 2); left > 0; --left) Poll();
}

void WorkflowWorkers::Poll() {
  ReserveRequest request;
  for (const auto& [queue, options] : plan_->queues) {
    if (queue != plan_->approvals) request.queues.push_back(queue);
  }
  request.max = 4;
  request.wait = absl::Microseconds(kReplayPollWait.count());
  request.lease = kReplayLease;
  client_->TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      kReplayPollWait,
      [this](const ExecuteResult& result) {
        for (size_t i = 0; result.status.ok() && i < result.outcome.grants.size(); ++i) {
          Begin(result.outcome.grants[i], result.payloads.at(i).bytes);
        }
        client_->Think(result.status.ok() ? kReplayTakes : kReplayRetriesWithin,
                       [this] { Poll(); });
      });
}

void WorkflowWorkers::Begin(const Grant& grant, std::string_view payload) {
  if (!is_healed_ && random_.Chance(1, 30)) return;  // the worker dies
  const uint64_t number = LeadingNumber(DecodePayload(payload).value().body);
  Task* const task = &tasks_.emplace_back(
      Task{.routine = &plan_->routines.at(number), .held = {grant.job.id, grant.job.token}});
  grant.job.kin.steps == 0 ? Replay(task) : ListSteps(task);
}

void WorkflowWorkers::ListSteps(Task* task) {
  client_->Ask(StepListQuery{.job = task->held.job, .first = task->steps.rows()},
               [this, task](const StepListResult& page) {
                 if (page.jobs.empty()) return;
                 for (const std::string& row : page.step_rows) {
                   task->steps.Add(DecodeStepRow(row).value());
                 }
                 task->steps.rows() < page.jobs[0].job.kin.steps ? ListSteps(task) : Replay(task);
               });
}

void WorkflowWorkers::Replay(Task* task) {
  const Routine& routine = *task->routine;
  CompleteCommand& command = task->complete = {.held = task->held};
  uint64_t value = routine.number;
  const bool has_returned = std::ranges::all_of(
      routine.statements, [&](const auto& next) { return RunStatement(next, &value, task); });
  if (has_returned && runs_[routine.number]++ < routine.failures) {
    command.mode = random_.Chance(1, 2) ? CompleteMode::kBury : CompleteMode::kFail;
    command.failure.message = "failed";
  } else if (has_returned) {
    command.result = {.kind = ResultKind::kText, .value = Keep(routine.ResultOf(value))};
  }
  if (command.mode == CompleteMode::kSuspend) command.seen_steps = task->steps.rows();
  task->request = client_->NewRequest();
  const uint64_t dice = random_.Below(30);
  const auto complete = [this, task] { Complete(task); };
  if (dice == 0 && !is_healed_) return client_->Wait(kOverdueReplayTakes, complete);
  client_->Think(dice < 3 ? kSlowReplayTakes : kReplayTakes, complete);
}

bool WorkflowWorkers::RunStatement(const Routine::Statement& statement, uint64_t* value,
                                   Task* task) {
  if (!statement.children.empty()) return Await(statement, value, task);
  const bool sleeps = statement.kind == Routine::Kind::kSleep;
  if (const StepFold::Decision* const stored = task->steps.Find(statement.name)) {
    if (!sleeps) *value = Mix(*value, stored->value);
    return true;
  }
  if (sleeps) {
    const LogDuration delay = LogDuration::Millis(static_cast<int64_t>(random_.Between(1, 200)));
    task->complete.mode = CompleteMode::kSuspend;
    task->complete.delay = delay;
    AddStep({.kind = StepKind::kSleep, .name = statement.name, .delay = delay}, task);
  } else {
    const std::string result = task->routine->ResultOf(task->routine->ValueOfStep(statement));
    task->complete.mode = CompleteMode::kContinue;
    AddStep({.name = statement.name, .result = {.kind = ResultKind::kText, .value = result}}, task);
  }
  return false;
}

bool WorkflowWorkers::Await(const Routine::Statement& calls, uint64_t* value, Task* task) {
  const auto end_of = [task](const Routine* child) { return task->steps.Find(child->step); };
  const bool has_all = std::ranges::all_of(calls.children, end_of);
  for (const Routine* const child : calls.children) {
    const StepFold::Decision* const end = end_of(child);
    if (end == nullptr || (calls.kind == Routine::Kind::kMap && !has_all)) {
      Suspend(calls, task);
      return false;
    }
    if (end->has_failed && !calls.catches) {
      task->complete.mode = CompleteMode::kBury;
      task->complete.failure.type = "ChildFailed";
      for (const Routine* const other : calls.children) {
        if (end_of(other) == nullptr || !end_of(other)->has_failed) continue;
        AddStep({.kind = StepKind::kReset, .name = other->step}, task);
      }
      return false;
    }
    *value = Mix(*value, end->has_failed ? kCaughtValue : end->value);
  }
  return true;
}

void WorkflowWorkers::Suspend(const Routine::Statement& calls, Task* task) {
  CompleteCommand& command = task->complete;
  command.mode = CompleteMode::kSuspend;
  const auto send = [&](const Routine* child) {
    command.follow_ups.push_back(
        DecodeAddressedJob(Keep(EncodeChildOf(task->held.job, *child))).value());
  };
  std::vector<const Routine*> unsent;
  for (const Routine* const child : calls.children) {
    if (task->steps.Find(child->step) != nullptr) continue;
    task->steps.open().contains(child->step) ? send(child) : unsent.push_back(child);
  }
  for (const Routine* const child : unsent) {
    if (command.follow_ups.size() >= plan_->round_max) break;
    send(child);
    AddStep({.kind = StepKind::kCall, .name = child->step, .queue = child->queue}, task);
  }
}

void WorkflowWorkers::AddStep(const StepView& step, Task* task) {
  task->complete.steps.push_back(Keep(EncodeStep(step)));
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
    return client_->Execute(TouchCommand{{task->held}, {}}, [this, again](const Outcome& touched) {
      if (touched.code == OutcomeCode::kOk) client_->Wait(kReplayWaitsAtLimit, again);
    });
  }
  if (!result.status.ok()) return client_->Think(kReplayRetriesWithin, again);
  ++client_->stats().acknowledged;
  if (result.outcome.code != OutcomeCode::kOk || task->complete.mode != CompleteMode::kContinue) {
    return;
  }
  task->steps.Add(DecodeStep(task->complete.steps[0]).value());
  Replay(task);
}

}  // namespace holdfast::sim
