// Why a call, a message or one item of it was not done, and how gRPC clients are told: the one
// place where their google.rpc.Status with its details is made.
//
// Thread-safety: thread-compatible values.

#ifndef HOLDFAST_SERVER_API_FAILURE_H_
#define HOLDFAST_SERVER_API_FAILURE_H_

#include <grpcpp/support/status.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "base/warnings/warning_kind.h"
#include "proto/google/rpc/status.pb.h"
#include "queue/model/outcome.h"
#include "server/api/outcome_table.h"
#include "server/engine/engine.h"

namespace holdfast {

// A field of a request that is out of its bounds.
struct FieldError {
  std::string field;        // its path in the request, such as "jobs[3].body"
  std::string description;  // the value and the bound, without a full stop
};
// nullptr: the field is fine.
using Violation = std::unique_ptr<FieldError>;

inline Violation MakeViolation(std::string field, std::string description) {
  return std::make_unique<FieldError>(FieldError{std::move(field), std::move(description)});
}

struct Failure {
  const Answer* answer = nullptr;   // not ok()
  std::string message = {};         // empty: the answer's sentence
  absl::Duration retry_after = {};  // zero: no google.rpc.RetryInfo
  std::string field = {};           // of a kInvalidField: the path; else empty
  // What an earlier request with the same request id was answered. A repeat under this id answers
  // the same again.
  bool replayed = false;
  const WarningKind* warning = nullptr;  // that the client rejects
  std::string full_group = {};           // the only group that lacks room

  // As the status of a call, details in its trailers.
  grpc::Status ToGrpc() const;
  // As an item's or message's error.
  void Fill(google::rpc::Status* out) const;
};

Failure FailureOf(const FieldError& error);
// A code whose answer is ok() is no failure, and makes an internal one.
Failure FailureOf(OutcomeCode code);
// One item's error. `group`: that of its job, if it is known.
// REQUIRES: `item` is of `outcome`, and its code is not kOk.
Failure ItemFailure(const Outcome& outcome, const ItemOutcome& item, std::string_view group = {});
// The same for an item of a KickJobsCommand.
Failure KickItemFailure(const Outcome& outcome, const ItemOutcome& item);
// Gives an error to each item that a remembered outcome has for another job than the request's.
// `job_at(place)`: the request's job. ItemFailure then reports the reused request id.
template <class JobAt>
void RefuseItemsOfOtherJobs(size_t jobs, JobAt job_at, Outcome* outcome) {
  if (!outcome->replayed || outcome->items.size() < jobs) return;
  for (size_t place = 0; place < jobs; ++place) {
    ItemOutcome& item = outcome->items[place];
    // A guard's item names the job that is in the way.
    if (item.job == JobId() || item.code == OutcomeCode::kWarningRejected) continue;
    if (item.job != job_at(place)) item.code = OutcomeCode::kInvalidArgument;
  }
}
// REQUIRES: !status.ok().
Failure FailureOf(const absl::Status& status, absl::Duration retry_after = absl::ZeroDuration());
// WARNING_REJECTED. `message`: that of the warning.
Failure RejectionFailure(const WarningKind& kind, std::string_view queue,
                         const std::string& message);
// The same for a guard. It also says how to accept that.
Failure GuardFailure(const WarningKind& kind, std::string_view queue, const std::string& message);
// The node is draining for a stop.
Failure DrainingFailure();

// What kept a command as a whole from being done; nullopt if its outcome is to be told, and then it
// has exactly `items` items.
//
// A remembered outcome may be that of another request, with other items, for which the client used
// the same request id. With another number of items it answers nothing that was asked, and the
// request is refused: INVALID_FIELD of the field request_id.
std::optional<Failure> WholeFailure(const ExecuteResult& result, size_t items);
// The same for an enqueue in a series.
std::optional<Failure> SeriesFailure(const ExecuteResult& result, size_t items);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_FAILURE_H_
