#include "server/api/message_batch.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

// Batches are kept in memory, with their follow-ups.
constexpr size_t kBatchJobBytesMax = 64 << 10;
constexpr SpanRange kBatchKeepRange = {LogDuration::Seconds(1), kBatchKeepMax};

Violation CheckBatchName(std::string_view field, std::string_view name) {
  if (name.empty()) return MakeViolation(std::string(field), "must not be empty");
  return CheckLabel(field, name, kBatchNameBytesMax);
}

Violation EncodeBatchFollowUp(const std::string& field, const v1::FollowUp& follow_up,
                              size_t body_bytes_max, std::string* out) {
  if (follow_up.join_batch()) {
    return MakeViolation(field + ".join_batch", "is allowed only in Complete");
  }
  const v1::JobSpec& job = follow_up.job();
  if (job.has_run_at()) {
    return MakeViolation(field + ".job.run_at", "is not allowed in a batch's follow-up; use delay");
  }
  size_t bytes = job.body().size();
  for (const auto& [name, value] : job.attributes()) bytes += name.size() + value.size();
  for (const v1::TypedAttribute& typed : job.typed_attributes()) {
    bytes += typed.name().size() + typed.type().size() + typed.value().size();
  }
  bytes += job.envelope().trace_header().size() + job.envelope().dedup_id().size();
  if (bytes > kBatchJobBytesMax) {
    return MakeViolation(field + ".job",
                         absl::StrCat("has ", bytes, " bytes of body and attributes, more than ",
                                      kBatchJobBytesMax));
  }
  Violation violation = EncodeFollowUp(follow_up, body_bytes_max, out);
  if (violation != nullptr) violation->field.insert(0, field + ".");
  return violation;
}

v1::BatchState BatchStateAsMessage(BatchState state) {
  if (state == BatchState::kOpen) return v1::BATCH_STATE_OPEN;
  return state == BatchState::kClosed ? v1::BATCH_STATE_CLOSED : v1::BATCH_STATE_ENDED;
}

// What a page token is valid for. No queue's name has a space.
std::string NameOfBatchList(const v1::ListBatchesRequest& request) {
  return absl::StrCat(request.queue(), request.only_running() ? " running batches" : " batches");
}

}  // namespace

Violation EncodeBatch(const v1::BatchSpec& batch, size_t body_bytes_max, EnqueueEncoder* out) {
  if (Violation violation = CheckBatchName("batch.name", batch.name())) return violation;
  LogDuration keep;
  if (Violation violation = CheckSpan("batch.keep", batch.keep(), kBatchKeepRange, &keep)) {
    return violation;
  }
  std::string on_success;
  std::string on_end;
  Violation violation;
  if (batch.has_on_success()) {
    violation =
        EncodeBatchFollowUp("batch.on_success", batch.on_success(), body_bytes_max, &on_success);
  }
  if (batch.has_on_end() && violation == nullptr) {
    violation = EncodeBatchFollowUp("batch.on_end", batch.on_end(), body_bytes_max, &on_end);
  }
  if (violation != nullptr) return violation;
  out->SetBatch({.name = batch.name(),
                 .close = batch.close(),
                 .on_success = on_success,
                 .on_end = on_end,
                 .keep = keep,
                 .strict = batch.strict()});
  return nullptr;
}

v1::BatchState BatchStateAfter(const Outcome& enqueue) {
  return BatchStateAsMessage(enqueue.number.batch_state());
}

Violation ToCommand(const v1::CancelBatchRequest& request, Command* out) {
  out->body = CancelBatchCommand{.queue = request.queue(), .name = request.name()};
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  return CheckBatchName("name", request.name());
}

Violation ToBatchQuery(const v1::GetBatchRequest& request, BatchListQuery* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (Violation violation = CheckBatchName("name", request.name())) return violation;
  *out = {.queue = request.queue(), .name = request.name(), .stale = request.stale()};
  return nullptr;
}

Violation ToBatchQuery(const v1::ListBatchesRequest& request, BatchListQuery* out) {
  if (!request.queue().empty()) {
    if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  }
  if (Violation violation = CheckPageSize(request.page_size(), &out->limit)) return violation;
  out->queue = request.queue();
  out->only_running = request.only_running();
  out->stale = request.stale();
  out->partial = request.allow_partial();
  if (request.page_token().empty()) return nullptr;
  std::string last;  // "QUEUE NAME"
  const bool is_token =
      ParseQueuePageToken(request.page_token(), NameOfBatchList(request), &last) == nullptr;
  const size_t space = last.find(' ');
  if (!is_token || space > kQueueNameBytesMax || last.size() - space - 1 > kBatchNameBytesMax) {
    return MakeViolation("page_token", "was not returned for this queue and only_running");
  }
  out->after_queue = last.substr(0, space);
  out->after_name = last.substr(space + 1);
  return nullptr;
}

void FillBatch(const BatchRow& batch, LogDuration shift, v1::Batch* out) {
  out->set_queue(batch.queue);
  out->set_name(batch.name);
  out->set_state(BatchStateAsMessage(batch.state));
  out->set_cancel_requested(batch.cancel_requested);
  out->set_strict(batch.is_strict);
  out->set_total(batch.counts.total);
  out->set_pending(batch.counts.pending());
  out->set_done(batch.counts.done);
  out->set_failed(batch.counts.failed);
  out->set_cancelled(batch.counts.cancelled);
  FillTime(batch.created, shift, out->mutable_create_time());
  if (batch.ended != LogTime()) FillTime(batch.ended, shift, out->mutable_end_time());
}

void FillBatches(const v1::ListBatchesRequest& request, const BatchListResult& result,
                 LogDuration shift, v1::ListBatchesResponse* out) {
  for (const BatchRow& batch : result.batches) FillBatch(batch, shift, out->add_batches());
  for (const ShardId shard : result.missing_shards) out->add_missing_shards(shard.value());
  if (!result.more || result.batches.empty()) return;
  const BatchRow& last = result.batches.back();
  out->set_next_page_token(
      QueuePageToken(NameOfBatchList(request), absl::StrCat(last.queue, " ", last.name)));
}

}  // namespace holdfast
