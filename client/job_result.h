// What a job produced: how a worker sends it, and how a producer waits for it and reads it.
//
// Thread-safety: a value, and functions without state.

#ifndef HOLDFAST_CLIENT_JOB_RESULT_H_
#define HOLDFAST_CLIENT_JOB_RESULT_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

inline constexpr size_t kWorkResultBytesMax = 256 << 10;
// How long the record of a cancelled or awaited job is kept at least.
inline constexpr absl::Duration kShortKeepFinished = absl::Minutes(5);

struct WaitOptions {
  // Zero: only read the job. The job goes on after the timeout.
  absl::Duration timeout = absl::InfiniteDuration();
  // Called on the waiting thread with each new progress that the wait sees. May be empty.
  std::function<void(const v1::Job&)> on_progress = nullptr;
};

// Whether the job's worker should send a result. A later enqueue with the job's dedup key may turn
// its record on.
inline bool WantsResult(const v1::Job& job) {
  return job.keeps_record() || !job.dedup_key().empty();
}

// A value above kWorkResultBytesMax gives a LOST result that says so.
v1::WorkResult MakeResult(std::string value, v1::ResultFormat format);
// Brings the fraction into 0..1, drops it if it is NaN, and cuts the text to 1024 bytes of UTF-8.
v1::JobProgress MakeProgress(std::optional<double> fraction, std::string_view text);

// A job's keep_finished, raised so that its record outlasts a wait of `timeout`.
absl::Duration KeepFinishedForWait(absl::Duration keep_finished, absl::Duration timeout);

// The result of a job that is done; empty if it has none. Otherwise an error that says why:
//
//   ABORTED            it is buried, failed as a child, or became a dead letter. The message has
//                      its latest error
//   CANCELLED          it was cancelled, moved, replaced or purged, or it expired
//   DEADLINE_EXCEEDED  it has not finished yet
//   DATA_LOSS          it is done, but its result was not kept
//   NOT_FOUND          it has gone, and nobody knows how
absl::StatusOr<std::string> ResultOf(const v1::Job& job);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_JOB_RESULT_H_
