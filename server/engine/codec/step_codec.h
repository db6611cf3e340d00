// The steps of a job as bytes (queue/model/workflow.h). Layout: FORMAT.md, "Step".
//
// Thread-safety: functions without state. Ownership: views point into the caller's bytes.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>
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
inline constexpr size_t kMessageIdBytesMax = 200;
inline constexpr size_t kReceivedIdsMax = 1000;
inline constexpr size_t kCleanupBytesMax = 64 << 10;
// The first row of a successor. Its result is the id of the job that had its messages.
inline constexpr std::string_view kPredecessorNote = "predecessor";

constexpr bool HasStepResult(StepKind kind) {
  return kind != StepKind::kCall && kind != StepKind::kSleep && kind != StepKind::kReset &&
         kind != StepKind::kTimer && kind != StepKind::kOnAbort;
}
constexpr bool HasStepFailure(StepKind kind) {
  return kind == StepKind::kEnd || kind == StepKind::kError || kind == StepKind::kAttempt;
}

// A field counts only with the kinds that its comment names.
struct StepView {
  StepKind kind = StepKind::kValue;
  std::string_view name = {};                       // 1 to kStepNameBytesMax bytes
  ResultView result = {};                           // if HasStepResult
  std::string_view queue = {};                      // kCall: a valid name
  std::string_view digest = {};                     // kCall
  JobId child = {};                                 // kEnd
  Ending ending = Ending::kNone;                    // kEnd: kDone, kCancelled, kExpired or kFailed
  FailureText failure = {};                         // if HasStepFailure
  LogDuration delay = {};                           // kSleep, kTimer
  LogTime time = {};                                // only from DecodeStepRow
  std::string_view message_id = {};                 // kMessage
  uint32_t restarts = 0;                            // kRestart
  std::vector<std::string_view> received_ids = {};  // kRestart, kNote
  // kOnAbort, which also has a digest: an encoded AddressedJob. Decoding sets `queue` from it.
  std::string_view cleanup = {};
  // kEnd: the child's rows, laid out as in FORMAT.md. Empty: they were too large to keep.
  std::optional<std::string_view> kept = std::nullopt;
  std::optional<OrEnqueueMark> mark = std::nullopt;  // kMessage, if it was sent with or_enqueue
  std::string_view or_enqueue = {};  // with a mark: an encoded AddressedJob, or empty

  bool operator==(const StepView&) const = default;
};

// REQUIRES: the fields are within their bounds.
std::string EncodeStep(const StepView& step);
// Both return DataLoss if the bytes are malformed.
absl::StatusOr<StepView> DecodeStep(std::string_view bytes);
absl::StatusOr<StepView> DecodeStepRow(std::string_view row);
std::string EncodeStepRow(const StepRow& row);
// Of the encoded steps that can carry data. Calls, sleeps, resets and timers are short.
size_t BytesOfValues(const std::vector<std::string_view>& steps);
// The encoded step within a row. REQUIRES: the row decodes.
std::string_view StepOfRow(std::string_view row);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_STEP_CODEC_H_
