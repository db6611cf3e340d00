#include "server/services/basic/result_wait.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/utf8.h"
#include "server/api/message_failure.h"
#include "server/auth/caller.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/wait_call.h"

namespace holdfast {
namespace {

// gRPC's C core rounds its timeout up to three digits, and the response needs time to arrive.
absl::Duration LongestResultWait(const rpc::Call& call) {
  if (call.deadline_micros() == INT64_MAX) return absl::InfiniteDuration();
  const absl::Duration left =
      absl::Microseconds(call.deadline_micros() - call.loop()->MonotonicMicros());
  return std::max({left - left / 50 - absl::Seconds(1), left / 2, absl::ZeroDuration()});
}

grpc::Status NoResult(JobId job, const std::string& why) {
  Failure failure = FailureOf(OutcomeCode::kJobNotFound);
  failure.message = absl::StrCat("Job ", job.value(), " ", why, ".");
  return failure.ToGrpc();
}

// Empty, or a colon and the text. A worker of another protocol may have sent any bytes.
std::string WorkersWords(std::string_view text) {
  text = WholeCharacters(text, kFailureMessageBytesMax);
  return text.empty() || !IsUtf8(text) ? "" : absl::StrCat(": ", std::string(text));
}

std::string LastFailureWords(const JobView& view) {
  if (view.failures.empty()) return "";
  const FailureRecord& last = view.failures.back();
  if (last.cause == FailureCause::kLeaseExpired) return ": its time ran out";
  if (last.cause == FailureCause::kWorkerLost) return ": its worker was lost";
  return WorkersWords(last.message);
}

// REQUIRES: the job is buried, or has ended in a known way without being done.
std::string WhyUnsuccessful(const JobView& view) {
  switch (view.job.ending) {
    case Ending::kNone:
      if (view.job.buried_reason == BuriedReason::kExpired) return "expired, and was buried";
      return "was buried" + LastFailureWords(view);
    case Ending::kCancelled:
      return "was cancelled";
    case Ending::kExpired:
      return "expired";
    case Ending::kLetter:
      return "became a dead letter" + LastFailureWords(view);
    case Ending::kMoved:
      return "was moved to another queue, where it has another id";
    case Ending::kReplaced:
      if (!view.note.has_value()) return "was replaced";
      return absl::StrCat("was replaced by job ", view.note->successor.value());
    case Ending::kPurged:
      return "was purged, or its queue was deleted";
    default:
      return "failed" + LastFailureWords(view);
  }
}

grpc::Status FillWaitResponse(JobId id, const JobView* view, basic::v1::WaitResponse* out) {
  if (view == nullptr || view->job.ending == Ending::kUnknown) {
    return NoResult(id,
                    "is unknown. A finished job is kept only for its keep_result_seconds, and by "
                    "default not at all");
  }
  const Job& job = view->job;
  if (job.ending == Ending::kNone) {
    if (!view->keeps_record) {
      return NoResult(id, "keeps no result, because it was enqueued without keep_result_seconds");
    }
    if (job.state != JobState::kBuried) return grpc::Status::OK;
  }
  out->set_finished(true);
  if (job.ending != Ending::kDone) {
    out->set_error("The job " + WhyUnsuccessful(*view));
    return grpc::Status::OK;
  }
  if (!view->keeps_record) {
    return NoResult(id,
                    "is done, but its result was not kept. Set keep_result_seconds, and see the "
                    "queue's limits on finished jobs");
  }
  const ResultView result = view->note.has_value() ? view->note->as_result() : ResultView();
  if (result.kind == ResultKind::kLost) {
    return NoResult(id, "is done, but its result was lost" + WorkersWords(result.value));
  }
  out->set_succeeded(true);
  out->set_result(result.value.data(), result.value.size());
  return grpc::Status::OK;
}

}  // namespace

void StartResultWait(const CallEnvironment& environment, rpc::Call* call,
                     const basic::v1::WaitRequest& request, basic::v1::WaitResponse* response) {
  JobWait wait;
  if (const Violation violation = ToJobWait(request, &wait)) return Refuse(call, *violation);
  wait.wait = std::min(wait.wait, LongestResultWait(*call));
  CallEnvironment confined = environment;
  confined.engine = auth::EngineOf(call, environment.engine).get();
  const auto respond = [id = wait.job, response](const JobView* view, LogTime) {
    return FillWaitResponse(id, view, response);
  };
  WaitForRecord(std::move(confined), call, std::move(wait), respond);
}

}  // namespace holdfast
