#include "client/job_result.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/failure_reason.h"

namespace holdfast {
namespace {

// ": TimeoutError: no answer", or "" if the job has no such error.
std::string LatestErrorSuffix(const v1::Job& job) {
  if (job.failure_records().empty()) return "";
  const v1::FailureRecord& record = *job.failure_records().rbegin();
  if (record.cause() == v1::FAILURE_CAUSE_LEASE_EXPIRED) return ": its lease expired";
  if (record.cause() == v1::FAILURE_CAUSE_WORKER_LOST) return ": its worker was lost";
  std::string text;
  // A failed push has the type "HTTP 500" and the message "HTTP 500 from NAME: ...".
  const bool repeats_type = record.message().rfind(record.type() + " from ", 0) == 0 ||
                            record.message().rfind(record.type() + " to ", 0) == 0;
  if (!record.type().empty() && !repeats_type) absl::StrAppend(&text, ": ", record.type());
  if (!record.message().empty()) absl::StrAppend(&text, ": ", record.message());
  return text;
}

absl::StatusOr<std::string> ResultOfDoneJob(const std::string& name, const v1::JobEnd& end) {
  if (end.result().format() == v1::RESULT_FORMAT_LOST) {
    return absl::DataLossError(
        absl::StrCat(name, " is done, but its result was lost: ", end.result().value()));
  }
  if (!end.has_expire_time() && !end.has_result()) {
    return absl::DataLossError(name + " is done, but it kept no record, so it has no result");
  }
  return end.result().value();
}

}  // namespace

v1::WorkResult MakeResult(std::string value, v1::ResultFormat format) {
  v1::WorkResult result;
  if (value.size() > kWorkResultBytesMax) {
    value = absl::StrCat("the result has ", value.size(), " bytes, and at most ",
                         kWorkResultBytesMax, " are kept");
    format = v1::RESULT_FORMAT_LOST;
  }
  result.set_value(std::move(value));
  result.set_format(format);
  return result;
}

v1::JobProgress MakeProgress(std::optional<double> fraction, std::string_view text) {
  constexpr size_t kTextBytesMax = 1024;
  v1::JobProgress progress;
  if (fraction.has_value() && !std::isnan(*fraction)) {
    progress.set_fraction(std::clamp(*fraction, 0.0, 1.0));
  }
  progress.set_text(ReportText(text, kTextBytesMax));
  return progress;
}

absl::Duration KeepFinishedForWait(absl::Duration keep_finished, absl::Duration timeout) {
  const absl::Duration wait = timeout == absl::InfiniteDuration()
                                  ? absl::ZeroDuration()
                                  : std::min(timeout, absl::Hours(24 * 90));
  return std::max({keep_finished, wait, kShortKeepFinished});
}

absl::StatusOr<std::string> ResultOf(const v1::Job& job) {
  const std::string name = absl::StrCat("job ", job.id());
  if (job.state() == v1::JOB_STATE_BURIED) {
    const char* const how = job.buried_reason() == v1::BURIED_REASON_EXPIRED ? " expired and is"
                            : job.buried_reason() == v1::BURIED_REASON_ATTEMPTS_EXHAUSTED
                                ? " failed and is"
                                : " is";
    return absl::AbortedError(absl::StrCat(name, how, " buried", LatestErrorSuffix(job)));
  }
  if (job.state() != v1::JOB_STATE_FINISHED) {
    return absl::DeadlineExceededError(name + " has not finished yet");
  }
  const v1::JobEnd& end = job.end();
  const std::string target = end.target_queue().empty() ? "another queue" : end.target_queue();
  switch (end.outcome()) {
    case v1::JOB_OUTCOME_DONE:
      return ResultOfDoneJob(name, end);
    case v1::JOB_OUTCOME_DEAD_LETTER:
      return absl::AbortedError(
          absl::StrCat(name, " became a dead letter in ", target, LatestErrorSuffix(job)));
    case v1::JOB_OUTCOME_FAILED:
      return absl::AbortedError(absl::StrCat(name, " failed", LatestErrorSuffix(job)));
    case v1::JOB_OUTCOME_CANCELLED:
      return absl::CancelledError(name + " was cancelled");
    case v1::JOB_OUTCOME_EXPIRED:
      return absl::CancelledError(name + " expired");
    case v1::JOB_OUTCOME_MOVED:
      return absl::CancelledError(absl::StrCat(name, " was moved to ", target));
    case v1::JOB_OUTCOME_REPLACED:
      return absl::CancelledError(
          absl::StrCat(name, " was replaced by job ", end.successor_job_id()));
    case v1::JOB_OUTCOME_PURGED:
      return absl::CancelledError(name + " was purged, or its queue was deleted");
    default:
      return absl::NotFoundError(name + " has gone without a record, so its outcome is unknown");
  }
}

}  // namespace holdfast
