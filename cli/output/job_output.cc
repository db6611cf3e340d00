#include "cli/output/job_output.h"

#include <unistd.h>

#include <sstream>
#include <type_traits>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/values.h"
#include "cli/output/history_output.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"

namespace holdfast {
namespace {

using nlohmann::json;

std::string DurationText(const google::protobuf::Duration& duration) {
  return absl::FormatDuration(FromProto(duration));
}

// One "name: value" line, nothing if there is no value.
void AppendLine(std::string* out, const std::string& name, const std::string& value) {
  if (!value.empty()) absl::StrAppend(out, Printable(name), ": ", Printable(value), "\n");
}

std::string Number(uint64_t value) { return value == 0 ? "" : absl::StrCat(value); }

json RetryJson(const v1::RetryPolicy& retry) {
  return {{"max_attempts", retry.max_attempts()},
          {"backoff_min", DurationText(retry.backoff_min())},
          {"backoff_max", DurationText(retry.backoff_max())},
          {"multiplier_percent", retry.multiplier_percent()}};
}

void AppendRetry(std::string* out, const v1::RetryPolicy& retry) {
  AppendLine(out, "max attempts", Number(retry.max_attempts()));
  const std::string shortest = DurationText(retry.backoff_min());
  std::string longest = DurationText(retry.backoff_max());
  if (longest == "0" && shortest != "0") {
    longest = absl::FormatDuration(absl::Microseconds(kBackoffLongest.micros()));
  }
  AppendLine(out, "backoff",
             absl::StrCat(shortest, " to ", longest, ", x", retry.multiplier_percent(), "%"));
}

std::string CauseText(v1::FailureCause cause) {
  switch (cause) {
    case v1::FAILURE_CAUSE_FAILED:
      return "failed";
    case v1::FAILURE_CAUSE_BURIED:
      return "buried";
    case v1::FAILURE_CAUSE_LEASE_EXPIRED:
      return "lease_expired";
    case v1::FAILURE_CAUSE_WORKER_LOST:
      return "worker_lost";
    default:
      return "unknown";
  }
}

json FailureRecordJson(const v1::FailureRecord& record) {
  return {{"number", record.number()},       {"cause", CauseText(record.cause())},
          {"time", TimeText(record.time())}, {"attempt", record.attempt()},
          {"type", record.type()},           {"message", record.message()},
          {"stack", record.stack()},         {"worker", record.worker()}};
}

void AppendFailureRecord(std::string* out, const v1::FailureRecord& record) {
  absl::StrAppend(out, "failure ", record.number(), ": ", FailureSummary(record), "\n");
  AppendLine(out, "  time", TimeText(record.time()));
  AppendLine(out, "  attempt", Number(record.attempt()));
  AppendLine(out, "  worker", record.worker());
  std::istringstream stack(record.stack());
  for (std::string line; std::getline(stack, line);) {
    absl::StrAppend(out, "  | ", PrintableLines(line), "\n");
  }
}

std::string HolderText(const v1::JobHolder& holder) {
  const std::string& name =
      holder.worker().name().empty() ? holder.address() : holder.worker().name();
  return absl::StrCat(name.empty() ? "a worker" : name, " at node ", holder.node_id());
}

json OriginJson(const v1::JobOrigin& origin) {
  json out = {{"queue", origin.queue()},
              {"job_id", origin.job_id()},
              {"create_time", TimeText(origin.create_time())},
              {"leave_time", TimeText(origin.leave_time())},
              {"reason", ReasonText(origin.reason())},
              {"attempts", origin.attempts()},
              {"failures", origin.failures()}};
  if (origin.first_job_id() == 0) return out;
  out["first_job_id"] = origin.first_job_id();
  out["first_create_time"] = TimeText(origin.first_create_time());
  out["earlier_attempts"] = origin.earlier_attempts();
  return out;
}

void AddTypedPartsJson(const v1::Job& job, json* out) {
  for (const v1::TypedAttribute& each : job.typed_attributes()) {
    json attribute = {{"name", each.name()}, {"type", each.type()}};
    attribute[IsShownAsBase64(each) ? "value_base64" : "value"] = TypedValueText(each);
    (*out)["typed_attributes"].push_back(attribute);
  }
  if (!job.has_envelope()) return;
  (*out)["envelope"] = {{"sender", job.envelope().sender()},
                        {"trace_header", job.envelope().trace_header()},
                        {"dedup_id", job.envelope().dedup_id()}};
}

void AddWorkflowPartsJson(const v1::Job& job, json* out) {
  if (job.has_suspend_time()) (*out)["suspend_time"] = TimeText(job.suspend_time());
  if (job.has_wake_time()) (*out)["wake_time"] = TimeText(job.wake_time());
  if (job.wake_after() > 0) (*out)["wake_after"] = job.wake_after();
  if (job.needs_waits()) (*out)["needs_waits"] = true;
  if (job.set_aside()) (*out)["set_aside"] = true;
  if (job.unread_messages() > 0) (*out)["unread_messages"] = job.unread_messages();
  if (job.open_children() > 0) (*out)["open_children"] = job.open_children();
  if (job.step_count() > 0) (*out)["step_count"] = job.step_count();
  if (job.parent_id() != 0) (*out)["parent_id"] = job.parent_id();
  if (!job.step().empty()) (*out)["step"] = job.step();
}

void AppendWorkflowParts(std::string* out, const v1::Job& job) {
  AppendLine(out, "suspended since", TimeText(job.suspend_time()));
  AppendLine(out, "next timer", TimeText(job.wake_time()));
  if (job.set_aside()) AppendLine(out, "set aside", "for a worker with a newer library");
  AppendLine(out, "unread messages", Number(job.unread_messages()));
  AppendLine(out, "open children", Number(job.open_children()));
  if (job.step_count() > 0) {
    AppendLine(out, "steps", absl::StrCat("see holdfast jobs tree ", job.id()));
  }
  AppendLine(out, "parent", Number(job.parent_id()));
  AppendLine(out, "parent's step", job.step());
}

void AppendTypedParts(std::string* out, const v1::Job& job) {
  for (const v1::TypedAttribute& each : job.typed_attributes()) {
    absl::StrAppend(out, "attribute ", Printable(each.name()), " (", Printable(each.type()),
                    IsShownAsBase64(each) ? ", base64): " : "): ", Printable(TypedValueText(each)),
                    "\n");
  }
  AppendLine(out, "sender", job.envelope().sender());
  AppendLine(out, "trace header", job.envelope().trace_header());
  AppendLine(out, "dedup id", job.envelope().dedup_id());
}

void AppendOrigin(std::string* out, const v1::JobOrigin& origin) {
  AppendLine(out, "origin", absl::StrCat("job ", origin.job_id(), " of queue ", origin.queue()));
  AppendLine(out, "  reason", ReasonText(origin.reason()));
  AppendLine(out, "  created", TimeText(origin.create_time()));
  AppendLine(out, "  left", TimeText(origin.leave_time()));
  AppendLine(out, "  attempts", Number(origin.attempts()));
  AppendLine(out, "  failures", Number(origin.failures()));
  AppendLine(out, "  first job", Number(origin.first_job_id()));
}

std::string BatchStateWord(const v1::Batch& batch) {
  return EnumWord(v1::BatchState_Name(batch.state()), "BATCH_STATE_");
}

void AppendBatch(std::string* out, const v1::Batch& batch, const std::string& indent) {
  AppendLine(out, indent + "queue", batch.queue());
  AppendLine(out, indent + "state", BatchStateText(batch));
  if (batch.strict()) AppendLine(out, indent + "strict", "on");
  AppendLine(out, indent + "total", absl::StrCat(batch.total()));
  AppendLine(out, indent + "pending", absl::StrCat(batch.pending()));
  AppendLine(out, indent + "done", absl::StrCat(batch.done()));
  AppendLine(out, indent + "failed", absl::StrCat(batch.failed()));
  AppendLine(out, indent + "cancelled", absl::StrCat(batch.cancelled()));
  AppendLine(out, indent + "created", TimeText(batch.create_time()));
  AppendLine(out, indent + "ended", TimeText(batch.end_time()));
}

bool ShowsFinishedJobs(const v1::Queue& queue) {
  return queue.counts().finished() > 0 || FromProto(queue.keep_finished()) > absl::ZeroDuration();
}

// The server sends most enums always, so their default counts as absent.
template <class Row>
bool HasOption(const v1::Queue& queue, const Row& option) {
  if constexpr (std::is_enum_v<typename Row::Value>) {
    const int number = v1::Queue::GetReflection()->GetEnumValue(queue, QueueField(option.name));
    return number != 0 && number != static_cast<int>(option.Default()) + 1;
  } else if constexpr (std::is_same_v<typename Row::Value, QueueLabels>) {
    return !queue.labels().empty();
  } else {
    return v1::Queue::GetReflection()->HasField(queue, QueueField(option.name));
  }
}

template <class Row>
json OptionJson(const v1::Queue& queue, const Row& option) {
  using Value = typename Row::Value;
  const google::protobuf::Reflection& reflection = *v1::Queue::GetReflection();
  const google::protobuf::FieldDescriptor* const field = QueueField(option.name);
  if constexpr (std::is_same_v<Value, LogDuration>) {
    google::protobuf::Duration span;
    span.CopyFrom(reflection.GetMessage(queue, field));
    return DurationText(span);
  } else if constexpr (std::is_same_v<Value, uint64_t>) {
    return reflection.GetUInt64(queue, field);
  } else if constexpr (std::is_same_v<Value, bool>) {
    return reflection.GetBool(queue, field);
  } else if constexpr (std::is_enum_v<Value>) {
    auto place = static_cast<size_t>(reflection.GetEnumValue(queue, field)) - 1;
    if (place >= option.range.size()) place = static_cast<size_t>(option.Default());
    return std::string(option.range.words[place]);
  } else if constexpr (std::is_same_v<Value, std::string>) {
    return reflection.GetString(queue, field);
  } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
    return RetryJson(queue.retry_policy());
  } else if constexpr (std::is_same_v<Value, QueueLabels>) {
    return SortedQueueLabels(queue);
  } else {
    static_assert(std::is_same_v<Value, RateLimit>);
    return RateLimitJson(QueueRate(queue, option.name));
  }
}

template <class Row>
void AppendOption(std::string* out, const v1::Queue& queue, const Row& option) {
  using Value = typename Row::Value;
  const std::string name = absl::StrReplaceAll(std::string(option.name), {{"_", " "}});
  if constexpr (std::is_same_v<Value, RetryPolicy>) {
    AppendRetry(out, queue.retry_policy());
    if (queue.retry_policy_is_default()) AppendLine(out, name, "the cluster's default");
  } else if constexpr (std::is_same_v<Value, RateLimit>) {
    if (!HasOption(queue, option)) return;
    AppendLine(out, name, RateLimitText(QueueRate(queue, option.name)));
  } else if constexpr (std::is_same_v<Value, ExpiryAction>) {
    // The ttl and its action share a line.
    if (FromProto(queue.ttl()) <= absl::ZeroDuration()) return;
    const bool deletes = queue.expiry_action() == v1::EXPIRY_ACTION_DELETE;
    AppendLine(out, "ttl",
               DurationText(queue.ttl()) + (deletes ? ", then deleted" : ", then buried"));
  } else if constexpr (std::is_same_v<Value, bool>) {
    if (HasOption(queue, option)) AppendLine(out, name, "on");
  } else if constexpr (std::is_same_v<Value, QueueLabels>) {
    for (const auto& [key, value] : SortedQueueLabels(queue)) {
      absl::StrAppend(out, "label ", Printable(key), ": ", Printable(value), "\n");
    }
  } else if (HasOption(queue, option) || (!std::is_enum_v<Value> && option.Default() != Value())) {
    const json value = OptionJson(queue, option);
    AppendLine(out, name, value.is_string() ? value.get<std::string>() : value.dump());
  }
}

}  // namespace

std::string ErrorText(const std::string& type, const std::string& message) {
  // A failed push has the type "HTTP 500" and the message "HTTP 500 from NAME: ...".
  if (type.empty() || message.starts_with(type + " from ") || message.starts_with(type + " to ")) {
    return message;
  }
  return message.empty() ? type : absl::StrCat(type, ": ", message);
}

std::string FailureSummary(const v1::FailureRecord& record) {
  std::string text = CauseText(record.cause());
  const std::string error = ErrorText(record.type(), record.message());
  if (!error.empty()) absl::StrAppend(&text, ": ", error);
  return Printable(text);
}

json WorkerIdentityJson(const v1::WorkerIdentity& worker) {
  return {{"name", worker.name()},
          {"version", worker.version()},
          {"start_time", TimeText(worker.start_time())}};
}

json BatchJson(const v1::Batch& batch) {
  json out = {{"queue", batch.queue()},         {"name", batch.name()},
              {"state", BatchStateWord(batch)}, {"cancel_requested", batch.cancel_requested()},
              {"total", batch.total()},         {"pending", batch.pending()},
              {"done", batch.done()},           {"failed", batch.failed()},
              {"cancelled", batch.cancelled()}, {"create_time", TimeText(batch.create_time())}};
  if (batch.strict()) out["strict"] = true;
  if (batch.has_end_time()) out["end_time"] = TimeText(batch.end_time());
  return out;
}

std::string BatchStateText(const v1::Batch& batch) {
  return BatchStateWord(batch) + (batch.cancel_requested() ? ", cancelled" : "");
}

std::string BatchText(const v1::Batch& batch) {
  std::string out;
  AppendLine(&out, "batch", batch.name());
  AppendBatch(&out, batch, "");
  return out;
}

json JobJson(const v1::Job& job) {
  json out = {{"id", job.id()},
              {"queue", job.queue()},
              {"state", StateText(job.state())},
              {"priority", job.priority()},
              {"attempts", job.attempts()},
              {"failures", job.failures()},
              {"losses", job.losses()},
              {"payload_bytes", job.payload_bytes()},
              {"attributes", json::object()}};
  for (const auto& [name, value] : job.attributes()) out["attributes"][name] = value;
  AddTypedPartsJson(job, &out);
  AddWorkflowPartsJson(job, &out);
  if (!job.group().empty()) out["group"] = job.group();
  if (!job.batch().empty()) out["batch"] = job.batch();
  if (job.has_origin()) out["origin"] = OriginJson(job.origin());
  if (job.has_ended_batch()) out["ended_batch"] = BatchJson(job.ended_batch());
  if (!job.dedup_key().empty()) out["dedup_key"] = job.dedup_key();
  if (job.has_lease()) {
    out["lease"] = LeaseText(job.lease());
    out["token"] = job.lease().token();
    out["lease_expire_time"] = TimeText(job.lease_expire_time());
    if (job.has_lease_remaining()) out["lease_remaining"] = DurationText(job.lease_remaining());
  }
  if (job.cancel_requested()) out["cancel_requested"] = true;
  if (job.has_holder()) {
    const v1::JobHolder& holder = job.holder();
    out["holder"] = {{"node_id", holder.node_id()},
                     {"address", holder.address()},
                     {"worker", WorkerIdentityJson(holder.worker())}};
  }
  out["lease_duration"] = DurationText(job.lease_duration());
  out["create_time"] = TimeText(job.create_time());
  if (job.has_pending_until()) out["pending_until"] = TimeText(job.pending_until());
  if (job.has_ready_time()) out["ready_time"] = TimeText(job.ready_time());
  if (job.has_expire_time()) out["expire_time"] = TimeText(job.expire_time());
  if (job.has_bury_time()) out["bury_time"] = TimeText(job.bury_time());
  if (job.state() == v1::JOB_STATE_BURIED) out["buried_reason"] = ReasonText(job.buried_reason());
  for (const v1::FailureRecord& record : job.failure_records()) {
    out["failure_records"].push_back(FailureRecordJson(record));
  }
  AddJobHistoryJson(job, &out);
  if (IsUtf8(job.body())) {
    out["body"] = job.body();
  } else {
    out["body_base64"] = absl::Base64Escape(job.body());
  }
  return out;
}

std::string JobStateText(const v1::Job& job) {
  if (job.has_pending_until()) return "pending";
  if (job.set_aside()) return "set_aside";
  return job.has_suspend_time() ? "suspended" : StateText(job.state());
}

std::string JobText(const v1::Job& job) {
  std::string out;
  AppendLine(&out, "id", absl::StrCat(job.id()));
  AppendLine(&out, "queue", job.queue());
  AppendLine(&out, "group", job.group());
  AppendLine(&out, "batch", job.batch());
  AppendLine(&out, "state", JobStateText(job));
  AppendWorkflowParts(&out, job);
  if (job.state() == v1::JOB_STATE_BURIED) {
    AppendLine(&out, "reason", ReasonText(job.buried_reason()));
  }
  if (job.has_lease()) {
    AppendLine(&out, "lease", LeaseText(job.lease()));
    AppendLine(&out, "lease ends", TimeText(job.lease_expire_time()));
    if (job.has_lease_remaining()) {
      AppendLine(&out, "lease left", DurationText(job.lease_remaining()));
    }
  }
  if (job.cancel_requested()) AppendLine(&out, "cancel requested", "the job ends with its lease");
  if (job.has_holder()) AppendLine(&out, "held by", HolderText(job.holder()));
  AppendLine(&out, "priority", absl::StrCat(job.priority()));
  AppendLine(&out, "created", TimeText(job.create_time()));
  AppendLine(&out, "pending until", TimeText(job.pending_until()));
  if (!job.has_suspend_time()) AppendLine(&out, "ready at", TimeText(job.ready_time()));
  AppendLine(&out, "expires", TimeText(job.expire_time()));
  AppendLine(&out, "buried at", TimeText(job.bury_time()));
  AppendLine(&out, "attempts", Number(job.attempts()));
  AppendLine(&out, "failures", Number(job.failures()));
  AppendLine(&out, "losses", Number(job.losses()));
  AppendLine(&out, "dedup key", job.dedup_key());
  for (const auto& [name, value] : job.attributes()) {
    absl::StrAppend(&out, "attribute ", Printable(name), ": ", Printable(value), "\n");
  }
  AppendTypedParts(&out, job);
  if (job.has_origin()) AppendOrigin(&out, job.origin());
  if (job.has_ended_batch()) {
    AppendLine(&out, "ended batch", job.ended_batch().name());
    AppendBatch(&out, job.ended_batch(), "  ");
  }
  for (const v1::FailureRecord& record : job.failure_records()) AppendFailureRecord(&out, record);
  return out + JobHistoryText(job);
}

void PrintBody(const std::string& body, std::FILE* out) {
  const std::string text = isatty(fileno(out)) != 0 ? PrintableLines(body) : body;
  std::fwrite(text.data(), 1, text.size(), out);
  std::fputc('\n', out);
}

json RateLimitJson(const v1::RateLimit& rate) {
  return {{"jobs", rate.jobs()}, {"period", DurationText(rate.period())}, {"burst", rate.burst()}};
}

std::string RateLimitText(const v1::RateLimit& rate) {
  if (rate.jobs() == 0) return "none";
  return absl::StrCat(rate.jobs(), "/", DurationText(rate.period()), ", burst ", rate.burst());
}

json QueueJson(const v1::Queue& queue) {
  const v1::QueueCounts& counts = queue.counts();
  json out = {{"name", queue.name()},
              {"retry_policy_is_default", queue.retry_policy_is_default()},
              {"create_time", TimeText(queue.create_time())},
              {"paused", queue.paused()},
              {"counts",
               {{"ready", counts.ready()},
                {"delayed", counts.delayed()},
                {"reserved", counts.reserved()},
                {"buried", counts.buried()},
                {"urgent", counts.urgent()},
                {"bytes", counts.bytes()},
                {"total_enqueued", counts.total_enqueued()},
                {"total_deleted", counts.total_deleted()},
                {"total_failed", counts.total_failed()},
                {"total_buried", counts.total_buried()},
                {"total_timeouts", counts.total_timeouts()},
                {"total_expired", counts.total_expired()},
                {"waiting_dead_letters", counts.waiting_dead_letters()}}}};
  if (counts.pending() > 0) out["counts"]["pending"] = counts.pending();
  if (counts.suspended() > 0) out["counts"]["suspended"] = counts.suspended();
  if (counts.set_aside() > 0) out["counts"]["set_aside"] = counts.set_aside();
  if (counts.total_unread_messages() > 0) {
    out["counts"]["total_unread_messages"] = counts.total_unread_messages();
  }
  if (counts.groups() > 0) {
    out["counts"]["groups"] = counts.groups();
    out["counts"]["waiting_groups"] = counts.waiting_groups();
    out["counts"]["stopped_groups"] = counts.stopped_groups();
  }
  if (counts.overridden_groups() > 0) {
    out["counts"]["overridden_groups"] = counts.overridden_groups();
    out["counts"]["paused_groups"] = counts.paused_groups();
  }
  if (ShowsFinishedJobs(queue)) {
    out["counts"]["finished"] = counts.finished();
    out["counts"]["finished_bytes"] = counts.finished_bytes();
  }
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    if (option.level == kFirstLevel || HasOption(queue, option)) {
      out[std::string(option.name)] = OptionJson(queue, option);
    }
  });
  if (queue.has_activity()) {
    const v1::QueueActivity& activity = queue.activity();
    out["counts"]["oldest_ready_age"] = DurationText(counts.oldest_ready_age());
    out["activity"] = {{"enqueued_per_minute", activity.enqueued_per_minute()},
                       {"deleted_per_minute", activity.deleted_per_minute()},
                       {"done_per_minute", activity.done_per_minute()},
                       {"failed_per_minute", activity.failed_per_minute()}};
  }
  if (queue.has_shard()) out["shard"] = queue.shard();
  if (queue.revision() != 0) out["revision"] = queue.revision();
  if (queue.has_update_time()) out["update_time"] = TimeText(queue.update_time());
  if (queue.pushes()) out["pushes"] = true;
  if (queue.has_hold_end_time()) out["hold_end_time"] = TimeText(queue.hold_end_time());
  if (queue.has_pause_time()) out["pause_time"] = TimeText(queue.pause_time());
  if (!queue.pause_reason().empty()) out["pause_reason"] = queue.pause_reason();
  if (queue.has_resume_time()) out["resume_time"] = TimeText(queue.resume_time());
  return out;
}

std::string QueueText(const v1::Queue& queue) {
  const v1::QueueCounts& counts = queue.counts();
  std::string out;
  AppendLine(&out, "queue", queue.name());
  if (queue.has_shard()) AppendLine(&out, "shard", absl::StrCat(queue.shard()));
  AppendLine(&out, "ready", absl::StrCat(counts.ready()));
  AppendLine(&out, "delayed", absl::StrCat(counts.delayed()));
  AppendLine(&out, "pending", Number(counts.pending()));
  AppendLine(&out, "suspended", Number(counts.suspended()));
  AppendLine(&out, "set aside", Number(counts.set_aside()));
  AppendLine(&out, "reserved", absl::StrCat(counts.reserved()));
  AppendLine(&out, "buried", absl::StrCat(counts.buried()));
  AppendLine(&out, "waiting dead letters", Number(counts.waiting_dead_letters()));
  AppendLine(&out, "messages never read", Number(counts.total_unread_messages()));
  if (ShowsFinishedJobs(queue)) AppendLine(&out, "finished", absl::StrCat(counts.finished()));
  AppendLine(&out, "groups", Number(counts.groups()));
  AppendLine(&out, "waiting groups", Number(counts.waiting_groups()));
  AppendLine(&out, "stopped groups", Number(counts.stopped_groups()));
  AppendLine(&out, "overridden groups", Number(counts.overridden_groups()));
  AppendLine(&out, "paused groups", Number(counts.paused_groups()));
  AppendLine(&out, "bytes", absl::StrCat(counts.bytes()));
  AppendLine(&out, "finished bytes", Number(counts.finished_bytes()));
  AppendLine(&out, "total enqueued", absl::StrCat(counts.total_enqueued()));
  AppendLine(&out, "total deleted", absl::StrCat(counts.total_deleted()));
  AppendLine(&out, "total timeouts", absl::StrCat(counts.total_timeouts()));
  AppendLine(&out, "total failed", Number(counts.total_failed()));
  AppendLine(&out, "total buried", Number(counts.total_buried()));
  AppendLine(&out, "total expired", Number(counts.total_expired()));
  if (queue.paused()) {
    AppendLine(&out, "paused until",
               queue.has_resume_time() ? TimeText(queue.resume_time()) : "resumed");
  }
  AppendLine(&out, "pause reason", queue.pause_reason());
  AppendLine(&out, "on hold until", TimeText(queue.hold_end_time()));
  const auto append = [&](const auto& option) { AppendOption(&out, queue, option); };
  ForEachOption(~(kFieldTtl | kFieldDedupWindow), append);
  ForEachOption(kFieldDedupWindow, append);
  return out;
}

json DefaultsJson(const v1::QueueDefaults& defaults) {
  return {{"retry_policy", RetryJson(defaults.retry_policy())}, {"mixed", defaults.mixed()}};
}

std::string DefaultsText(const v1::QueueDefaults& defaults) {
  std::string out;
  AppendRetry(&out, defaults.retry_policy());
  if (defaults.mixed()) AppendLine(&out, "mixed", "a change failed midway: repeat it");
  return out;
}

}  // namespace holdfast
