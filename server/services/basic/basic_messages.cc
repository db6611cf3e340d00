#include "server/services/basic/basic_messages.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/failure_record.h"
#include "server/api/message_attributes.h"
#include "server/api/message_failure.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/message_note.h"
#include "server/api/stack_arena.h"
#include "server/api/validation.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/jobs/stream_key.h"

namespace holdfast {
namespace {

constexpr uint32_t kBasicSlotsMax = kItemsPerCommandMax;
constexpr uint32_t kBasicLeasesMax = 10'000;
constexpr uint32_t kBasicPriority = 1024;
constexpr LogDuration kBasicDedupWindowMin = LogDuration::Seconds(300);
constexpr uint32_t kBasicWaitSeconds = 20;
constexpr uint32_t kBasicWaitSecondsMax = 3600;
// Without a pause, a job that is given back again and again would keep all others waiting.
constexpr LogDuration kNoFaultDelay = LogDuration::Seconds(1);
// Above every real start of a node and number of a call, and below the flags of a Holder.
constexpr uint64_t kBasicLeaseNumberEnd = uint64_t{1} << 58;

Violation CheckSeconds(std::string_view field, uint32_t seconds, LogDuration max) {
  return CheckAtMost(field, seconds, static_cast<uint64_t>(max.micros() / 1'000'000));
}

// Consumes a number and the colon after it.
bool TakeLeaseNumber(std::string_view* text, uint64_t* number) {
  const char* const end = text->data() + text->size();
  const auto [next, error] = std::from_chars(text->data(), end, *number);
  if (error != std::errc() || next == end || *next != ':') return false;
  text->remove_prefix(static_cast<size_t>(next + 1 - text->data()));
  return *number != 0;
}

Violation ReadPreviousCall(const std::string& text, Holder* out) {
  constexpr size_t kTextBytesMax = 64;
  if (text.empty()) return nullptr;
  std::string key;
  if (text.size() <= kTextBytesMax && absl::WebSafeBase64Unescape(text, &key)) {
    *out = HolderOfStreamKey(key).value_or(Holder());
    if (out->has_slots()) return nullptr;
  }
  return MakeViolation("previous_call",
                       "did not come from Reserve. Pass a response's field call unchanged");
}

Violation ReadHeldLeases(const basic::v1::ReserveRequest& request, BasicSubscription* out) {
  if (static_cast<uint32_t>(request.leases_size()) > kBasicLeasesMax) {
    return MakeViolation("leases", absl::StrCat("has ", request.leases_size(), " items, more than ",
                                                kBasicLeasesMax));
  }
  std::vector<std::string_view> queues;
  for (const std::string& text : request.leases()) {
    BasicLease lease;
    if (Violation violation = ParseBasicLease(text, &lease)) {
      violation->field = absl::StrCat("leases[", out->leases.size(), "]");
      return violation;
    }
    out->leases.push_back(lease.ref);
    queues.push_back(lease.queue);
  }
  const auto key = [](const LeaseRef& lease) { return std::tuple(lease.job, lease.token); };
  std::ranges::sort(out->leases, {}, key);
  const auto same = [&key](const LeaseRef& a, const LeaseRef& b) { return key(a) == key(b); };
  out->leases.erase(std::unique(out->leases.begin(), out->leases.end(), same), out->leases.end());
  std::ranges::sort(queues);
  out->leased_queues = {queues.begin(), std::unique(queues.begin(), queues.end())};
  return nullptr;
}

// What the job takes in a command, roughly. Its key and its group are there twice.
size_t BytesHintOfBasicJob(const basic::v1::EnqueueRequest& job) {
  constexpr size_t kRecordBytes = 64;
  return job.ByteSizeLong() + job.dedup_key().size() + job.group().size() + kRecordBytes;
}

// Ignores the job's queue.
Violation AddBasicJob(const basic::v1::EnqueueRequest& job, const BasicEnqueueTerms& terms,
                      EnqueueEncoder* out) {
  if (auto violation = CheckLength("body", job.body(), terms.body_bytes_max)) return violation;
  if (auto violation = CheckSeconds("delay_seconds", job.delay_seconds(), kDelayRange.max)) {
    return violation;
  }
  if (auto violation =
          CheckSeconds("keep_result_seconds", job.keep_result_seconds(), kKeepFinishedMax)) {
    return violation;
  }
  JobSpec spec;
  PayloadView payload;
  payload.body = job.body();
  spec.priority = job.has_priority() ? job.priority() : kBasicPriority;
  spec.delay = LogDuration::Seconds(job.delay_seconds());
  spec.keep_seconds = job.keep_result_seconds();
  if (!job.group().empty()) {
    if (Violation violation = CheckGroupName("group", job.group())) return violation;
    spec.group = payload.group = job.group();
  }
  if (!job.dedup_key().empty()) {
    if (auto violation = CheckLength("dedup_key", job.dedup_key(), kDedupKeyBytesMax)) {
      return violation;
    }
    spec.dedup_key = payload.dedup_key = job.dedup_key();
    spec.dedup_window = kBasicDedupWindowMin;
    spec.or_queue_window = terms.has_least_windows;
  }
  if (job.attributes().empty()) {
    out->Add(spec, payload);
    return nullptr;
  }
  StackArena arena;
  auto* const full = arena.New<v1::JobSpec>();
  *full->mutable_attributes() = job.attributes();
  if (auto violation = ReadJobAttributes(*full, terms.body_bytes_max, &payload)) return violation;
  out->Add(spec, payload);
  return nullptr;
}

}  // namespace

std::string BasicLeaseText(const BasicLease& lease) {
  const Holder& holder = lease.holder;
  std::string text =
      absl::StrCat(lease.ref.job.value(), ":", lease.ref.token.value(), ":", lease.attempt, ":",
                   holder.node.value(), ":", holder.incarnation % kBasicLeaseNumberEnd, ":",
                   holder.n % kBasicLeaseNumberEnd, ":");
  return text.append(lease.queue);
}

Violation ParseBasicLease(std::string_view text, BasicLease* out) {
  if (text.empty()) return MakeViolation("lease", "is required. Pass the job's field lease");
  std::array<uint64_t, 6> numbers = {};
  bool is_valid = true;
  for (uint64_t& number : numbers) is_valid = is_valid && TakeLeaseNumber(&text, &number);
  const auto [job, token, attempt, node, start, call] = numbers;
  if (!is_valid || start >= kBasicLeaseNumberEnd || call >= kBasicLeaseNumberEnd ||
      !IsValidQueueName(text)) {
    return MakeViolation("lease",
                         "did not come from Reserve. Pass the job's field lease unchanged, and "
                         "not its id");
  }
  *out = {.ref = {JobId(job), LeaseToken(token)},
          .attempt = attempt,
          .holder = {NodeId(node), Holder::OutlivingIncarnation(start), call},
          .queue = text};
  out->holder.GiveSlots();
  return nullptr;
}

Violation ToSettlement(const basic::v1::DeleteRequest& request, BasicSettlement* out) {
  if (Violation violation = ParseBasicLease(request.lease(), &out->lease)) return violation;
  out->is_last = request.last();
  auto& command = out->body.emplace<DeleteCommand>();
  command.leases = {out->lease.ref};
  if (!request.result().empty()) command.results = {ToResultView(request.result())};
  return nullptr;
}

Violation ToSettlement(const basic::v1::FailRequest& request, std::string_view worker,
                       BasicSettlement* out) {
  if (Violation violation = ParseBasicLease(request.lease(), &out->lease)) return violation;
  if (auto violation = CheckSeconds("delay_seconds", request.delay_seconds(), kDelayRange.max)) {
    return violation;
  }
  if (request.permanent() && request.no_fault()) {
    return MakeViolation("no_fault", "cannot be combined with permanent");
  }
  out->is_last = request.last();
  const std::string& error = request.error();
  FailureText failure = {.message = WholeCharacters(error, kFailureMessageBytesMax),
                         .worker = WholeCharacters(worker, kFailureNameBytesMax)};
  if (failure.message.size() < error.size()) {
    failure.stack = WholeCharacters(error, kFailureStackBytesMax);
  }
  if (request.permanent()) {
    out->body = BuryCommand{.leases = {out->lease.ref}, .priority = {}, .failure = failure};
    return nullptr;
  }
  auto& command = out->body.emplace<ReleaseCommand>();
  command.leases = {out->lease.ref};
  if (request.has_delay_seconds()) command.delay = LogDuration::Seconds(request.delay_seconds());
  if (request.no_fault()) {
    command.delay = command.delay.value_or(kNoFaultDelay);
  } else {
    command.mode = ReleaseMode::kFail;
    command.failure = failure;
  }
  return nullptr;
}

std::string BasicCallText(std::string secret, const Holder& holder) {
  return absl::WebSafeBase64Escape(StreamKeyOf(std::move(secret), holder));
}

Violation ToSubscription(const basic::v1::ReserveRequest& request, BasicSubscription* out) {
  if (auto violation = CheckQueueNames("queues", request.queues(), &out->queues)) return violation;
  if (auto violation = CheckAtMost("slots", request.slots(), kBasicSlotsMax)) return violation;
  out->slots = request.slots() == 0 ? 1 : request.slots();
  out->run_max = absl::Seconds(request.max_run_seconds());
  out->is_stopping = request.stopping();
  if (auto violation =
          CheckSeconds("max_run_seconds", request.max_run_seconds(), kLeaseRange.max)) {
    return violation;
  }
  if (auto violation = CheckLabel("worker", request.worker(), kWorkerNameBytesMax))
    return violation;
  if (auto violation = ReadPreviousCall(request.previous_call(), &out->previous)) return violation;
  return ReadHeldLeases(request, out);
}

Violation EncodeEnqueue(const basic::v1::EnqueueRequest& request, const BasicEnqueueTerms& terms,
                        std::optional<EnqueueEncoder>* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  out->emplace(RequestIdentity(), request.queue(), BytesHintOfBasicJob(request));
  return AddBasicJob(request, terms, &**out);
}

Violation EncodeEnqueue(const basic::v1::EnqueueManyRequest& request,
                        const BasicEnqueueTerms& terms, std::optional<EnqueueEncoder>* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (Violation violation = CheckItems("jobs", request.jobs_size())) return violation;
  size_t bytes_hint = 0;
  for (const auto& job : request.jobs()) bytes_hint += BytesHintOfBasicJob(job);
  EnqueueEncoder& command = out->emplace(RequestIdentity(), request.queue(), bytes_hint);
  for (const basic::v1::EnqueueRequest& job : request.jobs()) {
    Violation violation =
        job.queue().empty() || job.queue() == request.queue()
            ? AddBasicJob(job, terms, &command)
            : MakeViolation("queue", "differs from the request's. Use one call for each queue");
    if (violation == nullptr) continue;
    violation->field = absl::StrCat("jobs[", command.jobs(), "].", violation->field);
    return violation;
  }
  return nullptr;
}

Violation ToJobWait(const basic::v1::WaitRequest& request, JobWait* out) {
  const std::string& text = request.id();
  uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  if (error != std::errc() || end != text.data() + text.size() || id == 0 || id >= kJobIdEnd) {
    return MakeViolation("id", "is not a job's id. Pass the field id from Enqueue unchanged");
  }
  out->job = JobId(id);
  out->wait =
      absl::Seconds(request.has_wait_seconds() ? request.wait_seconds() : kBasicWaitSeconds);
  return CheckAtMost("wait_seconds", request.wait_seconds(), kBasicWaitSecondsMax);
}

absl::Status FillBasicJob(const Grant& grant, const PayloadRef& payload, const WallShift& shift,
                          basic::v1::Job* out) {
  const Job& job = grant.job;
  const auto view = DecodePayload(payload.bytes);
  if (!view.ok()) return DamagedPayloadError(job, view.status());
  out->set_id(absl::StrCat(job.id.value()));
  out->set_queue(grant.queue);
  out->set_body(view->body.data(), view->body.size());
  out->set_attempt(job.attempts);
  out->set_lease(BasicLeaseText({{job.id, job.token}, job.attempts, job.holder, grant.queue}));
  if (!view->group.empty()) out->set_group(view->group.data(), view->group.size());
  out->set_priority(job.priority);
  out->set_enqueue_time_ms(static_cast<int64_t>((job.created + shift.Now()).micros() / 1000));
  out->set_fencing_token(job.token.value());
  out->set_last_attempt(job.last_try);
  if (view->attributes.empty()) return absl::OkStatus();
  v1::Job full;
  FillJobAttributes(*view, &full);
  *out->mutable_attributes() = full.attributes();
  return absl::OkStatus();
}

}  // namespace holdfast
