#include "tests/cluster/chaos/workflow_worker.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "client/duration.h"
#include "client/status.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/workflow_checkers.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kFlowLease = absl::Seconds(3);
constexpr absl::Duration kFlowSleep = absl::Milliseconds(200);
constexpr absl::Duration kFlowApprovalTtl = absl::Milliseconds(300);

void SetFlowText(const std::string& text, v1::WorkResult* result) {
  result->set_format(v1::RESULT_FORMAT_TEXT);
  result->set_value(text);
}

v1::Step FlowRow(v1::StepKind kind, const std::string& name) {
  v1::Step row;
  row.set_kind(kind);
  row.set_name(name);
  return row;
}

}  // namespace

void FlowLog::Count(const std::string& kind) {
  const absl::MutexLock lock(&mutex_);
  ++result_.checked[kind];
}

void FlowLog::Report(const std::vector<Violation>& found) {
  const absl::MutexLock lock(&mutex_);
  result_.violations.insert(result_.violations.end(), found.begin(), found.end());
}

void FlowLog::SawChild(const v1::Job& child) {
  const absl::MutexLock lock(&mutex_);
  const auto [first, is_new] = children_.try_emplace({child.parent_id(), child.step()}, child.id());
  if (is_new) ++result_.checked["workflow children"];
  if (first->second == child.id()) return;
  result_.violations.push_back(
      {kFlowStepOnceRule, absl::StrCat("job ", child.parent_id(), ": ", child.step(),
                                       " has the children ", first->second, " and ", child.id())});
}

FlowLog::Result FlowLog::Copy() const {
  const absl::MutexLock lock(&mutex_);
  return result_;
}

absl::StatusOr<std::vector<v1::Step>> ReadFlowSteps(const v1::Job& job, PatientClient* client) {
  std::vector<v1::Step> rows;
  v1::ListStepsRequest request;
  request.set_job_id(job.id());
  while (rows.size() < job.step_count()) {
    request.set_offset(static_cast<uint32_t>(rows.size()));
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListSteps, request));
    if (page.steps().empty()) return rows;
    rows.insert(rows.end(), page.steps().begin(), page.steps().end());
  }
  rows.resize(job.step_count());
  return rows;
}

absl::Status ListFlowJobs(const std::string& queue, v1::JobState state, PatientClient* client,
                          std::vector<v1::Job>* jobs) {
  v1::ListJobsRequest request;
  request.set_queue(queue);
  request.set_state(state);
  request.set_view(v1::JOB_VIEW_FULL);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListJobs, request));
    jobs->insert(jobs->end(), page.jobs().begin(), page.jobs().end());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

void FlowWorker::RunSomeJobs(Library library) {
  v1::ReserveRequest request;
  for (const std::string& queue : queues_.work) request.add_queues(queue);
  request.set_max_jobs(4);
  request.set_knows_waits(library == Library::kNew);
  *request.mutable_wait() = ToProto(absl::Milliseconds(300));
  *request.mutable_lease() = ToProto(kFlowLease);
  const auto response = client_.Call(&v1::Holdfast::Stub::Reserve, request);
  if (!response.ok()) return;
  for (const v1::Job& job : response->jobs()) {
    if (job.needs_waits() && library == Library::kOld) {
      log_.Report({{kFlowOldWorkerRule, job.ShortDebugString()}});
    }
    if (!Run(job).ok()) log_.Count("workflow runs cut short");
  }
}

void FlowWorker::Approve() {
  std::vector<v1::Job> jobs;
  // The next round finds whatever a failed call has left.
  ListFlowJobs(queues_.approvals, v1::JOB_STATE_READY, &client_, &jobs).IgnoreError();
  for (const v1::Job& job : jobs) {
    log_.SawChild(job);
    if (job.step().starts_with(kFlowMailPrefix)) {
      if (!mailed_.contains(job.id()) && SendMails(job).ok()) mailed_.insert(job.id());
      continue;
    }
    v1::FinishJobRequest request;
    request.set_request_id(MakeRequestId());
    if (random_.Chance(1, 2)) {
      request.set_job_id(job.id());
    } else {
      request.mutable_key()->set_queue(queues_.approvals);
      request.mutable_key()->set_parent_id(job.parent_id());
      request.mutable_key()->set_step(job.step());
    }
    SetFlowText(FlowApproval(FlowTask::Parse(job.body()).value_or(FlowTask())),
                request.mutable_result());
    if (client_.Call(&v1::Holdfast::Stub::FinishJob, request).ok()) {
      log_.Count("workflow approvals");
    }
  }
}

absl::Status FlowWorker::SendMails(const v1::Job& approval) {
  for (size_t i = 0; i < kFlowMails; ++i) {
    v1::SendMessageRequest request;
    request.set_job_id(approval.parent_id());
    request.set_name(approval.step());
    request.set_request_id(MakeRequestId());
    request.set_message_id(request.request_id());
    SetFlowText(absl::StrCat(i), request.mutable_data());
    // A repeat must add nothing.
    if (random_.Chance(1, 5)) client_.Call(&v1::Holdfast::Stub::SendMessage, request).IgnoreError();
    RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::SendMessage, request).status());
    log_.Count("workflow messages");
  }
  return absl::OkStatus();
}

absl::Status FlowWorker::Run(const v1::Job& job) {
  // A malformed body gives a wrong result, which the root's checker finds.
  Replay replay = {.task = FlowTask::Parse(job.body()).value_or(FlowTask())};
  if (replay.task.depth > 0) log_.SawChild(job);
  ASSIGN_OR_RETURN(const std::vector<v1::Step> rows, ReadFlowSteps(job, &client_));
  if (PlanOfFlow(replay.task).restarts) {
    // If the lease has ended, a later run may have replaced the rows.
    v1::TouchRequest touch;
    *touch.add_leases() = job.lease();
    ASSIGN_OR_RETURN(const auto held, client_.Call(&v1::Holdfast::Stub::Touch, touch));
    RETURN_IF_ERROR(FromRpcStatus(held.results(0).error()));
  }
  log_.Report(CheckFlowSteps(job, rows));
  if (!rows.empty()) log_.Count("workflow replays");
  for (const v1::Step& row : rows) {
    if (row.kind() != v1::STEP_KIND_MESSAGE) {
      replay.last_rows[row.name()] = row;
    } else if (std::ranges::count(replay.mails[row.name()], row.result().value()) == 0) {
      // After a failed call, the approver begins again.
      replay.mails[row.name()].push_back(row.result().value());
    }
  }
  replay.log_micros = job.log_micros();
  replay.seen_steps = static_cast<uint32_t>(rows.size());
  replay.transcript = {job.body()};
  v1::CompleteRequest& ending = replay.ending;
  *ending.mutable_lease() = job.lease();

  const FlowPlan plan = PlanOfFlow(replay.task);
  ASSIGN_OR_RETURN(bool continues, Prepare(plan, &replay));
  for (size_t i = 0; continues && i < plan.steps.size(); ++i) {
    ASSIGN_OR_RETURN(continues, RunStep(plan.steps[i], &replay));
  }
  if (continues && plan.fails) {
    ending.set_mode(v1::COMPLETE_MODE_BURY);
  } else if (continues) {
    SetFlowText(FlowDigest(replay.transcript), ending.mutable_result());
  }
  if (ending.mode() == v1::COMPLETE_MODE_SUSPEND) ending.set_seen_steps(replay.seen_steps);

  if (random_.Chance(1, 100)) return absl::AbortedError("the worker drops the job");
  if (random_.Chance(1, 30)) {
    ending.Clear();
    *ending.mutable_lease() = job.lease();
    ending.set_mode(v1::COMPLETE_MODE_FAIL);
  }
  ending.set_request_id(MakeRequestId());
  // A repeat must add nothing.
  if (random_.Chance(1, 10)) client_.Call(&v1::Holdfast::Stub::Complete, ending).IgnoreError();
  ASSIGN_OR_RETURN(const auto response, client_.Call(&v1::Holdfast::Stub::Complete, ending));
  return FromRpcStatus(response.results(0).error());
}

absl::StatusOr<bool> FlowWorker::RunStep(const FlowStep& step, Replay* replay) {
  if (!step.children.empty()) return AwaitChildren(step, replay);
  const auto stored = replay->last_rows.find(step.name);
  const bool is_stored = stored != replay->last_rows.end();
  if (step.kind == FlowStep::Kind::kSleep) {
    if (is_stored) return true;
    replay->ending.set_mode(v1::COMPLETE_MODE_SUSPEND);
    *replay->ending.mutable_delay() = ToProto(kFlowSleep);
    v1::Step& row = *replay->ending.add_steps() = FlowRow(v1::STEP_KIND_SLEEP, step.name);
    *row.mutable_delay() = ToProto(kFlowSleep);
    return false;
  }
  if (is_stored) {
    replay->transcript.push_back(stored->second.result().value());
    return true;
  }
  replay->transcript.push_back(FlowStepValue(replay->task, step.name));
  v1::Step row = FlowRow(v1::STEP_KIND_VALUE, step.name);
  SetFlowText(replay->transcript.back(), row.mutable_result());
  RETURN_IF_ERROR(Store(row, replay));
  return true;
}

absl::Status FlowWorker::Store(const v1::Step& row, Replay* replay) {
  v1::AddStepsRequest request;
  *request.mutable_lease() = replay->ending.lease();
  request.set_request_id(MakeRequestId());
  *request.add_steps() = row;
  ASSIGN_OR_RETURN(const auto response, client_.Call(&v1::Holdfast::Stub::AddSteps, request));
  RETURN_IF_ERROR(FromRpcStatus(response.results(0).error()));
  ++replay->seen_steps;
  log_.Count("workflow steps stored");
  return absl::OkStatus();
}

absl::StatusOr<bool> FlowWorker::Prepare(const FlowPlan& plan, Replay* replay) {
  v1::CompleteRequest& ending = replay->ending;
  if (plan.has_cleanup && !replay->last_rows.contains("on_abort")) {
    v1::Step row = FlowRow(v1::STEP_KIND_ON_ABORT, "on_abort");
    row.mutable_on_abort()->set_queue(kFlowCleanupQueue);
    row.mutable_on_abort()->mutable_job()->set_body(absl::StrCat(ending.lease().job_id()));
    RETURN_IF_ERROR(Store(row, replay));
  }
  if (!plan.restarts || replay->last_rows.contains("restart")) return true;
  RETURN_IF_ERROR(RunStep({.name = "dropped"}, replay).status());
  ending.set_mode(v1::COMPLETE_MODE_SUSPEND);
  v1::Step& row = *ending.add_steps() = FlowRow(v1::STEP_KIND_RESTART, "restart");
  row.set_restarts(1);
  log_.Count("workflow restarts");
  return false;
}

bool FlowWorker::AwaitChildren(const FlowStep& step, Replay* replay) const {
  using Kind = FlowStep::Kind;
  v1::CompleteRequest& ending = replay->ending;
  for (const auto& [name, task] : step.children) {
    const v1::StepKind last = replay->last_rows[name].kind();
    if (last == v1::STEP_KIND_END) continue;
    ending.set_mode(v1::COMPLETE_MODE_SUSPEND);
    v1::Child& child = *ending.add_children();
    child.set_step(name);
    child.set_resend(last == v1::STEP_KIND_CALL);
    child.mutable_job()->set_body(task.Body());
    if (step.kind == Kind::kTimeout) {
      child.set_queue(queues_.ignored);
      *child.mutable_job()->mutable_ttl() = ToProto(kFlowApprovalTtl);
    } else if (step.kind == Kind::kDeadline) {
      child.set_queue(queues_.ignored);
    } else if (step.kind == Kind::kApproval || step.kind == Kind::kMail) {
      child.set_queue(task.is_doomed ? queues_.ignored : queues_.approvals);
    } else {
      child.set_queue(queues_.Of(task));
    }
  }
  if (!ending.children().empty()) {
    if (step.kind >= Kind::kWindow) AwaitEvent(step, replay);
    return false;
  }
  for (const std::string& mail : replay->mails[step.name]) replay->transcript.push_back(mail);
  for (const FlowStep::Child& child : step.children) {
    const v1::Step& end = replay->last_rows[child.name];
    const bool is_done = end.outcome() == v1::JOB_OUTCOME_DONE;
    replay->transcript.push_back(is_done ? end.result().value()
                                         : v1::JobOutcome_Name(end.outcome()));
    if (is_done) continue;
    log_.Count(step.catches ? "workflow failures: caught" : "workflow failures: not caught");
    if (step.catches) continue;
    ending.set_mode(v1::COMPLETE_MODE_BURY);
    ending.mutable_failure()->set_type("ChildFailed");
    *ending.add_steps() = FlowRow(v1::STEP_KIND_RESET, child.name);
  }
  return ending.steps().empty();
}

void FlowWorker::AwaitEvent(const FlowStep& step, Replay* replay) const {
  using Kind = FlowStep::Kind;
  v1::CompleteRequest& ending = replay->ending;
  const std::vector<v1::Child> children(ending.children().begin(), ending.children().end());
  const auto open = std::ranges::count_if(children, &v1::Child::resend);
  ending.clear_children();
  for (const v1::Child& child : children) {
    if (!child.resend() && open + ending.children_size() < 2) *ending.add_children() = child;
  }
  v1::Wait& wait = *ending.mutable_wait();
  wait.set_open_children(static_cast<uint32_t>(open));
  log_.Count(kFlowWaitsChecked);
  if (step.kind == Kind::kWindow) return wait.set_wake_after(1);
  if (step.kind == Kind::kMail) {
    const size_t received = replay->mails[step.name].size();
    if (received < kFlowMails)
      return wait.set_wake_after(static_cast<uint32_t>(kFlowMails - received));
  } else {
    const std::string name = step.name + ":timeout";
    const v1::Step& timer = replay->last_rows[name];
    if (timer.kind() == v1::STEP_KIND_UNSPECIFIED) {
      v1::Step& row = *ending.add_steps() = FlowRow(v1::STEP_KIND_TIMER, name);
      *row.mutable_delay() = ToProto(kFlowSleep);
      return;
    }
    if (timer.due_micros() > replay->log_micros) return wait.set_wake_at_micros(timer.due_micros());
    *ending.add_steps() = FlowRow(v1::STEP_KIND_FIRED, name);
    log_.Count("workflow timers");
  }
  v1::ChildRef& loser = *ending.add_cancel();
  loser.set_step(step.name);
  loser.set_queue(children.front().queue());
}

}  // namespace holdfast::testing
