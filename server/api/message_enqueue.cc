#include "server/api/message_enqueue.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/container/fixed_array.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/coding.h"
#include "server/api/call_warnings.h"
#include "server/api/message_attributes.h"
#include "server/api/message_batch.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/request_identity.h"
#include "server/api/stack_arena.h"
#include "server/api/validation.h"
#include "server/api/wire_fields.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/warning_log.h"

namespace holdfast {
namespace {

// What a job's record and framing take in a command, roughly.
constexpr size_t kJobBytesHint = 48;

Violation CheckUniqueness(const v1::JobSpec& job, JobSpec* spec) {
  if (!v1::DedupScope_IsValid(job.dedup_scope())) {
    return MakeViolation("dedup_scope",
                         absl::StrCat(static_cast<int>(job.dedup_scope()),
                                      " is not a DedupScope (WINDOW, WAITING, DONE)"));
  }
  if (!v1::OnRepeat_IsValid(job.on_repeat())) {
    return MakeViolation("on_repeat", absl::StrCat(static_cast<int>(job.on_repeat()),
                                                   " is not an OnRepeat (KEEP, REPLACE)"));
  }
  if (job.dedup_scope() == v1::DEDUP_SCOPE_WAITING) spec->dedup_scope = DedupScope::kWaiting;
  if (job.dedup_scope() == v1::DEDUP_SCOPE_DONE) spec->dedup_scope = DedupScope::kDone;
  if (job.on_repeat() == v1::ON_REPEAT_REPLACE) spec->on_repeat = OnRepeat::kReplace;
  const bool has_scope = job.dedup_scope() > v1::DEDUP_SCOPE_WINDOW;
  if (job.dedup_key().empty() && (has_scope || spec->on_repeat == OnRepeat::kReplace)) {
    return MakeViolation(has_scope ? "dedup_scope" : "on_repeat", "requires a dedup_key");
  }
  if (has_scope && spec->dedup_window != LogDuration()) {
    return MakeViolation("dedup_window", "applies only to DEDUP_SCOPE_WINDOW");
  }
  return nullptr;
}

Violation CheckSimpleJobFields(const v1::JobSpec& job, JobSpec* spec) {
  // Generated from queue/model/job_fields.toml (checks). Do not edit.
  spec->priority = job.has_priority() ? job.priority() : 1024;
  if (job.has_delay() && !job.has_run_at()) {
    constexpr SpanRange kRange = {LogDuration(), LogDuration::Seconds(3650 * 86'400)};
    if (auto violation = CheckSpan("delay", job.delay(), kRange, &spec->delay)) return violation;
  }
  if (job.has_lease()) {
    constexpr SpanRange kRange = {kLeaseShortest, kLeaseLongest};
    if (auto violation = CheckSpan("lease", job.lease(), kRange, &spec->lease)) return violation;
  }
  if (job.has_ttl()) {
    constexpr SpanRange kRange = {kTtlShortest, kTtlLongest};
    if (auto violation = CheckSpan("ttl", job.ttl(), kRange, &spec->ttl)) return violation;
  }
  if (job.has_dedup_window()) {
    constexpr SpanRange kRange = {LogDuration::Micros(1), kDedupWindowMax};
    if (auto violation = CheckSpan("dedup_window", job.dedup_window(), kRange, &spec->dedup_window))
      return violation;
  }
  spec->buried = job.buried();
  if (job.has_keep_finished()) {
    if (auto violation = CheckKeepFinished(job.keep_finished(), &spec->keep_seconds))
      return violation;
  }
  if (job.has_max_delay()) {
    constexpr SpanRange kRange = {LogDuration::Micros(1), LogDuration::Seconds(3650 * 86'400)};
    if (auto violation = CheckSpan("max_delay", job.max_delay(), kRange, &spec->max_delay))
      return violation;
  }
  // End of generated code.
  return nullptr;
}

using JobMessages = google::protobuf::RepeatedPtrField<v1::JobSpec>;

size_t BytesHintOf(const std::string& queue, const JobMessages& jobs) {
  size_t bytes_hint = queue.size() + kJobBytesHint;
  for (const v1::JobSpec& job : jobs)
    bytes_hint += job.body().size() + 2 * job.group().size() + kJobBytesHint;
  return bytes_hint;
}

Violation EncodeJobs(const JobMessages& jobs, size_t body_bytes_max, EnqueueEncoder* out) {
  std::string envelope;
  for (int i = 0; i < jobs.size(); ++i) {
    JobSpec spec;
    PayloadView payload;
    Violation violation = CheckJobWithEnvelope(jobs[i], body_bytes_max, &spec, &payload, &envelope);
    if (violation == nullptr && jobs[i].has_restored()) {
      violation = ReadRestoredJob(jobs[i].restored(), &envelope, &spec, &payload);
    }
    if (violation != nullptr) {
      violation->field = absl::StrCat("jobs[", i, "].", violation->field);
      return violation;
    }
    out->Add(spec, payload);
  }
  return nullptr;
}

// Request: EnqueueRequest or EnqueueStreamRequest.
// `sequence`: the number of the request in its series, or 0.
template <class Request>
Violation Encode(uint64_t sequence, const Request& request, size_t body_bytes_max,
                 LogDuration id_lifetime, std::optional<EnqueueEncoder>* out) {
  const std::string& queue = request.queue();
  const auto& jobs = request.jobs();
  RequestIdentity identity;
  if (Violation violation = CheckQueueName("queue", queue)) return violation;
  if (!jobs.empty() || (!request.has_batch() && sequence == 0)) {
    if (Violation violation = CheckItems("jobs", jobs.size())) return violation;
  }
  if (sequence != 0 && request.request_id_in_slot()) {
    return MakeViolation("request_id_in_slot", "cannot be combined with request_sequence");
  }
  if (Violation violation = sequence == 0
                                ? ReadRequestIdentity("Enqueue", queue, request, &identity)
                                : CheckSeriesIdentity(queue, request.request_id(), sequence,
                                                      request.request_id_lifetime(), &identity)) {
    return violation;
  }
  if (id_lifetime != LogDuration()) identity.lifetime = id_lifetime;
  out->emplace(identity, queue, BytesHintOf(queue, jobs));
  if (request.expected_revision() != 0) {
    (*out)->RequireRevision(QueueRevision(request.expected_revision()));
  } else if (request.must_exist()) {
    (*out)->RequireQueue();
  }
  if (Violation violation = EncodeJobs(jobs, body_bytes_max, &**out)) return violation;
  return request.has_batch() ? EncodeBatch(request.batch(), body_bytes_max, &**out) : nullptr;
}

// Whether its EnqueueResult has only the id.
bool IsPlainNewJob(const ItemOutcome& item) {
  return item.code == OutcomeCode::kOk && !item.deduplicated && !item.replaced && !item.state_known;
}

void AppendPlainAcknowledgement(uint64_t sequence, const Outcome& outcome, std::string* out) {
  constexpr size_t kFieldsOnStack = 128;
  absl::FixedArray<char, kFieldsOnStack * WireFields::kFieldBytesMax> buffer(
      (outcome.items.size() + 1) * WireFields::kFieldBytesMax);
  WireFields fields(buffer.data());
  fields.Number(v1::EnqueueAcknowledgement::kSequenceFieldNumber, sequence);
  static_assert(v1::EnqueueResult::kJobIdFieldNumber == 1);
  for (const ItemOutcome& item : outcome.items) {
    fields.Pair(v1::EnqueueAcknowledgement::kResultsFieldNumber, item.job.value(), 0);
  }
  AppendFieldStart(v1::EnqueueStreamResponse::kAcknowledgementsFieldNumber, fields.bytes().size(),
                   out);
  out->append(fields.bytes());
}

}  // namespace

Violation CheckJob(const v1::JobSpec& job, size_t body_bytes_max, JobSpec* spec,
                   PayloadView* payload) {
  if (job.body().size() > body_bytes_max) {
    return MakeViolation(
        "body", absl::StrCat("has ", job.body().size(), " bytes, more than ", body_bytes_max));
  }
  payload->body = job.body();
  if (!job.attributes().empty() || !job.typed_attributes().empty()) {
    if (Violation violation = ReadJobAttributes(job, body_bytes_max, payload)) return violation;
  }
  if (job.dedup_key().size() > kDedupKeyBytesMax) {
    return MakeViolation("dedup_key", absl::StrCat("has ", job.dedup_key().size(),
                                                   " bytes, more than ", kDedupKeyBytesMax));
  }
  if (!job.dedup_key().empty()) {
    spec->dedup_key = payload->dedup_key = job.dedup_key();
    if (job.dedup_scope() == v1::DEDUP_SCOPE_UNSPECIFIED) spec->dedup_scope = DedupScope::kNaming;
  }
  if (!job.group().empty()) {
    if (Violation violation = CheckGroupName("group", job.group())) return violation;
    spec->group = payload->group = job.group();
  }
  if (job.has_run_at()) {
    if (auto violation = CheckRunAt(job.run_at(), &spec->delay)) return violation;
  }
  if (Violation violation = CheckSimpleJobFields(job, spec)) return violation;
  if (spec->max_delay != LogDuration() && job.on_repeat() != v1::ON_REPEAT_REPLACE) {
    return MakeViolation("max_delay", "requires on_repeat to be replace");
  }
  const bool is_plain = job.dedup_scope() == v1::DEDUP_SCOPE_UNSPECIFIED &&
                        job.on_repeat() == v1::ON_REPEAT_UNSPECIFIED;
  return is_plain ? nullptr : CheckUniqueness(job, spec);
}

Violation CheckRunAt(const google::protobuf::Timestamp& time, LogDuration* delay) {
  if (time.nanos() < 0 || time.nanos() > 999'999'999) {
    return MakeViolation("run_at", absl::StrCat("has ", time.nanos(), " ns, outside of 0..1s"));
  }
  const absl::Duration ahead = std::max(TimeUntil(time), absl::ZeroDuration());
  if (ahead > absl::Microseconds(kDelayRange.max.micros())) {
    return MakeViolation(
        "run_at", absl::StrCat("is ", ahead / absl::Hours(24), " days from now, more than 3650"));
  }
  *delay = LogDuration::Micros(absl::ToInt64Microseconds(absl::Ceil(ahead, absl::Microseconds(1))));
  return nullptr;
}

Violation CheckJobWithEnvelope(const v1::JobSpec& job, size_t body_bytes_max, JobSpec* spec,
                               PayloadView* payload, std::string* buffer) {
  Violation violation = CheckJob(job, body_bytes_max, spec, payload);
  if (violation == nullptr && job.has_envelope()) {
    violation = ReadJobEnvelope(job.envelope(), buffer, payload);
  }
  return violation;
}

Violation EncodeFollowUp(const v1::FollowUp& follow_up, size_t body_bytes_max, std::string* out) {
  if (Violation violation = CheckQueueName("queue", follow_up.queue())) return violation;
  if (!follow_up.has_job()) return MakeViolation("job", "is required");
  JobSpec spec;
  PayloadView payload;
  std::string envelope;
  if (Violation violation =
          CheckJobWithEnvelope(follow_up.job(), body_bytes_max, &spec, &payload, &envelope)) {
    violation->field.insert(0, "job.");
    return violation;
  }
  *out = EncodeAddressedJob(follow_up.queue(), spec, payload,
                            follow_up.join_batch() ? JoinsBatch::kYes : JoinsBatch::kNo);
  return nullptr;
}

Violation EncodeEnqueue(const v1::EnqueueRequest& request, size_t body_bytes_max,
                        std::optional<EnqueueEncoder>* out, LogDuration id_lifetime) {
  return Encode(request.request_sequence(), request, body_bytes_max, id_lifetime, out);
}

Violation EncodeEnqueue(const v1::EnqueueStreamRequest& request, size_t body_bytes_max,
                        std::optional<EnqueueEncoder>* out) {
  return Encode(0, request, body_bytes_max, LogDuration(), out);
}

Violation EncodeEnqueue(const v1::EnqueuePendingRequest& request, size_t body_bytes_max,
                        std::string_view caller, LeaseToken token,
                        std::optional<EnqueueEncoder>* out) {
  const std::string& queue = request.queue();
  if (Violation violation = CheckQueueName("queue", queue)) return violation;
  if (Violation violation = CheckItems("jobs", request.jobs_size())) return violation;
  for (int i = 0; i < request.jobs_size(); ++i) {
    if (!request.jobs(i).buried()) continue;
    return MakeViolation(absl::StrCat("jobs[", i, "].buried"), "cannot be set for a pending job");
  }
  constexpr SpanRange kRange = {LogDuration::Seconds(1), kPendingTimeoutMax};
  LogDuration timeout;
  if (auto violation = CheckSpan("timeout", request.timeout(), kRange, &timeout)) return violation;
  RequestIdentity identity;
  const std::string method = "EnqueuePending " + std::string(caller);
  if (auto violation = ReadRequestIdentity(method, queue, request, &identity)) return violation;
  EnqueueEncoder& command = out->emplace(identity, queue, BytesHintOf(queue, request.jobs()));
  command.MakePending({token, timeout == LogDuration() ? kPendingTimeoutDefault : timeout});
  if (request.must_exist()) command.RequireQueue();
  return EncodeJobs(request.jobs(), body_bytes_max, &command);
}

Violation ToCommand(const v1::SettlePendingRequest& request, Command* out) {
  if (request.action() == v1::PENDING_ACTION_UNSPECIFIED ||
      !v1::PendingAction_IsValid(request.action())) {
    return MakeViolation("action",
                         absl::StrCat(static_cast<int>(request.action()),
                                      " is not a PendingAction (RENEW, RELEASE, CANCEL)"));
  }
  auto& command = out->body.emplace<SettlePendingCommand>();
  command.action = static_cast<PendingAction>(request.action() - v1::PENDING_ACTION_RENEW);
  if (Violation violation = CheckItems("jobs", request.jobs_size())) return violation;
  for (const v1::PendingJob& job : request.jobs()) {
    Violation violation = CheckJobId("job_id", job.job_id());
    if (violation == nullptr && job.token() == 0)
      violation = MakeViolation("token", "must not be 0");
    if (violation != nullptr) {
      violation->field = absl::StrCat("jobs[", command.leases.size(), "].", violation->field);
      return violation;
    }
    command.leases.push_back({JobId(job.job_id()), LeaseToken(job.token())});
  }
  // A remembered renewal would not renew.
  if (command.action == PendingAction::kRenew) return nullptr;
  return ReadRequestIdentity("SettlePending", "", request, &out->request);
}

bool IsWholeEnqueue(const v1::EnqueueRequest& request) {
  return !request.per_job_results() && !request.request_id_in_slot() &&
         request.request_sequence() == 0;
}

bool IsWholeEnqueue(const v1::EnqueuePendingRequest& request) {
  return !request.per_job_results() && !request.request_id_in_slot();
}

std::optional<Failure> WholeEnqueueFailure(const ExecuteResult& result, size_t jobs,
                                           absl::FunctionRef<std::string_view(size_t)> group_at) {
  const Outcome& outcome = result.outcome;
  const bool has_run = result.status.ok();
  if (has_run && outcome.items.empty() && outcome.code == OutcomeCode::kGroupFull &&
      outcome.number.refused_place() < jobs) {
    return ItemFailure(outcome, GroupFullAt(outcome.number.group_limit()),
                       group_at(outcome.number.refused_place()));
  }
  if (std::optional<Failure> failure = WholeFailure(result, jobs)) return failure;
  const auto is_added = [](const ItemOutcome& item) { return item.code == OutcomeCode::kOk; };
  if (jobs == 0 || std::ranges::any_of(outcome.items, is_added)) return std::nullopt;
  return ItemFailure(outcome, outcome.items.front(), group_at(0));
}

std::optional<Failure> WholeEnqueueFailure(const ExecuteResult& result, const JobMessages& jobs) {
  const auto group_at = [&jobs](size_t place) -> std::string_view {
    return jobs[static_cast<int>(place)].group();
  };
  return WholeEnqueueFailure(result, static_cast<size_t>(jobs.size()), group_at);
}

Failure TooManyIdempotencyKeys(std::string_view queue, LogDuration dedup_window) {
  Failure failure = FailureOf(OutcomeCode::kRequestTableFull);
  failure.message = absl::StrCat(
      "There is no room to remember another Idempotency-Key for queue ", std::string(queue),
      ", because each one lasts for its dedup window of ",
      absl::FormatDuration(absl::Microseconds(dedup_window.micros())),
      "; nothing was done. Send the key as the job's dedup_key instead, set the queue's dedup "
      "window to 5 minutes, or retry when older keys have expired.");
  return failure;
}

void NoteGuardsOfEnqueue(const Outcome& outcome, std::string_view queue) {
  // The shard has counted a rejection that comes with warnings.
  if (outcome.code == OutcomeCode::kOk || outcome.replayed ||
      (outcome.items.empty() && !outcome.warnings.empty())) {
    return;
  }
  Rejections noted;
  const auto note = [&](std::optional<WarningCause> cause) {
    if (!cause.has_value() || noted.Has(*cause)) return;
    noted.Add(*cause);
    if (const WarningKind* const kind = WarningKindOf(*cause)) NoteWarning(*kind, queue);
  };
  if (outcome.items.empty() && outcome.code == OutcomeCode::kWarningRejected) {
    note(outcome.number.cause());
  }
  for (const ItemOutcome& item : outcome.items) {
    if (item.code == OutcomeCode::kWarningRejected) note(GuardOfItem(item));
  }
}

std::string PackGroupNames(const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs) {
  std::string names;
  const auto has_group = [](const v1::JobSpec& job) { return !job.group().empty(); };
  if (std::none_of(jobs.begin(), jobs.end(), has_group)) return names;
  for (const v1::JobSpec& job : jobs) PutBytes(&names, job.group());
  return names;
}

void FillEnqueueResults(const Outcome& outcome,
                        google::protobuf::RepeatedPtrField<v1::EnqueueResult>* out,
                        std::string_view groups) {
  out->Reserve(static_cast<int>(outcome.items.size()));
  ByteReader names(groups);
  for (const ItemOutcome& item : outcome.items) {
    std::string_view group;
    if (!groups.empty() && !names.Bytes(&group)) group = {};
    v1::EnqueueResult* result = out->Add();
    if (item.code == OutcomeCode::kOk) {
      result->set_job_id(item.job.value());
      result->set_deduplicated(item.deduplicated);
      result->set_replaced(item.replaced);
      if (item.state_known) result->set_existing_state(ToMessage(item.state));
    } else {
      ItemFailure(outcome, item, group).Fill(result->mutable_error());
    }
  }
}

void AppendAcknowledgement(const AcknowledgedMessage& message, const ExecuteResult& result,
                           std::string* out) {
  const Outcome& outcome = result.outcome;
  const std::optional<Failure> failure = WholeFailure(result, message.jobs);
  if (!failure.has_value() && !outcome.replayed && !message.has_batch && outcome.warnings.empty() &&
      std::ranges::all_of(outcome.items, IsPlainNewJob)) {
    return AppendPlainAcknowledgement(message.sequence, outcome, out);
  }
  StackArena arena;
  auto* const acknowledgement = arena.New<v1::EnqueueAcknowledgement>();
  acknowledgement->set_sequence(message.sequence);
  if (failure.has_value()) {
    failure->Fill(acknowledgement->mutable_error());
  } else {
    FillEnqueueResults(outcome, acknowledgement->mutable_results(), message.groups);
    acknowledgement->set_replayed(outcome.replayed);
    FillWarnings(outcome.warnings, acknowledgement->mutable_warnings());
    if (message.has_batch) acknowledgement->set_batch_state(BatchStateAfter(outcome));
  }
  AppendMessageField(v1::EnqueueStreamResponse::kAcknowledgementsFieldNumber, *acknowledgement,
                     out);
}

}  // namespace holdfast
