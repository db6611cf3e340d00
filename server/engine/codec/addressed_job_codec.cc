#include "server/engine/codec/addressed_job_codec.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/job_spec_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// Enough for all but the names, the key and the payload.
constexpr size_t kAddressedHeadBytes = 128;

// The whole is bounded like a payload, since it becomes one in an outbox entry.
bool ReadAddressedJob(std::string_view bytes, AddressedJob* job) {
  ByteReader in(bytes);
  uint8_t flags = 0;
  if (bytes.size() > kPayloadBytesMax || !field_codec::ReadFlags(&in, 7, &flags)) return false;
  job->joins_batch = (flags & 1) != 0;
  job->role = static_cast<JobRole>(flags >> 1);
  job->bytes = bytes;
  return in.Bytes(&job->queue) && IsValidQueueName(job->queue) &&
         ReadJobSpec(&in, &job->spec, &job->payload) && in.Done() &&
         DecodePayload(job->payload).ok();
}

}  // namespace

std::string EncodeAddressedJob(std::string_view queue, const JobSpec& spec,
                               const PayloadView& payload, JoinsBatch joins) {
  CHECK(IsValidQueueName(queue));
  const size_t size = PayloadSize(payload);
  std::string out;
  out.reserve(kAddressedHeadBytes + queue.size() + spec.dedup_key.size() + spec.group.size() +
              size);
  PutFixed8(&out, joins == JoinsBatch::kYes ? 1 : 0);
  PutBytes(&out, queue);
  PutJobSpec(&out, spec, size);
  const size_t digest_offset = out.size();
  PutFixed64(&out, 0);
  const size_t payload_offset = out.size();
  AppendPayload(&out, payload);
  field_codec::WriteFixed64(&out[digest_offset],
                            PayloadDigest(std::string_view(out).substr(payload_offset)));
  return out;
}

std::string EncodeChild(JobRole role, std::string_view queue, JobId parent, std::string_view step,
                        JobSpec spec, const PayloadView& payload) {
  const std::string key = ChildKey(parent, step);
  spec.dedup_key = key;
  spec.dedup_scope = DedupScope::kDone;
  std::string out = EncodeAddressedJob(queue, spec, payload);
  out[0] = static_cast<char>(static_cast<int>(role) << 1);
  return out;
}

absl::StatusOr<AddressedJob> DecodeAddressedJob(std::string_view bytes) {
  AddressedJob job;
  if (!ReadAddressedJob(bytes, &job)) {
    return absl::DataLossError("addressed job of " + std::to_string(bytes.size()) +
                               " bytes: malformed");
  }
  job.digest = PayloadDigest(bytes);
  return job;
}

bool IsAddressedJob(std::string_view bytes) {
  AddressedJob job;
  return ReadAddressedJob(bytes, &job);
}

}  // namespace holdfast
