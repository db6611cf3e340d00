// The steps of a job as bytes (queue/model/workflow.h). Layout: FORMAT.md, "Step".
//
// Thread-safety: functions without state. Ownership: views point into the caller's bytes.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/workflow.h"

namespace holdfast {

inline constexpr size_t kStepDigestBytesMax = 64;

// The numbers are stored.
enum class StepKind : uint8_t { kValue = 1, kCall = 2, kEnd = 3, kSleep = 4, kReset = 5 };

// A field counts only with the kinds that its comment names.
struct StepView {
  StepKind kind = StepKind::kValue;
  std::string_view name = {};     // 1 to kStepNameBytesMax bytes
  ResultView result = {};         // kValue, kEnd
  std::string_view queue = {};    // kCall: a valid name
  std::string_view digest = {};   // kCall
  JobId child = {};               // kEnd
  Ending ending = Ending::kNone;  // kEnd: kDone, kCancelled, kExpired or kFailed
  FailureText failure = {};       // kEnd
  LogDuration delay = {};         // kSleep
  LogTime time = {};              // only from DecodeStepRow

  bool operator==(const StepView&) const = default;
};

// REQUIRES: the fields are within their bounds.
std::string EncodeStep(const StepView& step);
// Both return DataLoss if the bytes are malformed.
absl::StatusOr<StepView> DecodeStep(std::string_view bytes);
absl::StatusOr<StepView> DecodeStepRow(std::string_view row);
std::string EncodeStepRow(const StepRow& row);
// Of the encoded steps of StepKind::kValue. The other kinds that a worker adds are short.
size_t BytesOfValues(const std::vector<std::string_view>& steps);
// The encoded step within a row. REQUIRES: the row decodes.
std::string_view StepOfRow(std::string_view row);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_
