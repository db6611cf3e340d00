#include "server/engine/codec/outbox_command_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/push.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/outcome_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::PutEach;
using field_codec::PutEnum;
using field_codec::Read;
using field_codec::ReadEach;
using field_codec::ReadEnum;
using field_codec::ReadFlags;

constexpr uint8_t kCompleteHasDelay = 1;
constexpr uint8_t kCompleteHasFailure = 2;
constexpr uint8_t kCompleteHasReport = 4;
constexpr uint8_t kCompleteHasSteps = 8;
constexpr uint8_t kCompleteHasWait = 16;
constexpr uint8_t kCompleteHasProgress = 32;
constexpr uint8_t kCompleteHasUnread = 64;
constexpr uint8_t kCompleteHasSuccessor = 128;
constexpr uint8_t kArrivalIsLetter = 1;
constexpr uint8_t kArrivalNeedsQueue = 2;
constexpr uint8_t kArrivalIsRetry = 4;
constexpr uint8_t kArrivalHasDepth = 8;
constexpr uint8_t kArrivalIsResult = 16;  // excludes the other flags
constexpr uint8_t kArrivalInherits = 32;
constexpr uint8_t kArrivalAwaits = 64;
constexpr uint8_t kPushIsUnsent = 1;
constexpr uint8_t kPushHasNext = 2;
constexpr uint8_t kMoveStateBits = 3;
constexpr uint8_t kMoveRenews = 4;
constexpr uint8_t kMoveNeedsTargets = 8;
constexpr uint8_t kMoveAsLetters = 16;
constexpr uint8_t kMoveHasStatuses = 32;

bool HasCompleteReport(const CompleteCommand& body) {
  return body.result != ResultView() || !body.worker.empty();
}

bool HasCompleteSteps(const CompleteCommand& body) {
  return !body.steps.empty() || body.seen_steps != 0;
}

void PutSuspensionWait(std::string* out, const SuspensionWait& wait) {
  PutEach(out, uint64_t{wait.open_children}, uint64_t{wait.resent}, uint64_t{wait.wake_after},
          wait.wake_at);
  PutFixed8(out, wait.wake_in.has_value() ? 1 : 0);
  if (wait.wake_in.has_value()) Put(out, *wait.wake_in);
}
bool ReadSuspensionWait(ByteReader* in, SuspensionWait* wait) {
  uint8_t has_span = 0;
  return ReadEach(in, &wait->open_children, &wait->resent, &wait->wake_after, &wait->wake_at) &&
         ReadFlags(in, 1, &has_span) && (has_span == 0 || Read(in, &wait->wake_in.emplace()));
}

void PutListItem(std::string* out, std::string_view step) {
  CHECK(DecodeStep(step).ok());
  PutBytes(out, step);
}
bool ReadListItem(ByteReader* in, std::string_view* step) {
  return in->Bytes(step) && DecodeStep(*step).ok();
}

void PutListItem(std::string* out, const StepRow& row) {
  Put(out, row.time);
  PutListItem(out, std::string_view(row.step));
}
bool ReadListItem(ByteReader* in, StepRow* row) {
  std::string_view step;
  if (!Read(in, &row->time) || !ReadListItem(in, &step)) return false;
  row->step = step;
  return true;
}

void PutListItem(std::string* out, const CancelChildrenCommand::Wait& wait) {
  PutEach(out, wait.parent, uint64_t{wait.seen_steps}, uint64_t{wait.open_children});
}
bool ReadListItem(ByteReader* in, CancelChildrenCommand::Wait* wait) {
  return ReadEach(in, &wait->parent, &wait->seen_steps, &wait->open_children);
}

bool ReadArrivingEnd(ByteReader* in, Arrival* arrival) {
  if (!in->Bytes(&arrival->step)) return false;
  const absl::StatusOr<StepView> end = DecodeStep(arrival->step);
  if (!end.ok()) return false;
  const std::optional<std::string_view>& kept = end->kept;
  if (kept.has_value()) arrival->kept_bytes = static_cast<uint32_t>(kept->size());
  return true;
}

void PutListItem(std::string* out, const AddressedJob& job) {
  CHECK(IsAddressedJob(job.bytes));
  PutBytes(out, job.bytes);
}
bool ReadListItem(ByteReader* in, AddressedJob* job) {
  std::string_view bytes;
  if (!in->Bytes(&bytes)) return false;
  const absl::StatusOr<AddressedJob> decoded = DecodeAddressedJob(bytes);
  if (decoded.ok()) *job = *decoded;
  return decoded.ok();
}

void PutListItem(std::string* out, const FailureRecord& record) {
  CHECK_GT(record.number, 0U);
  PutBytes(out, EncodeFailureRow(record));
}
bool ReadListItem(ByteReader* in, FailureRecord* record) {
  std::string_view row;
  if (!in->Bytes(&row)) return false;
  absl::StatusOr<FailureRecord> decoded = DecodeFailureRow(row);
  if (!decoded.ok()) return false;
  *record = *std::move(decoded);
  return true;
}

void PutListItem(std::string* out, const MoveCommand::Move& move) {
  Put(out, move.job);
  PutBytes(out, move.target);
}
bool ReadListItem(ByteReader* in, MoveCommand::Move* move) {
  return Read(in, &move->job) && in->Bytes(&move->target);
}

void PutListItem(std::string* out, const AcknowledgeCommand::Receipt& receipt) {
  PutEach(out, receipt.entry.job, receipt.entry.departure);
  PutEnum(out, receipt.code);
}
bool ReadListItem(ByteReader* in, AcknowledgeCommand::Receipt* receipt) {
  return ReadEach(in, &receipt->entry.job, &receipt->entry.departure) &&
         ReadEnum(in, kLastOutcomeCode, &receipt->code);
}

void PutListItem(std::string* out, const Arrival& arrival);
bool ReadListItem(ByteReader* in, Arrival* arrival);

template <class Item>
void PutItemList(std::string* out, const std::vector<Item>& items, size_t bound) {
  CHECK_LE(items.size(), bound);
  Put(out, items.size());
  for (const Item& item : items) PutListItem(out, item);
}
template <class Item>
bool ReadItemList(ByteReader* in, size_t bound, std::vector<Item>* items) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, bound, 2, &count)) return false;
  items->resize(count);
  return std::all_of(items->begin(), items->end(),
                     [in](Item& item) { return ReadListItem(in, &item); });
}

void PutListItem(std::string* out, const Arrival& arrival) {
  PutEach(out, arrival.entry.job, arrival.entry.departure, arrival.batch);
  if (arrival.parent != JobId()) {
    PutFixed8(out, kArrivalIsResult);
    Put(out, arrival.parent);
    return PutListItem(out, arrival.step);
  }
  PutFixed8(out, static_cast<uint8_t>(
                     (arrival.depth == 0 ? 0 : kArrivalHasDepth) |
                     (arrival.inherited.empty() ? 0 : kArrivalInherits) |
                     (arrival.awaits_descendants ? kArrivalAwaits : 0) |
                     (arrival.is_letter ? kArrivalIsLetter : 0) |
                     (arrival.is_retry ? kArrivalIsRetry : 0) |
                     (arrival.existence == Existence::kRequire ? kArrivalNeedsQueue : 0)));
  if (arrival.depth != 0) Put(out, uint64_t{arrival.depth});
  if (!arrival.inherited.empty()) PutItemList(out, arrival.inherited, kArrivedStepRowsMax);
  PutItemList(out, arrival.failures, kFailureSlots);
  PutListItem(out, arrival.job);
}
bool ReadListItem(ByteReader* in, Arrival* arrival) {
  uint8_t flags = 0;
  if (!ReadEach(in, &arrival->entry.job, &arrival->entry.departure, &arrival->batch) ||
      !in->Fixed8(&flags) ||
      (flags != kArrivalIsResult &&
       (flags & ~(kArrivalInherits | kArrivalAwaits)) >= kArrivalIsResult)) {
    return false;
  }
  if (flags == kArrivalIsResult) {
    return Read(in, &arrival->parent) && arrival->parent != JobId() && ReadArrivingEnd(in, arrival);
  }
  if ((flags & kArrivalHasDepth) != 0 && (!Read(in, &arrival->depth) || arrival->depth == 0)) {
    return false;
  }
  if ((flags & kArrivalInherits) != 0 &&
      (!ReadItemList(in, kArrivedStepRowsMax, &arrival->inherited) || arrival->inherited.empty())) {
    return false;
  }
  arrival->awaits_descendants = (flags & kArrivalAwaits) != 0;
  arrival->is_letter = (flags & kArrivalIsLetter) != 0;
  arrival->is_retry = (flags & kArrivalIsRetry) != 0;
  if ((flags & kArrivalNeedsQueue) != 0) arrival->existence = Existence::kRequire;
  return ReadItemList(in, kFailureSlots, &arrival->failures) && ReadListItem(in, &arrival->job);
}

template <class Ids>
void PutIdList(std::string* out, const Ids& ids) {
  CHECK_LE(ids.size(), kItemsPerCommandMax);
  Put(out, ids.size());
  for (const JobId id : ids) Put(out, id);
}
template <class Ids>
bool ReadIdList(ByteReader* in, Ids* ids) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kItemsPerCommandMax, 1, &count)) return false;
  ids->resize(count);
  return std::all_of(ids->begin(), ids->end(), [in](JobId& id) { return Read(in, &id); });
}

// A list at the end of a command, unless it is empty. The 0 before it is no level.
template <class Item>
void PutFinalList(std::string* out, const std::vector<Item>& items) {
  if (items.empty()) return;
  PutFixed8(out, 0);
  PutItemList(out, items, kItemsPerCommandMax);
}
template <class Item>
bool ReadFinalList(ByteReader* in, std::vector<Item>* items) {
  uint8_t zero = 0;
  return in->remaining() == 0 || (ReadFlags(in, 0, &zero) &&
                                  ReadItemList(in, kItemsPerCommandMax, items) && !items->empty());
}

bool ReadShardNumber(ByteReader* in, ShardId* shard) {
  uint32_t value = 0;
  if (!Read(in, &value)) return false;
  *shard = ShardId(value);
  return true;
}

// A 1 at the end of a command, if there is anything.
bool ReadFinalMark(ByteReader* in, bool* is_marked) {
  *is_marked = in->remaining() > 0;
  uint64_t mark = 0;
  return !*is_marked || (ReadEach(in, &mark) && mark == 1);
}

bool ReadPushStepEnd(ByteReader* in, SettlePushCommand* body) {
  uint8_t flags = 0;
  if (in->remaining() > 0 && (!ReadFlags(in, kPushIsUnsent | kPushHasNext, &flags) || flags == 0)) {
    return false;
  }
  body->is_unsent = (flags & kPushIsUnsent) != 0;
  body->next = {};
  return (flags & kPushHasNext) == 0 ||
         (ReadEach(in, &body->next.job, &body->next.token) && body->next.job != JobId());
}

bool FitsAsBatchFollowUp(std::string_view bytes) {
  return bytes.empty() || (bytes.size() <= kBatchFollowUpBytesMax && IsAddressedJob(bytes));
}

}  // namespace

void PutBatchChange(std::string* out, const BatchChange& batch) {
  CHECK(FitsAsBatchFollowUp(batch.on_success) && FitsAsBatchFollowUp(batch.on_end));
  // Neither value is a level, so no part of the command is a whole one.
  PutFixed8(out, batch.close ? 1 : 0);
  PutBytes(out, batch.name);
  PutBytes(out, batch.on_success);
  PutBytes(out, batch.on_end);
  Put(out, batch.keep);
  if (batch.strict) PutFixed8(out, 1);
}
bool ReadBatchChange(ByteReader* in, BatchChange* batch) {
  uint8_t closes = 0;
  if (!ReadFlags(in, 1, &closes)) return false;
  batch->close = closes != 0;
  return in->Bytes(&batch->name) && in->Bytes(&batch->on_success) && in->Bytes(&batch->on_end) &&
         Read(in, &batch->keep) && ReadFinalMark(in, &batch->strict) &&
         FitsAsBatchFollowUp(batch->on_success) && FitsAsBatchFollowUp(batch->on_end);
}

void PutBody(std::string* out, const CompleteCommand& body) {
  PutEach(out, body.held.job, body.held.token);
  PutEnum(out, body.mode);
  PutFixed8(out, static_cast<uint8_t>((body.delay.has_value() ? kCompleteHasDelay : 0) |
                                      (body.failure.empty() ? 0 : kCompleteHasFailure) |
                                      (HasCompleteSteps(body) ? kCompleteHasSteps : 0) |
                                      (body.wait.has_value() ? kCompleteHasWait : 0) |
                                      (body.progress.has_value() ? kCompleteHasProgress : 0) |
                                      (body.unread.has_value() ? kCompleteHasUnread : 0) |
                                      (body.successor.has_value() ? kCompleteHasSuccessor : 0) |
                                      (HasCompleteReport(body) ? kCompleteHasReport : 0)));
  if (body.delay.has_value()) Put(out, *body.delay);
  if (!body.failure.empty()) field_codec::PutFailureText(out, body.failure);
  if (HasCompleteReport(body)) {
    PutJobResult(out, body.result);
    PutWorkerName(out, body.worker);
  }
  if (HasCompleteSteps(body)) {
    Put(out, uint64_t{body.seen_steps});
    PutItemList(out, body.steps, kStepRowsMax);
  }
  if (body.wait.has_value()) PutSuspensionWait(out, *body.wait);
  if (body.progress.has_value()) PutTouchProgress(out, *body.progress);
  if (body.unread.has_value()) Put(out, uint64_t{*body.unread});
  if (body.successor.has_value()) {
    PutListItem(out, body.successor->job);
    PutItemList(out, body.successor->steps, kStepRowsMax);
  }
  PutItemList(out, body.follow_ups, kFollowUpsMax);
}
bool ReadBody(ByteReader* in, CompleteCommand* body) {
  uint8_t flags = 0;
  return ReadEach(in, &body->held.job, &body->held.token) &&
         ReadEnum(in, CompleteMode::kContinue, &body->mode) && in->Fixed8(&flags) &&
         ((flags & kCompleteHasDelay) == 0 || Read(in, &body->delay.emplace())) &&
         ((flags & kCompleteHasFailure) == 0 ||
          (field_codec::ReadFailureText(in, &body->failure) && !body->failure.empty())) &&
         ((flags & kCompleteHasReport) == 0 ||
          (ReadJobResult(in, &body->result) && ReadWorkerName(in, &body->worker) &&
           HasCompleteReport(*body))) &&
         ((flags & kCompleteHasSteps) == 0 ||
          (Read(in, &body->seen_steps) && ReadItemList(in, kStepRowsMax, &body->steps) &&
           HasCompleteSteps(*body))) &&
         ((flags & kCompleteHasWait) == 0 || ReadSuspensionWait(in, &body->wait.emplace())) &&
         ((flags & kCompleteHasProgress) == 0 ||
          ReadTouchProgress(in, &body->progress.emplace())) &&
         ((flags & kCompleteHasUnread) == 0 || Read(in, &body->unread.emplace())) &&
         ((flags & kCompleteHasSuccessor) == 0 ||
          (ReadListItem(in, &body->successor.emplace().job) &&
           ReadItemList(in, kStepRowsMax, &body->successor->steps))) &&
         ReadItemList(in, kFollowUpsMax, &body->follow_ups);
}

void PutBody(std::string* out, const SettlePushCommand& body) {
  PutEach(out, body.held.job, body.held.token, uint64_t{body.revision}, body.delay);
  PutEnum(out, body.step);
  PutBytes(out, body.statuses);
  field_codec::PutFailureText(out, body.failure);
  PutJobResult(out, body.result);
  PutWorkerName(out, body.target);
  PutItemList(out, body.follow_ups, kFewFollowUpsMax);
  const bool has_next = body.next.job != JobId();
  const int flags = (body.is_unsent ? kPushIsUnsent : 0) | (has_next ? kPushHasNext : 0);
  if (flags != 0) PutFixed8(out, static_cast<uint8_t>(flags));
  if (has_next) PutEach(out, body.next.job, body.next.token);
}
bool ReadBody(ByteReader* in, SettlePushCommand* body) {
  return ReadEach(in, &body->held.job, &body->held.token, &body->revision, &body->delay) &&
         ReadEnum(in, PushStep::kDiscard, &body->step) && in->Bytes(&body->statuses) &&
         field_codec::ReadFailureText(in, &body->failure) && ReadJobResult(in, &body->result) &&
         ReadWorkerName(in, &body->target) &&
         ReadItemList(in, kFewFollowUpsMax, &body->follow_ups) && ReadPushStepEnd(in, body);
}

bool HasPushStatuses(const MoveCommand& body) {
  return std::ranges::any_of(
      body.moves, [](const auto& move) { return !move.statuses.empty() || move.revision != 0; });
}

void PutBody(std::string* out, const MoveCommand& body) {
  PutBytes(out, body.queue);
  const bool has_statuses = HasPushStatuses(body);
  PutFixed8(out,
            static_cast<uint8_t>(static_cast<int>(body.state) | (body.renews ? kMoveRenews : 0) |
                                 (body.as_letters ? kMoveAsLetters : 0) |
                                 (has_statuses ? kMoveHasStatuses : 0) |
                                 (body.existence == Existence::kRequire ? kMoveNeedsTargets : 0)));
  PutItemList(out, body.moves, kItemsPerCommandMax);
  if (!has_statuses) return;
  for (const MoveCommand::Move& move : body.moves) {
    PutBytes(out, move.statuses);
    Put(out, move.revision);
  }
}
bool ReadBody(ByteReader* in, MoveCommand* body) {
  uint8_t flags = 0;
  if (!in->Bytes(&body->queue) ||
      !ReadFlags(
          in, kMoveStateBits | kMoveRenews | kMoveNeedsTargets | kMoveAsLetters | kMoveHasStatuses,
          &flags)) {
    return false;
  }
  body->state = static_cast<JobState>(flags & kMoveStateBits);
  body->renews = (flags & kMoveRenews) != 0;
  body->as_letters = (flags & kMoveAsLetters) != 0;
  if ((flags & kMoveNeedsTargets) != 0) body->existence = Existence::kRequire;
  if (!ReadItemList(in, kItemsPerCommandMax, &body->moves)) return false;
  if ((flags & kMoveHasStatuses) == 0) return true;
  for (MoveCommand::Move& move : body->moves) {
    if (!in->Bytes(&move.statuses) || move.statuses.size() > kPushStatusesBytesMax) return false;
    if (!Read(in, &move.revision)) return false;
  }
  return HasPushStatuses(*body);
}

void PutBody(std::string* out, const DeliverCommand& body) {
  PutEach(out, body.from, body.to, body.transfer);
  PutItemList(out, body.arrivals, kItemsPerCommandMax);
}
bool ReadBody(ByteReader* in, DeliverCommand* body) {
  return ReadShardNumber(in, &body->from) && ReadShardNumber(in, &body->to) &&
         Read(in, &body->transfer) && ReadItemList(in, kItemsPerCommandMax, &body->arrivals);
}

void PutBody(std::string* out, const AcknowledgeCommand& body) {
  PutEach(out, body.to, body.transfer, body.answered);
  PutItemList(out, body.receipts, kItemsPerCommandMax);
}
bool ReadBody(ByteReader* in, AcknowledgeCommand* body) {
  return ReadShardNumber(in, &body->to) && ReadEach(in, &body->transfer, &body->answered) &&
         ReadItemList(in, kItemsPerCommandMax, &body->receipts);
}

void PutBody(std::string* out, const PutOutboxCommand& body) {
  PutFixed8(out, body.pause.has_value() ? 1 : 0);
  if (body.pause.has_value()) Put(out, *body.pause);
  PutEach(out, body.jobs_max, body.bytes_max);
}
bool ReadBody(ByteReader* in, PutOutboxCommand* body) {
  uint8_t has_pause = 0;
  return ReadFlags(in, 1, &has_pause) && (has_pause == 0 || Read(in, &body->pause.emplace())) &&
         ReadEach(in, &body->jobs_max, &body->bytes_max);
}

void PutBody(std::string* out, const CancelBatchCommand& body) {
  PutBytes(out, body.queue);
  PutBytes(out, body.name);
}
bool ReadBody(ByteReader* in, CancelBatchCommand* body) {
  return in->Bytes(&body->queue) && in->Bytes(&body->name);
}

void PutBody(std::string* out, const FinishBatchCommand& body) {
  Put(out, body.batch);
  PutItemList(out, body.follow_ups, kFewFollowUpsMax);
}
bool ReadBody(ByteReader* in, FinishBatchCommand* body) {
  return Read(in, &body->batch) && ReadItemList(in, kFewFollowUpsMax, &body->follow_ups);
}

void PutBody(std::string* out, const CancelChildrenCommand& body) {
  PutIdList(out, body.parents);
  PutItemList(out, body.follow_ups, kFollowUpsMax);
  PutFinalList(out, body.waits);
}
bool ReadBody(ByteReader* in, CancelChildrenCommand* body) {
  return ReadIdList(in, &body->parents) && ReadItemList(in, kFollowUpsMax, &body->follow_ups) &&
         ReadFinalList(in, &body->waits);
}

void PutBody(std::string* out, const SendCommand& body) {
  Put(out, body.job);
  PutBytes(out, body.queue);
  PutBytes(out, body.key);
  PutListItem(out, body.step);
  PutItemList(out, body.follow_ups, 1);
}
bool ReadBody(ByteReader* in, SendCommand* body) {
  return Read(in, &body->job) && in->Bytes(&body->queue) && in->Bytes(&body->key) &&
         ReadListItem(in, &body->step) && ReadItemList(in, 1, &body->follow_ups);
}

void PutBody(std::string* out, const KickJobsCommand& body) {
  PutIdList(out, body.jobs);
  PutFinalList(out, body.steps);
  if (!body.steps.empty()) Put(out, body.token);
}
bool ReadBody(ByteReader* in, KickJobsCommand* body) {
  return ReadIdList(in, &body->jobs) && ReadFinalList(in, &body->steps) &&
         (body->steps.empty() || Read(in, &body->token));
}

}  // namespace holdfast
