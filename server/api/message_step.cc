#include "server/api/message_step.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/workflow.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_failure.h"
#include "server/api/message_job.h"
#include "server/api/message_key.h"
#include "server/api/message_note.h"
#include "server/api/message_send.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

static_assert(v1::STEP_KIND_VALUE == static_cast<int>(StepKind::kValue));
static_assert(v1::STEP_KIND_RESET == static_cast<int>(StepKind::kReset));
static_assert(v1::StepKind_MAX == static_cast<int>(kLastStepKind));

// Unlike a job's result, these are refused when they are too large: the caller can still react.
Violation ReadWholeResult(const v1::WorkResult& result, ResultView* out) {
  *out = ToResultView(result);
  return CheckLength("result.value", result.value(), kResultBytesMax);
}

Violation ReadOneStep(const v1::Step& step, StepView* out) {
  if (!v1::StepKind_IsValid(step.kind()) || step.kind() == v1::STEP_KIND_UNSPECIFIED ||
      step.kind() == v1::STEP_KIND_CALL || step.kind() == v1::STEP_KIND_END) {
    return MakeViolation("kind", "must be a StepKind other than STEP_KIND_CALL and STEP_KIND_END");
  }
  *out = {.kind = static_cast<StepKind>(step.kind()), .name = step.name()};
  if (Violation violation = CheckStepName("name", step.name())) return violation;
  if (Violation violation = CheckSpan("delay", step.delay(), kDelayRange, &out->delay)) {
    return violation;
  }
  if (out->kind == StepKind::kTimer && step.has_due_time()) {
    if (Violation violation = CheckRunAt(step.due_time(), &out->delay)) {
      violation->field = "due_time";
      return violation;
    }
  }
  if (HasStepFailure(out->kind)) out->failure = ToFailureText(step.failure(), 1);
  if (!step.has_result()) return nullptr;
  if (!HasStepResult(out->kind)) {
    return MakeViolation("result", "requires a kind that has one, such as STEP_KIND_VALUE");
  }
  return ReadWholeResult(step.result(), &out->result);
}

Violation CheckChildJob(const v1::JobSpec& job, size_t body_bytes_max, JobSpec* spec,
                        PayloadView* payload, std::string* provenance) {
  if (!job.dedup_key().empty()) {
    return MakeViolation("dedup_key", "cannot be set for a child, which has only one parent");
  }
  if (job.buried()) return MakeViolation("buried", "cannot be set for a child");
  return CheckJobWithEnvelope(job, body_bytes_max, spec, payload, provenance);
}

Violation EncodeChildMessage(const v1::Child& child, JobId parent, size_t body_bytes_max,
                             std::string* out) {
  if (Violation violation = CheckStepName("step", child.step())) return violation;
  if (Violation violation = CheckQueueName("queue", child.queue())) return violation;
  if (Violation violation = CheckLength("digest", child.digest(), kStepDigestBytesMax)) {
    return violation;
  }
  if (!child.has_job()) return MakeViolation("job", "is required");
  JobSpec spec;
  PayloadView payload;
  std::string envelope;
  if (Violation violation =
          CheckChildJob(child.job(), body_bytes_max, &spec, &payload, &envelope)) {
    violation->field.insert(0, "job.");
    return violation;
  }
  Provenance provenance = DecodeProvenance(payload.provenance).value();
  provenance.step = child.step();
  const std::string with_step = EncodeProvenance(provenance);
  payload.provenance = with_step;
  const JobRole role = child.wait_on_failure() ? JobRole::kWaitingChild : JobRole::kChild;
  *out = EncodeChild(role, child.queue(), parent, child.step(), spec, payload);
  return nullptr;
}

Violation CheckResend(const CompleteCommand& command) {
  if (command.mode != CompleteMode::kSuspend) {
    return MakeViolation("resend", "requires a Complete with the mode COMPLETE_MODE_SUSPEND");
  }
  if (!command.wait.has_value() || command.wait->resent < command.wait->open_children)
    return nullptr;
  return MakeViolation("resend", "is set for more children than wait.open_children");
}

Violation CheckListSize(std::string_view field, int items, size_t items_max) {
  if (static_cast<size_t>(items) <= items_max) return nullptr;
  return MakeViolation(std::string(field),
                       absl::StrCat("has ", items, " items, more than ", items_max));
}

}  // namespace

Violation CheckStepName(std::string_view field, std::string_view name) {
  if (name.empty()) return MakeViolation(std::string(field), "must not be empty");
  return CheckLabel(field, name, kStepNameBytesMax);
}

Violation ReadSteps(const google::protobuf::RepeatedPtrField<v1::Step>& steps, EncodedParts* parts,
                    CompleteCommand* out) {
  if (Violation violation = CheckListSize("steps", steps.size(), kStepsPerCommandMax)) {
    return violation;
  }
  for (int i = 0; i < steps.size(); ++i) {
    StepView step;
    Violation violation = ReadOneStep(steps[i], &step);
    if (violation == nullptr) violation = ReadStepExtras(steps[i], parts, &step);
    if (violation != nullptr) {
      violation->field = absl::StrCat("steps[", i, "].", violation->field);
      return violation;
    }
    out->steps.push_back(parts->emplace_back(EncodeStep(step)));
    if (step.kind == StepKind::kTimer && out->wait.has_value()) {
      out->wait->wake_in = std::min(out->wait->wake_in.value_or(step.delay), step.delay);
    }
  }
  return CheckRestartSteps(*out);
}

Violation ReadChildren(const google::protobuf::RepeatedPtrField<v1::Child>& children,
                       size_t body_bytes_max, EncodedParts* parts, CompleteCommand* out) {
  if (Violation violation = CheckListSize("children", children.size(), kChildrenMax)) {
    return violation;
  }
  std::set<std::string_view> names;
  for (int i = 0; i < children.size(); ++i) {
    const v1::Child& child = children[i];
    std::string& bytes = parts->emplace_back();
    Violation violation = EncodeChildMessage(child, out->held.job, body_bytes_max, &bytes);
    if (violation == nullptr && !names.insert(child.step()).second) {
      violation = MakeViolation("step", "is the step of an earlier child");
    }
    if (violation == nullptr && child.resend()) violation = CheckResend(*out);
    if (violation != nullptr) {
      violation->field = absl::StrCat("children[", i, "].", violation->field);
      return violation;
    }
    auto place = out->follow_ups.end();
    if (child.resend() && out->wait.has_value())
      place = out->follow_ups.begin() + out->wait->resent++;
    out->follow_ups.insert(place, DecodeAddressedJob(bytes).value());
    if (child.resend()) continue;
    out->steps.push_back(parts->emplace_back(EncodeStep({.kind = StepKind::kCall,
                                                         .name = child.step(),
                                                         .queue = child.queue(),
                                                         .digest = child.digest()})));
  }
  return nullptr;
}

Violation ReadCancels(const google::protobuf::RepeatedPtrField<v1::ChildRef>& children,
                      EncodedParts* parts, CompleteCommand* out) {
  if (Violation violation = CheckListSize("cancel", children.size(), kChildrenMax))
    return violation;
  // The handler may clean up once it has the child's end, so the descendants must stop first.
  JobSpec awaited;
  awaited.priority = kAwaitedCancelPriority;
  for (int i = 0; i < children.size(); ++i) {
    const v1::ChildRef& child = children[i];
    Violation violation = CheckStepName("step", child.step());
    if (violation == nullptr) violation = CheckQueueName("queue", child.queue());
    if (violation != nullptr) {
      violation->field = absl::StrCat("cancel[", i, "].", violation->field);
      return violation;
    }
    const std::string& bytes = parts->emplace_back(
        EncodeChild(JobRole::kCancel, child.queue(), out->held.job, child.step(), awaited));
    out->follow_ups.push_back(DecodeAddressedJob(bytes).value());
  }
  return nullptr;
}

Violation ToCommand(const v1::FinishJobRequest& request, Command* out) {
  auto& command = out->body.emplace<DeleteJobCommand>();
  if (!request.has_key()) {
    if (Violation violation = CheckJobId("job_id", request.job_id())) return violation;
    command.jobs = {JobId(request.job_id())};
  } else if (request.job_id() != 0) {
    return MakeViolation("key", "cannot be combined with job_id; set only one of them");
  } else if (Violation violation = CheckJobKey(request.key())) {
    return violation;
  }
  ResultView& result = command.result.emplace();
  if (request.has_result()) {
    if (Violation violation = ReadWholeResult(request.result(), &result)) return violation;
  }
  return ReadRequestIdentity("FinishJob", request.key().queue(), request, &out->request);
}

absl::Status FillStep(std::string_view row, size_t result_bytes_max, LogDuration shift,
                      v1::Step* out) {
  ASSIGN_OR_RETURN(const StepView step, DecodeStepRow(row));
  out->set_kind(static_cast<v1::StepKind>(step.kind));
  out->set_name(step.name.data(), step.name.size());
  FillTime(step.time, shift, out->mutable_time());
  out->set_log_micros(step.time.micros());
  if (step.result.kind != ResultKind::kNone) {
    FillWorkResult(step.result, result_bytes_max, out->mutable_result());
  }
  if (step.kind == StepKind::kSleep) FillSpan(step.delay, out->mutable_delay());
  if (step.kind == StepKind::kTimer) {
    FillSpan(step.delay, out->mutable_delay());
    FillTime(step.time + step.delay, shift, out->mutable_due_time());
    out->set_due_micros((step.time + step.delay).micros());
  }
  if (step.kind == StepKind::kCall) {
    out->set_queue(step.queue.data(), step.queue.size());
    out->set_digest(step.digest.data(), step.digest.size());
  }
  FillStepExtras(step, out);
  out->set_child_id(step.child.value());
  out->set_outcome(static_cast<v1::JobOutcome>(step.ending));
  if (step.failure.empty()) return absl::OkStatus();
  v1::FailureReport* const failure = out->mutable_failure();
  failure->set_type(std::string(step.failure.type));
  failure->set_message(std::string(step.failure.message));
  failure->set_stack(std::string(step.failure.stack));
  failure->set_worker(std::string(step.failure.worker));
  return absl::OkStatus();
}

}  // namespace holdfast
