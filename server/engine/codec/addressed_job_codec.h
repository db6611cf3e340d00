// A new job together with its queue, as bytes: a follow-up in a command, in a batch's row or in an
// outbox entry's payload, and each job of a transfer. Layout: FORMAT.md, "Command".
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_ADDRESSED_JOB_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_ADDRESSED_JOB_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "queue/model/command.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

enum class JoinsBatch : uint8_t { kNo, kYes };

// The spec's payload size and digest are computed here.
// REQUIRES: a valid queue name, and CheckPayload(payload).ok().
std::string EncodeAddressedJob(std::string_view queue, const JobSpec& spec,
                               const PayloadView& payload, JoinsBatch joins = JoinsBatch::kNo);
// The same for a child or its cancel. It sets the spec's dedup key and scope.
// REQUIRES: the role is not kPlain, and `step` has 1 to kStepNameBytesMax bytes.
std::string EncodeChild(JobRole role, std::string_view queue, JobId parent, std::string_view step,
                        JobSpec spec = {}, const PayloadView& payload = {});

// The result points into `bytes`. DataLoss if they are not exactly one such job.
absl::StatusOr<AddressedJob> DecodeAddressedJob(std::string_view bytes);
// Whether the bytes decode. It does not read the body.
bool IsAddressedJob(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_ADDRESSED_JOB_CODEC_H_
