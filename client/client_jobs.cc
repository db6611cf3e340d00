// The everyday calls of Client, on top of Client::Call.

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json_syntax.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "client/client.h"
#include "client/failure_reason.h"
#include "client/hook.h"
#include "client/joint_calls.h"

namespace holdfast {
namespace {

absl::Status NotUtf8(const std::string& what, const std::string& text) {
  return absl::InvalidArgumentError(
      absl::StrCat(what, " '", Printable(text), "' is not UTF-8; encode it, for example as hex"));
}

absl::Status NotSentBecause(const absl::Status& error) {
  return absl::AbortedError(absl::StrCat("not sent after an earlier error: ", error.message()));
}

}  // namespace

v1::JobSpec SpecWithoutBody(const EnqueueOptions& options) {
  v1::JobSpec spec;
  // Generated from queue/model/job_fields.toml (option values). Do not edit.
  if (options.delay != absl::ZeroDuration()) {
    *spec.mutable_delay() = ToProto(options.delay);
  }
  if (options.priority.has_value()) spec.set_priority(*options.priority);
  if (options.lease != absl::ZeroDuration()) {
    *spec.mutable_lease() = ToProto(options.lease);
  }
  if (options.ttl != absl::ZeroDuration()) {
    *spec.mutable_ttl() = ToProto(options.ttl);
  }
  if (!options.dedup_key.empty()) spec.set_dedup_key(options.dedup_key);
  if (options.dedup_window != absl::ZeroDuration()) {
    *spec.mutable_dedup_window() = ToProto(options.dedup_window);
  }
  spec.set_dedup_scope(options.dedup_scope);
  spec.set_on_repeat(options.on_repeat);
  if (!options.group.empty()) spec.set_group(options.group);
  if (options.keep_finished != absl::ZeroDuration()) {
    *spec.mutable_keep_finished() = ToProto(options.keep_finished);
  }
  if (options.max_delay != absl::ZeroDuration()) {
    *spec.mutable_max_delay() = ToProto(options.max_delay);
  }
  // End of generated code.
  if (options.run_at.has_value()) SetRunAt(*options.run_at, &spec);
  spec.mutable_attributes()->insert(options.attributes.begin(), options.attributes.end());
  for (const TypedJobAttribute& each : options.typed_attributes) {
    v1::TypedAttribute* const typed = spec.add_typed_attributes();
    typed->set_name(each.name);
    typed->set_type(each.type);
    typed->set_value(each.value);
  }
  return spec;
}

void SetRunAt(absl::Time time, v1::JobSpec* spec) {
  *spec->mutable_run_at() = ToTimestamp(std::max(time, absl::UnixEpoch()));
  *spec->mutable_delay() =
      ToProto(std::clamp(time - absl::Now(), absl::ZeroDuration(), absl::Hours(24 * 3650)));
}

absl::Status CheckJobText(const v1::JobSpec& spec) {
  // Generated from queue/model/job_fields.toml (text checks). Do not edit.
  if (!IsUtf8(spec.dedup_key())) return NotUtf8("the dedup_key", spec.dedup_key());
  if (!IsUtf8(spec.group())) return NotUtf8("the group", spec.group());
  // End of generated code.
  for (const auto& [name, value] : spec.attributes()) {
    if (!IsUtf8(name) || !IsUtf8(value)) return NotUtf8("the attribute", name);
  }
  for (const v1::TypedAttribute& each : spec.typed_attributes()) {
    if (!IsUtf8(each.name()) || !IsUtf8(each.type())) return NotUtf8("the attribute", each.name());
  }
  if (spec.has_envelope() && !IsUtf8(spec.envelope().trace_header())) {
    return NotUtf8("the trace header", spec.envelope().trace_header());
  }
  return absl::OkStatus();
}

bool DropsAllButFirst(const v1::JobSpec& spec) {
  return !spec.dedup_key().empty() && spec.on_repeat() != v1::ON_REPEAT_REPLACE;
}

absl::StatusOr<SentJobMessage> Client::SendMessage(const JobMessage& message) {
  for (const std::string* text :
       {&message.queue, &message.dedup_key, &message.name, &message.message_id}) {
    if (!IsUtf8(*text)) return NotUtf8("the text", *text);
  }
  v1::SendMessageRequest request;
  request.set_job_id(message.job_id);
  if (!message.queue.empty() || !message.dedup_key.empty()) {
    request.mutable_key()->set_queue(message.queue);
    request.mutable_key()->set_dedup_key(message.dedup_key);
  }
  request.set_name(message.name);
  request.set_message_id(message.message_id);
  if (message.data.has_value()) {
    // A message that the handler cannot decode would fail each of its replays.
    if ((message.format != v1::RESULT_FORMAT_BYTES && !IsUtf8(*message.data)) ||
        (message.format == v1::RESULT_FORMAT_JSON && !HasJsonSyntax(*message.data))) {
      return absl::InvalidArgumentError(
          "the message's data does not have its format, which is JSON unless you set another");
    }
    request.mutable_data()->set_value(*message.data);
    request.mutable_data()->set_format(message.format);
  }
  if (message.or_enqueue.has_value()) {
    *request.mutable_or_enqueue() = SpecWithoutBody(message.or_enqueue->options);
    request.mutable_or_enqueue()->set_body(message.or_enqueue->body);
    if (absl::Status text = CheckJobText(request.or_enqueue()); !text.ok()) return text;
  }
  const auto response = Call(&v1::Holdfast::Stub::SendMessage, std::move(request));
  if (!response.ok()) return response.status();
  return SentJobMessage{.job_id = response->job_id(), .enqueued = response->enqueued()};
}

absl::StatusOr<uint64_t> Client::Enqueue(const std::string& queue, std::string body,
                                         const EnqueueOptions& options) {
  const absl::StatusOr<EnqueuedJob> job = EnqueueWithResult(queue, std::move(body), options);
  if (!job.ok()) return job.status();
  return job->id;
}

absl::StatusOr<EnqueuedJob> Client::EnqueueWithResult(const std::string& queue, std::string body,
                                                      const EnqueueOptions& options) {
  std::vector<EnqueueItem> items;
  items.push_back({.body = std::move(body), .options = options});
  return EnqueueItems(queue, std::move(items)).front();
}

absl::StatusOr<PendingHandle> Client::EnqueuePending(const std::string& queue, std::string body,
                                                     EnqueueOptions options,
                                                     absl::Duration timeout) {
  if (!IsUtf8(queue)) return NotUtf8("the queue", queue);
  CallHook(options_.inject, &options.attributes);
  v1::EnqueuePendingRequest request;
  request.set_queue(queue);
  request.set_per_job_results(true);  // for an id in a slot
  *request.mutable_timeout() = ToProto(timeout);
  *request.add_jobs() = SpecWithoutBody(options);
  request.mutable_jobs(0)->set_body(std::move(body));
  if (absl::Status text = CheckJobText(request.jobs(0)); !text.ok()) return text;
  if (absl::Status started = renewer_.Start(); !started.ok()) return started;
  const auto response = Call(&v1::Holdfast::Stub::EnqueuePending, std::move(request));
  if (!response.ok()) return response.status();
  if (response->results().empty()) return absl::InternalError("the response has no result");
  const absl::StatusOr<EnqueuedJob> added = EnqueuedJobOf(response->results(0));
  if (!added.ok()) return added.status();
  v1::PendingJob job;
  job.set_job_id(added->id);
  job.set_token(response->token());
  return PendingHandle(this, &renewer_, job, timeout);
}

std::vector<absl::StatusOr<EnqueuedJob>> Client::EnqueueItems(const std::string& queue,
                                                              std::vector<EnqueueItem> items) {
  std::vector<v1::JobSpec> specs;
  specs.reserve(items.size());
  for (EnqueueItem& item : items) {
    CallHook(options_.inject, &item.options.attributes);
    specs.emplace_back(SpecWithoutBody(item.options)).set_body(std::move(item.body));
  }
  return EnqueueSpecs(queue, std::move(specs));
}

std::vector<absl::StatusOr<uint64_t>> Client::EnqueueMany(const std::string& queue,
                                                          std::vector<std::string> bodies,
                                                          EnqueueOptions options) {
  std::vector<absl::StatusOr<uint64_t>> ids;
  CallHook(options_.inject, &options.attributes);
  const v1::JobSpec spec = SpecWithoutBody(options);
  if (bodies.size() > 1 && DropsAllButFirst(spec)) {
    ids.resize(bodies.size(), absl::InvalidArgumentError(absl::StrCat(
                                  "one dedup_key would turn ", bodies.size(),
                                  " jobs into one; give each job its own key with EnqueueItems")));
    return ids;
  }
  std::vector<v1::JobSpec> specs(bodies.size(), spec);
  for (size_t i = 0; i < bodies.size(); ++i) specs[i].set_body(std::move(bodies[i]));
  for (const absl::StatusOr<EnqueuedJob>& job : EnqueueSpecs(queue, std::move(specs))) {
    ids.push_back(job.ok() ? absl::StatusOr<uint64_t>(job->id) : job.status());
  }
  return ids;
}

std::vector<absl::StatusOr<EnqueuedJob>> Client::EnqueueSpecs(const std::string& queue,
                                                              std::vector<v1::JobSpec> specs) {
  constexpr int kJobsPerCall = 1000;
  constexpr size_t kBytesPerCall = 3 << 20;
  std::vector<absl::StatusOr<EnqueuedJob>> jobs;
  for (size_t i = 0; i < specs.size(); ++i) {
    const absl::Status text = IsUtf8(queue) ? CheckJobText(specs[i]) : NotUtf8("the queue", queue);
    if (text.ok()) continue;
    jobs.resize(specs.size(), NotSentBecause(text));
    jobs[i] = text;
    return jobs;
  }
  if (joint_ != nullptr && specs.size() == 1) {
    if (auto job = joint_->Enqueue(queue, specs.front())) jobs.push_back(std::move(*job));
  }
  while (jobs.size() < specs.size()) {
    v1::EnqueueRequest request;
    request.set_queue(queue);
    request.set_per_job_results(true);
    size_t end = jobs.size();
    for (size_t bytes = 0; end < specs.size() && request.jobs_size() < kJobsPerCall; ++end) {
      bytes += specs[end].ByteSizeLong();
      if (bytes > kBytesPerCall && request.jobs_size() > 0) break;
      *request.add_jobs() = std::move(specs[end]);
    }
    const auto response = Call(&v1::Holdfast::Stub::Enqueue, std::move(request));
    if (!response.ok()) {
      jobs.resize(end, response.status());
      jobs.resize(specs.size(), NotSentBecause(response.status()));
      break;
    }
    for (const v1::EnqueueResult& each : response->results()) jobs.push_back(EnqueuedJobOf(each));
    jobs.resize(end, absl::InternalError("the answer has no result for this job"));
  }
  return jobs;
}

absl::StatusOr<std::optional<JobHandle>> Client::Reserve(const std::string& queue,
                                                         absl::Duration wait) {
  if (joint_ != nullptr && wait == absl::ZeroDuration()) {
    if (auto job = joint_->Reserve(queue)) {
      if (!job->ok()) return job->status();
      if (!(*job)->has_value()) return std::optional<JobHandle>();
      return std::make_optional<JobHandle>(this, std::move(***job));
    }
  }
  v1::ReserveRequest request;
  request.add_queues(queue);
  *request.mutable_wait() = ToProto(wait);
  *request.mutable_worker() = DescribeThisWorker("");
  auto response = Call(&v1::Holdfast::Stub::Reserve, std::move(request));
  if (!response.ok()) return response.status();
  if (response->jobs().empty()) return std::optional<JobHandle>();
  return std::make_optional<JobHandle>(this, std::move(*response->mutable_jobs(0)));
}

absl::StatusOr<v1::Job> Client::GetJob(uint64_t id) {
  v1::PeekRequest request;
  request.set_job_id(id);
  auto response = Call(&v1::Holdfast::Stub::Peek, std::move(request));
  if (!response.ok()) return response.status();
  return std::move(*response->mutable_job());
}

absl::StatusOr<v1::Queue> Client::GetQueue(const std::string& name) {
  v1::GetQueueRequest request;
  request.set_name(name);
  return Call(&v1::Holdfast::Stub::GetQueue, std::move(request));
}

}  // namespace holdfast
