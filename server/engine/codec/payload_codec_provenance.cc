// The provenance in a payload (payload_codec.h).

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kProvenanceHasOrigin = 1;
constexpr uint8_t kProvenanceHasBatch = 2;
constexpr uint8_t kProvenanceHasLineage = 4;
constexpr uint8_t kProvenanceHasEnvelope = 8;
constexpr uint8_t kProvenanceHasPredecessor = 16;
constexpr uint8_t kProvenanceHasStep = 32;
constexpr uint8_t kProvenanceHasReceipts = 64;

uint8_t PartsOfProvenance(const Provenance& provenance) {
  const std::optional<JobOrigin>& origin = provenance.origin;
  const bool has_lineage =
      origin.has_value() && (origin->first_job.value() | origin->first_created.micros() |
                             origin->earlier_attempts | origin->first_started.micros()) != 0;
  return static_cast<uint8_t>((origin.has_value() ? kProvenanceHasOrigin : 0) |
                              (provenance.ended_batch.has_value() ? kProvenanceHasBatch : 0) |
                              (has_lineage ? kProvenanceHasLineage : 0) |
                              (provenance.envelope == Envelope() ? 0 : kProvenanceHasEnvelope) |
                              (provenance.predecessor == JobId() ? 0 : kProvenanceHasPredecessor) |
                              (provenance.step.empty() ? 0 : kProvenanceHasStep) |
                              (provenance.receipts.empty() ? 0 : kProvenanceHasReceipts));
}

void PutJobOrigin(std::string* out, uint8_t parts, const JobOrigin& origin) {
  PutBytes(out, origin.queue);
  field_codec::PutEnum(out, origin.reason);
  field_codec::PutEach(out, origin.job, origin.created, origin.left, origin.attempts,
                       origin.failures);
  if ((parts & kProvenanceHasLineage) == 0) return;
  field_codec::PutEach(out, origin.first_job, origin.first_created, origin.earlier_attempts,
                       origin.first_started);
}
bool ReadJobOrigin(ByteReader* in, uint8_t parts, JobOrigin* origin) {
  return in->Bytes(&origin->queue) && IsValidQueueName(origin->queue) &&
         field_codec::ReadEnum(in, BuriedReason::kExpired, &origin->reason) &&
         origin->reason >= BuriedReason::kAttemptsExhausted &&
         field_codec::ReadEach(in, &origin->job, &origin->created, &origin->left, &origin->attempts,
                               &origin->failures) &&
         ((parts & kProvenanceHasLineage) == 0 ||
          field_codec::ReadEach(in, &origin->first_job, &origin->first_created,
                                &origin->earlier_attempts, &origin->first_started));
}

void PutEndedBatch(std::string* out, const EndedBatch& batch) {
  const BatchCounts& counts = batch.counts;
  PutBytes(out, batch.queue);
  PutBytes(out, batch.name);
  PutFixed8(out, batch.cancel_requested ? 1 : 0);
  field_codec::PutEach(out, counts.total, counts.done, counts.failed, counts.cancelled,
                       batch.created, batch.ended);
}
bool ReadEndedBatch(ByteReader* in, EndedBatch* batch) {
  uint8_t cancel_requested = 0;
  if (!in->Bytes(&batch->queue) || !IsValidQueueName(batch->queue) || !in->Bytes(&batch->name) ||
      batch->name.empty() || batch->name.size() > kBatchNameBytesMax ||
      !field_codec::ReadFlags(in, 1, &cancel_requested)) {
    return false;
  }
  batch->cancel_requested = cancel_requested != 0;
  BatchCounts& counts = batch->counts;
  return field_codec::ReadEach(in, &counts.total, &counts.done, &counts.failed, &counts.cancelled,
                               &batch->created, &batch->ended);
}

void PutEnvelope(std::string* out, const Envelope& envelope) {
  PutBytes(out, envelope.sender);
  PutBytes(out, envelope.trace_header);
  PutBytes(out, envelope.dedup_id);
}
bool ReadEnvelope(ByteReader* in, Envelope* envelope) {
  return in->Bytes(&envelope->sender) && envelope->sender.size() <= kSenderBytesMax &&
         in->Bytes(&envelope->trace_header) &&
         envelope->trace_header.size() <= kTraceHeaderBytesMax && in->Bytes(&envelope->dedup_id) &&
         envelope->dedup_id.size() <= kDedupKeyBytesMax;
}

bool ReadRestoreKey(ByteReader* in, std::string_view* key) {
  return in->Bytes(key) && !key->empty() && key->size() <= kDedupKeyBytesMax;
}

void PutPushReceipts(std::string* out, const std::vector<PushReceipt>& receipts) {
  PutVarint(out, receipts.size());
  for (const PushReceipt& receipt : receipts) {
    PutBytes(out, receipt.queue);
    PutBytes(out, receipt.identity.cluster);
    field_codec::Put(out, receipt.identity.job);
    PutBytes(out, receipt.recipients);
  }
}
bool ReadPushReceipt(ByteReader* in, PushReceipt* receipt) {
  PushIdentity& identity = receipt->identity;
  std::string_view recipients;
  const bool ok = in->Bytes(&receipt->queue) && IsValidQueueName(receipt->queue) &&
                  in->Bytes(&identity.cluster) &&
                  identity.cluster.size() <= kReceiptClusterBytesMax &&
                  field_codec::Read(in, &identity.job) && in->Bytes(&recipients) &&
                  recipients.size() % kRecipientBytes == 0 &&
                  recipients.size() <= kRecipientsMax * kRecipientBytes;
  if (ok) receipt->recipients = recipients;
  return ok;
}
bool ReadPushReceipts(ByteReader* in, std::vector<PushReceipt>* receipts) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kPushReceiptsMax, 1, &count)) return false;
  receipts->resize(count);
  return std::all_of(receipts->begin(), receipts->end(),
                     [in](PushReceipt& receipt) { return ReadPushReceipt(in, &receipt); });
}

}  // namespace

std::string EncodeProvenance(const Provenance& provenance) {
  const uint8_t parts = PartsOfProvenance(provenance);
  std::string out;
  if (parts != 0) PutFixed8(&out, parts);
  if (provenance.origin.has_value()) PutJobOrigin(&out, parts, *provenance.origin);
  if (provenance.ended_batch.has_value()) PutEndedBatch(&out, *provenance.ended_batch);
  if ((parts & kProvenanceHasEnvelope) != 0) PutEnvelope(&out, provenance.envelope);
  if ((parts & kProvenanceHasPredecessor) != 0) field_codec::Put(&out, provenance.predecessor);
  if ((parts & kProvenanceHasStep) != 0) PutBytes(&out, provenance.step);
  if ((parts & kProvenanceHasReceipts) != 0) PutPushReceipts(&out, provenance.receipts);
  // No flag is left for it, so it is whatever follows the other parts.
  if (!provenance.envelope.restore_key.empty()) PutBytes(&out, provenance.envelope.restore_key);
  return out;
}

absl::StatusOr<Provenance> DecodeProvenance(std::string_view bytes) {
  Provenance provenance;
  if (bytes.empty()) return provenance;
  ByteReader in(bytes);
  uint8_t parts = 0;
  const bool ok =
      in.Fixed8(&parts) && parts != 0 &&
      ((parts & kProvenanceHasOrigin) == 0 ||
       ReadJobOrigin(&in, parts, &provenance.origin.emplace())) &&
      ((parts & kProvenanceHasBatch) == 0 ||
       ReadEndedBatch(&in, &provenance.ended_batch.emplace())) &&
      ((parts & kProvenanceHasEnvelope) == 0 || ReadEnvelope(&in, &provenance.envelope)) &&
      ((parts & kProvenanceHasPredecessor) == 0 ||
       field_codec::Read(&in, &provenance.predecessor)) &&
      ((parts & kProvenanceHasStep) == 0 ||
       (in.Bytes(&provenance.step) && provenance.step.size() <= kStepNameBytesMax)) &&
      ((parts & kProvenanceHasReceipts) == 0 || ReadPushReceipts(&in, &provenance.receipts)) &&
      (in.Done() || ReadRestoreKey(&in, &provenance.envelope.restore_key));
  if (ok && (parts & ~kProvenanceInheritsTtl) == PartsOfProvenance(provenance) && in.Done())
    return provenance;
  return absl::DataLossError("provenance of " + std::to_string(bytes.size()) +
                             " bytes: malformed at byte " +
                             std::to_string(bytes.size() - in.remaining()));
}

JobLineage LineageOf(const Job& job, const std::optional<JobOrigin>& origin) {
  JobLineage lineage = {.job = job.id,
                        .created = job.created,
                        .first_started = job.first_started,
                        .attempts = job.attempts};
  if (!origin.has_value()) return lineage;
  const bool is_chain = origin->first_job != JobId();
  lineage.job = is_chain ? origin->first_job : origin->job;
  lineage.created = is_chain ? origin->first_created : origin->created;
  if (origin->first_started != LogTime()) lineage.first_started = origin->first_started;
  lineage.attempts += origin->earlier_attempts + origin->attempts;
  return lineage;
}

}  // namespace holdfast
