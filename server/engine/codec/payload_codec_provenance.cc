// The provenance in a payload (payload_codec.h).

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "queue/batch_record.h"
#include "queue/command.h"
#include "queue/job.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kProvenanceHasOrigin = 1;
constexpr uint8_t kProvenanceHasBatch = 2;

void PutJobOrigin(std::string* out, const JobOrigin& origin) {
  PutBytes(out, origin.queue);
  field_codec::PutEnum(out, origin.reason);
  field_codec::PutEach(out, origin.job, origin.created, origin.left, origin.attempts,
                       origin.failures);
}
bool ReadJobOrigin(ByteReader* in, JobOrigin* origin) {
  return in->Bytes(&origin->queue) && IsValidQueueName(origin->queue) &&
         field_codec::ReadEnum(in, BuriedReason::kExpired, &origin->reason) &&
         origin->reason >= BuriedReason::kAttemptsExhausted &&
         field_codec::ReadEach(in, &origin->job, &origin->created, &origin->left, &origin->attempts,
                               &origin->failures);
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

}  // namespace

std::string EncodeProvenance(const Provenance& provenance) {
  const auto parts =
      static_cast<uint8_t>((provenance.origin.has_value() ? kProvenanceHasOrigin : 0) |
                           (provenance.ended_batch.has_value() ? kProvenanceHasBatch : 0));
  std::string out;
  if (parts != 0) PutFixed8(&out, parts);
  if (provenance.origin.has_value()) PutJobOrigin(&out, *provenance.origin);
  if (provenance.ended_batch.has_value()) PutEndedBatch(&out, *provenance.ended_batch);
  return out;
}

absl::StatusOr<Provenance> DecodeProvenance(std::string_view bytes) {
  Provenance provenance;
  if (bytes.empty()) return provenance;
  ByteReader in(bytes);
  uint8_t parts = 0;
  const bool ok =
      field_codec::ReadFlags(&in, kProvenanceHasOrigin | kProvenanceHasBatch, &parts) &&
      parts != 0 &&
      ((parts & kProvenanceHasOrigin) == 0 || ReadJobOrigin(&in, &provenance.origin.emplace())) &&
      ((parts & kProvenanceHasBatch) == 0 ||
       ReadEndedBatch(&in, &provenance.ended_batch.emplace()));
  if (ok && in.Done()) return provenance;
  return absl::DataLossError("provenance of " + std::to_string(bytes.size()) +
                             " bytes: malformed at byte " +
                             std::to_string(bytes.size() - in.remaining()));
}

}  // namespace holdfast
