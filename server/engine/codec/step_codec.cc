#include "server/engine/codec/step_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/note_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kStepRowVersion = 1;
constexpr uint8_t kKeptStepsMark = 1;
constexpr size_t kStepRowHeadBytes = 1 + sizeof(uint64_t);

bool IsEndingOfStep(Ending ending) {
  return ending == Ending::kDone || ending == Ending::kCancelled || ending == Ending::kExpired ||
         ending == Ending::kFailed;
}

bool ReadStepResult(ByteReader* in, ResultView* result) {
  return ReadJobResult(in, result) && !result->only_for_parent;
}

// The rows are the rest of the step, so that the machine can cut them off.
bool ReadKeptSteps(ByteReader* in, StepView* step) {
  if (in->remaining() == 0) return true;
  uint8_t mark = 0;
  return step->ending != Ending::kDone && in->Fixed8(&mark) && mark == kKeptStepsMark &&
         in->Skip(in->remaining(), &step->kept.emplace());
}

bool ReadMessageId(ByteReader* in, std::string_view* id) {
  return in->Bytes(id) && id->size() <= kMessageIdBytesMax;
}

// The job is the rest of the step, so that the machine can append it.
bool ReadOrEnqueue(ByteReader* in, StepView* step) {
  if (in->remaining() == 0) return true;
  OrEnqueueMark& mark = step->mark.emplace();
  if (!field_codec::ReadEnum(in, OrEnqueueMark::kHasStartedJob, &mark) ||
      mark < OrEnqueueMark::kUnused || !in->Skip(in->remaining(), &step->or_enqueue)) {
    return false;
  }
  if (step->or_enqueue.empty()) return true;
  const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(step->or_enqueue);
  return job.ok() && job->role == JobRole::kPlain;
}

bool ReadReceivedIds(ByteReader* in, StepView* step) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kReceivedIdsMax, 1, &count)) return false;
  step->received_ids.resize(count);
  return std::ranges::all_of(step->received_ids,
                             [in](std::string_view& id) { return ReadMessageId(in, &id); });
}

bool ReadOnAbortStep(ByteReader* in, StepView* step) {
  if (!in->Bytes(&step->digest) || step->digest.size() > kStepDigestBytesMax ||
      !in->Bytes(&step->cleanup) || step->cleanup.size() > kCleanupBytesMax) {
    return false;
  }
  const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(step->cleanup);
  if (!job.ok() || job->role != JobRole::kPlain) return false;
  step->queue = job->queue;
  return true;
}

// What follows the fields that several kinds share.
void PutStepTail(std::string* out, const StepView& step) {
  if (step.kind == StepKind::kEnd && step.kept.has_value()) {
    PutFixed8(out, kKeptStepsMark);
    out->append(*step.kept);
  } else if (step.kind == StepKind::kMessage) {
    PutBytes(out, step.message_id);
    if (!step.mark.has_value()) return;
    field_codec::PutEnum(out, *step.mark);
    out->append(step.or_enqueue);
  } else if (step.kind == StepKind::kRestart ||
             (step.kind == StepKind::kNote && !step.received_ids.empty())) {
    if (step.kind == StepKind::kRestart) field_codec::Put(out, uint64_t{step.restarts});
    field_codec::Put(out, uint64_t{step.received_ids.size()});
    for (const std::string_view id : step.received_ids) PutBytes(out, id);
  } else if (step.kind == StepKind::kOnAbort) {
    PutBytes(out, step.digest);
    PutBytes(out, step.cleanup);
  }
}

bool ReadStep(ByteReader* in, StepView* step) {
  if (!field_codec::ReadEnum(in, kLastStepKind, &step->kind) || !in->Bytes(&step->name) ||
      step->name.empty() || step->name.size() > kStepNameBytesMax) {
    return false;
  }
  switch (step->kind) {
    case StepKind::kError:
    case StepKind::kAttempt:
      return ReadStepResult(in, &step->result) && field_codec::ReadFailureText(in, &step->failure);
    case StepKind::kValue:
    case StepKind::kFired:
    case StepKind::kChoice:
    case StepKind::kCancel:
      return ReadStepResult(in, &step->result);
    case StepKind::kNote:
      return ReadStepResult(in, &step->result) &&
             (in->remaining() == 0 || (ReadReceivedIds(in, step) && !step->received_ids.empty()));
    case StepKind::kCall:
      return in->Bytes(&step->queue) && IsValidQueueName(step->queue) && in->Bytes(&step->digest) &&
             step->digest.size() <= kStepDigestBytesMax;
    case StepKind::kEnd:
      return field_codec::Read(in, &step->child) &&
             field_codec::ReadEnum(in, Ending::kFailed, &step->ending) &&
             IsEndingOfStep(step->ending) && ReadStepResult(in, &step->result) &&
             field_codec::ReadFailureText(in, &step->failure) && ReadKeptSteps(in, step);
    case StepKind::kMessage:
      return ReadStepResult(in, &step->result) && ReadMessageId(in, &step->message_id) &&
             ReadOrEnqueue(in, step);
    case StepKind::kRestart:
      return ReadStepResult(in, &step->result) && field_codec::Read(in, &step->restarts) &&
             ReadReceivedIds(in, step);
    case StepKind::kOnAbort:
      return ReadOnAbortStep(in, step);
    case StepKind::kSleep:
    case StepKind::kTimer:
      return field_codec::Read(in, &step->delay);
    case StepKind::kReset:
      return true;
  }
  return false;
}

}  // namespace

std::string EncodeStep(const StepView& step) {
  std::string out;
  field_codec::PutEnum(&out, step.kind);
  PutBytes(&out, step.name);
  if (step.kind == StepKind::kCall) {
    PutBytes(&out, step.queue);
    PutBytes(&out, step.digest);
  } else if (step.kind == StepKind::kEnd) {
    field_codec::Put(&out, step.child);
    field_codec::PutEnum(&out, step.ending);
    PutJobResult(&out, step.result);
    field_codec::PutFailureText(&out, step.failure);
  } else if (HasStepResult(step.kind)) {
    PutJobResult(&out, step.result);
    if (HasStepFailure(step.kind)) field_codec::PutFailureText(&out, step.failure);
  } else if (step.kind == StepKind::kSleep || step.kind == StepKind::kTimer) {
    field_codec::Put(&out, step.delay);
  }
  PutStepTail(&out, step);
  CHECK(DecodeStep(out).ok());
  return out;
}

absl::StatusOr<StepView> DecodeStep(std::string_view bytes) {
  ByteReader in(bytes);
  StepView step;
  if (ReadStep(&in, &step) && in.Done()) return step;
  return absl::DataLossError("step of " + std::to_string(bytes.size()) +
                             " bytes: malformed at byte " +
                             std::to_string(bytes.size() - in.remaining()));
}

std::string EncodeStepRow(const StepRow& row) {
  std::string out;
  out.reserve(kStepRowHeadBytes + row.step.size());
  PutFixed8(&out, kStepRowVersion);
  PutFixed64(&out, row.time.micros());
  out.append(row.step);
  return out;
}

absl::StatusOr<StepView> DecodeStepRow(std::string_view row) {
  ByteReader in(row);
  uint8_t version = 0;
  uint64_t micros = 0;
  if (!in.Fixed8(&version) || version != kStepRowVersion || !in.Fixed64(&micros)) {
    return absl::DataLossError("step row of " + std::to_string(row.size()) +
                               " bytes: it is cut, or its version is not known");
  }
  absl::StatusOr<StepView> step = DecodeStep(StepOfRow(row));
  if (step.ok()) step->time = LogTime::FromMicros(micros);
  return step;
}

size_t BytesOfValues(const std::vector<std::string_view>& steps) {
  size_t bytes = 0;
  for (const std::string_view step : steps) {
    const StepKind kind = KindOfStep(step);
    if (HasStepResult(kind) || kind == StepKind::kOnAbort) bytes += step.size();
  }
  return bytes;
}

std::string_view StepOfRow(std::string_view row) { return row.substr(kStepRowHeadBytes); }

}  // namespace holdfast
