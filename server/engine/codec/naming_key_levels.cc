#include "server/engine/codec/naming_key_levels.h"

#include <string_view>

#include "absl/status/statusor.h"
#include "server/engine/codec/addressed_job_codec.h"

namespace holdfast {
namespace {

bool EncodesNamingKey(std::string_view follow_up) {
  if (follow_up.empty()) return false;
  const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(follow_up);
  return job.ok() && HasNamingKey(*job);
}

}  // namespace

bool BatchHasNamingKey(const BatchChange& batch) {
  return EncodesNamingKey(batch.on_success) || EncodesNamingKey(batch.on_end);
}

}  // namespace holdfast
