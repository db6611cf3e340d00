#include "server/api/message_send.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "queue/model/workflow.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_key.h"
#include "server/api/message_note.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/engine/codec/addressed_job_codec.h"

namespace holdfast {
namespace {

Violation ReadJobToStart(const v1::SendMessageRequest& request, size_t body_bytes_max,
                         EncodedParts* parts, SendCommand* out) {
  const std::string& key = request.key().dedup_key();
  if (key.empty()) return MakeViolation("or_enqueue", "requires key.dedup_key");
  v1::JobSpec job = request.or_enqueue();
  if (!job.dedup_key().empty() && job.dedup_key() != key) {
    return MakeViolation("or_enqueue.dedup_key", "differs from key.dedup_key; leave it empty");
  }
  if (job.on_repeat() == v1::ON_REPEAT_REPLACE) {
    return MakeViolation("or_enqueue.on_repeat",
                         "cannot be replace: the earlier job gets the message");
  }
  job.set_dedup_key(key);
  if (job.dedup_scope() == v1::DEDUP_SCOPE_UNSPECIFIED && !job.has_dedup_window()) {
    job.set_dedup_scope(v1::DEDUP_SCOPE_DONE);
  }
  JobSpec spec;
  PayloadView payload;
  std::string envelope;
  if (Violation violation = CheckJobWithEnvelope(job, body_bytes_max, &spec, &payload, &envelope)) {
    violation->field.insert(0, "or_enqueue.");
    return violation;
  }
  const std::string& bytes = parts->emplace_back(EncodeAddressedJob(out->queue, spec, payload));
  out->follow_ups.push_back(DecodeAddressedJob(bytes).value());
  return nullptr;
}

Violation ReadCleanupStep(const v1::Step& step, EncodedParts* parts, StepView* out) {
  if (!step.has_on_abort()) return MakeViolation("on_abort", "is required");
  if (step.on_abort().join_batch()) return MakeViolation("on_abort.join_batch", "must be false");
  std::string& bytes = parts->emplace_back();
  if (Violation violation = EncodeFollowUp(step.on_abort(), kCleanupBytesMax, &bytes)) {
    violation->field.insert(0, "on_abort.");
    return violation;
  }
  out->cleanup = bytes;
  out->digest = step.digest();
  if (Violation violation = CheckLength("on_abort", bytes, kCleanupBytesMax)) return violation;
  return CheckLength("digest", step.digest(), kStepDigestBytesMax);
}

}  // namespace

Violation ToCommand(const v1::SendMessageRequest& request, size_t body_bytes_max,
                    EncodedParts* parts, Command* out) {
  auto& command = out->body.emplace<SendCommand>();
  if (!request.has_key()) {
    if (Violation violation = CheckJobId("job_id", request.job_id())) return violation;
    command.job = JobId(request.job_id());
  } else if (request.job_id() != 0) {
    return MakeViolation("key", "cannot be combined with job_id; set only one of them");
  } else {
    if (Violation violation = CheckJobKey(request.key())) return violation;
    command.queue = request.key().queue();
    command.key = parts->emplace_back(DedupKeyOf(request.key()));
  }
  if (Violation violation = CheckStepName("name", request.name())) return violation;
  if (Violation violation = CheckLength("message_id", request.message_id(), kMessageIdBytesMax)) {
    return violation;
  }
  if (Violation violation = CheckLength("data.value", request.data().value(), kResultBytesMax)) {
    return violation;
  }
  command.step = parts->emplace_back(
      EncodeStep({.kind = StepKind::kMessage,
                  .name = request.name(),
                  .result = request.has_data() ? ToResultView(request.data()) : ResultView(),
                  .message_id = request.message_id()}));
  if (request.has_or_enqueue()) {
    if (Violation violation = ReadJobToStart(request, body_bytes_max, parts, &command)) {
      return violation;
    }
  }
  return ReadRequestIdentity("SendMessage", request.key().queue(), request, &out->request);
}

Violation ReadStepExtras(const v1::Step& step, EncodedParts* parts, StepView* out) {
  if (out->kind == StepKind::kOnAbort) return ReadCleanupStep(step, parts, out);
  if (step.has_on_abort()) return MakeViolation("on_abort", "requires STEP_KIND_ON_ABORT");
  if (out->kind == StepKind::kMessage) {
    out->message_id = step.message_id();
    return CheckLength("message_id", step.message_id(), kMessageIdBytesMax);
  }
  if (out->kind != StepKind::kRestart) return nullptr;
  out->restarts = step.restarts();
  if (step.restarts() == 0) return MakeViolation("restarts", "must not be 0");
  if (static_cast<size_t>(step.received_ids_size()) > kReceivedIdsMax) {
    return MakeViolation("received_ids", absl::StrCat("has ", step.received_ids_size(),
                                                      " items, more than ", kReceivedIdsMax));
  }
  for (const std::string& id : step.received_ids()) {
    if (Violation violation = CheckLength("received_ids", id, kMessageIdBytesMax)) return violation;
    out->received_ids.emplace_back(id);
  }
  return nullptr;
}

void FillStepExtras(const StepView& step, v1::Step* out) {
  if (!step.message_id.empty()) out->set_message_id(std::string(step.message_id));
  out->set_restarts(step.restarts);
  for (const std::string_view id : step.received_ids) out->add_received_ids(std::string(id));
  out->set_steps_dropped(step.kept.has_value() && step.kept->empty());
  if (step.kind != StepKind::kOnAbort) return;
  out->set_queue(std::string(step.queue));
  out->set_digest(std::string(step.digest));
}

Violation CheckRestartSteps(const CompleteCommand& command) {
  const bool restarts = IsRestart(command);
  for (size_t i = restarts ? 1 : 0; i < command.steps.size(); ++i) {
    const StepKind kind = KindOfStep(command.steps[i]);
    if (kind != StepKind::kRestart && (kind != StepKind::kMessage || restarts)) continue;
    return MakeViolation(absl::StrCat("steps[", i, "].kind"),
                         kind == StepKind::kRestart
                             ? "can be RESTART only in the first step of a suspension"
                             : "can be MESSAGE only after a RESTART; use SendMessage");
  }
  return nullptr;
}

}  // namespace holdfast
