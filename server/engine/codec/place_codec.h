// The values of the index rows of jobs. A key ends with its job's id, and its value is empty. But
// the key of a job at the back of its queue ends with its place (PlaceOf), so the value has the id.
//
// Pure.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_PLACE_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_PLACE_CODEC_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

std::string EncodeJobIndexRow(SetKey place, JobId job);
// DataLoss if it is malformed.
absl::StatusOr<JobId> DecodeJobIndexRow(SetKey place, std::string_view value);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_PLACE_CODEC_H_
