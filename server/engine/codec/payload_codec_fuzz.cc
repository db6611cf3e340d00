// Any bytes: an error, or a payload that encodes to bytes that decode to the same. Likewise
// as a provenance, and as an addressed job.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

void CheckAsProvenance(std::string_view bytes) {
  const absl::StatusOr<Provenance> first = DecodeProvenance(bytes);
  if (!first.ok()) return;
  const std::string again = EncodeProvenance(*first);
  const absl::StatusOr<Provenance> second = DecodeProvenance(again);
  CHECK(second.ok() && *second == *first);
}

std::string EncodeAgain(const AddressedJob& job) {
  return EncodeAddressedJob(job.queue, job.spec, *DecodePayload(job.payload),
                            job.joins_batch ? JoinsBatch::kYes : JoinsBatch::kNo);
}

void CheckAsAddressedJob(std::string_view bytes) {
  const absl::StatusOr<AddressedJob> first = DecodeAddressedJob(bytes);
  CHECK_EQ(first.ok(), IsAddressedJob(bytes));
  if (!first.ok()) return;
  const std::string once = EncodeAgain(*first);
  const absl::StatusOr<AddressedJob> second = DecodeAddressedJob(once);
  CHECK(second.ok() && EncodeAgain(*second) == once);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  holdfast::CheckAsProvenance(bytes);
  holdfast::CheckAsAddressedJob(bytes);
  const absl::StatusOr<holdfast::PayloadView> payload = holdfast::DecodePayload(bytes);
  if (!payload.ok()) return 0;
  std::string again;
  holdfast::AppendPayload(&again, *payload);
  CHECK_EQ(again.size(), holdfast::PayloadSize(*payload));
  const absl::StatusOr<holdfast::PayloadView> second = holdfast::DecodePayload(again);
  CHECK(second.ok());
  CHECK(second->attributes == payload->attributes);
  CHECK(second->dedup_key == payload->dedup_key && second->body == payload->body);
  CHECK(second->group == payload->group && second->provenance == payload->provenance);
  return 0;
}
