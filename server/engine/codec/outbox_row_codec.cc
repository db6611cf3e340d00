#include "server/engine/codec/outbox_row_codec.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/mutant.h"
#include "queue/model/batch_record.h"
#include "queue/model/records.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/outcome_codec.h"

namespace holdfast {

using field_codec::PutEach;
using field_codec::PutEnum;
using field_codec::ReadEach;
using field_codec::ReadEnum;

constexpr uint8_t kBatchIsCancelled = 1;
constexpr uint8_t kBatchIsStrict = 2;
constexpr uint8_t kBatchHasTies = 4;
constexpr uint8_t kBatchIsStrictByDefault = 8;
// In the byte after a job's kinship, whose lowest bit belongs to its Travel.
constexpr uint8_t kHasFlowMarks = 2;

char* WriteKinship(char* out, const Job& job) {
  out = field_codec::WriteVarint(out, PackKinship(job.kin));
  *out++ = static_cast<char>(static_cast<int>(job.travel) >> kTravelBits |
                             (job.flow.empty() ? 0 : kHasFlowMarks));
  return job.flow.empty() ? out : field_codec::WriteVarint(out, PackFlowMarks(job.flow));
}
bool ReadKinship(ByteReader* in, Job* job) {
  uint64_t kin = 0;
  uint8_t high = 0;
  if (!field_codec::Read(in, &kin) || !field_codec::ReadFlags(in, 1 | kHasFlowMarks, &high))
    return false;
  if ((high & kHasFlowMarks) != 0) {
    uint32_t marks = 0;
    if (!field_codec::Read(in, &marks) || marks == 0 || marks > UINT16_MAX) return false;
    job->flow = UnpackFlowMarks(marks);
    if (MutantIs(Mutant::kWaitBitsNotStored)) job->flow.needs_waits = 0;
  }
  job->kin = UnpackKinship(kin);
  job->travel = static_cast<Travel>(static_cast<int>(job->travel) | (high & 1) << kTravelBits);
  return job->travel <= Travel::kEnding;
}

void PutQueueFlow(std::string* out, const QueueFlow& flow) {
  PutEach(out, flow.total_expired, flow.waiting_letters, flow.oversized_bytes, flow.fence,
          flow.suspended);
}
bool ReadQueueFlow(ByteReader* in, QueueFlow* flow) {
  return ReadEach(in, &flow->total_expired, &flow->waiting_letters, &flow->oversized_bytes,
                  &flow->fence, &flow->suspended);
}

void PutWaitCounts(std::string* out, const QueueFlow& flow) {
  PutEach(out, flow.timed, flow.set_aside, flow.total_unread_messages);
  if (flow.pending != 0) PutEach(out, flow.pending, flow.pending_check);
}
bool ReadWaitCounts(ByteReader* in, QueueFlow* flow) {
  return ReadEach(in, &flow->timed, &flow->set_aside, &flow->total_unread_messages) &&
         (in->remaining() == 0 ||
          (ReadEach(in, &flow->pending, &flow->pending_check) && flow->pending != 0)) &&
         flow->has_wait_counts();
}

void PutLaneState(std::string* out, const LaneState& lane) {
  PutEach(out, lane.waiting_since, lane.arrived);
  PutEnum(out, lane.refusal);
}
bool ReadLaneState(ByteReader* in, LaneState* lane) {
  return ReadEach(in, &lane->waiting_since, &lane->arrived) &&
         ReadEnum(in, kLastOutcomeCode, &lane->refusal);
}

void PutRow(std::string* out, const OutboxRow& row) {
  PutEach(out, row.jobs_max, row.bytes_max, row.last_departure, row.paused_until, row.traffic);
}
bool ReadRow(ByteReader* in, OutboxRow* row) {
  return ReadEach(in, &row->jobs_max, &row->bytes_max, &row->last_departure, &row->paused_until,
                  &row->traffic);
}

void PutRow(std::string* out, const BatchRow& row) {
  for (const std::string* text : {&row.queue, &row.name, &row.on_success, &row.on_end}) {
    PutBytes(out, *text);
  }
  PutEnum(out, row.state);
  PutFixed8(out, static_cast<uint8_t>((row.cancel_requested ? kBatchIsCancelled : 0) |
                                      (row.is_strict ? kBatchIsStrict : 0) |
                                      (row.is_strict_by_default ? kBatchIsStrictByDefault : 0) |
                                      (row.has_ties() ? kBatchHasTies : 0)));
  PutEach(out, row.counts.total, row.counts.done, row.counts.failed, row.counts.cancelled,
          row.arriving, row.created, row.ended, row.keep);
  if (row.has_ties()) PutEach(out, row.failed_members, row.stopping);
}
bool ReadRow(ByteReader* in, BatchRow* row) {
  for (std::string* text : {&row->queue, &row->name, &row->on_success, &row->on_end}) {
    std::string_view bytes;
    if (!in->Bytes(&bytes)) return false;
    *text = bytes;
  }
  uint8_t flags = 0;
  if (!ReadEnum(in, BatchState::kFinished, &row->state) ||
      !field_codec::ReadFlags(
          in, kBatchIsCancelled | kBatchIsStrict | kBatchHasTies | kBatchIsStrictByDefault,
          &flags)) {
    return false;
  }
  row->cancel_requested = (flags & kBatchIsCancelled) != 0;
  row->is_strict = (flags & kBatchIsStrict) != 0;
  row->is_strict_by_default = (flags & kBatchIsStrictByDefault) != 0;
  if (row->is_strict_by_default && !row->is_strict) return false;
  const bool has_ties = (flags & kBatchHasTies) != 0;
  return ReadEach(in, &row->counts.total, &row->counts.done, &row->counts.failed,
                  &row->counts.cancelled, &row->arriving, &row->created, &row->ended, &row->keep) &&
         (!has_ties || ReadEach(in, &row->failed_members, &row->stopping)) &&
         has_ties == row->has_ties();
}

}  // namespace holdfast
