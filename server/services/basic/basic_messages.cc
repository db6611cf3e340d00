#include "server/services/basic/basic_messages.h"

#include <array>
#include <charconv>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/failure_record.h"
#include "server/api/message_attributes.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_failure.h"
#include "server/api/message_job.h"
#include "server/api/message_note.h"
#include "server/api/stack_arena.h"
#include "server/api/validation.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr uint32_t kBasicSlotsMax = kItemsPerCommandMax;
constexpr int64_t kBasicDedupSeconds = 300;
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

Violation ToSubscription(const basic::v1::ReserveRequest& request, BasicSubscription* out) {
  if (auto violation = CheckQueueNames("queues", request.queues(), &out->queues)) return violation;
  if (auto violation = CheckAtMost("slots", request.slots(), kBasicSlotsMax)) return violation;
  out->slots = request.slots() == 0 ? 1 : request.slots();
  out->run_max = absl::Seconds(request.max_run_seconds());
  return CheckSeconds("max_run_seconds", request.max_run_seconds(), kLeaseRange.max);
}

Violation EncodeEnqueue(const basic::v1::EnqueueRequest& request, size_t body_bytes_max,
                        std::optional<EnqueueEncoder>* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (auto violation = CheckLength("body", request.body(), body_bytes_max)) return violation;
  if (auto violation = CheckSeconds("delay_seconds", request.delay_seconds(), kDelayRange.max)) {
    return violation;
  }
  // The other fields have the names and rules of the full API. The body is not copied for that.
  StackArena arena;
  auto* const job = arena.New<v1::JobSpec>();
  if (request.has_priority()) job->set_priority(request.priority());
  if (request.delay_seconds() != 0) job->mutable_delay()->set_seconds(request.delay_seconds());
  if (!request.attributes().empty()) *job->mutable_attributes() = request.attributes();
  if (!request.group().empty()) job->set_group(request.group());
  if (!request.dedup_key().empty()) {
    job->set_dedup_key(request.dedup_key());
    job->set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
    job->mutable_dedup_window()->set_seconds(kBasicDedupSeconds);
  }
  JobSpec spec;
  PayloadView payload;
  if (Violation violation = CheckJob(*job, body_bytes_max, &spec, &payload)) return violation;
  payload.body = request.body();
  out->emplace(RequestIdentity(), request.queue(), request.ByteSizeLong() * 9 / 8 + 160);
  (*out)->Add(spec, payload);
  return nullptr;
}

absl::Status FillBasicJob(const Grant& grant, const PayloadRef& payload, basic::v1::Job* out) {
  const Job& job = grant.job;
  const auto view = DecodePayload(payload.bytes);
  if (!view.ok()) return DamagedPayloadError(job, view.status());
  out->set_id(absl::StrCat(job.id.value()));
  out->set_queue(grant.queue);
  out->set_body(view->body.data(), view->body.size());
  out->set_attempt(job.attempts);
  out->set_lease(BasicLeaseText({{job.id, job.token}, job.attempts, job.holder, grant.queue}));
  if (view->attributes.empty()) return absl::OkStatus();
  v1::Job full;
  FillJobAttributes(*view, &full);
  *out->mutable_attributes() = full.attributes();
  return absl::OkStatus();
}

}  // namespace holdfast
