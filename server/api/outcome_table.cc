#include "server/api/outcome_table.h"

#include <iterator>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/check.h"
#include "base/disk_full.h"
#include "queue/model/outcome.h"

namespace holdfast {
namespace {

using Code = absl::StatusCode;

// What is short on a node passes quickly. Workers take longer to make room in a queue.
constexpr int kNodePauseMs = 50;
constexpr int kQueuePauseMs = 1000;

// By OutcomeCode's numbers.
constexpr Answer kOutcomes[] = {
    {Code::kOk, "", "(command)", 200, "Done."},
    {Code::kOk, "", "TIMED_OUT", 200, "Nothing is ready; the answer has no jobs."},
    {Code::kNotFound, "JOB_NOT_FOUND", "NOT_FOUND", 404,
     "There is no such job: it never existed, was deleted or purged, or has left for another "
     "queue."},
    {Code::kNotFound, "QUEUE_NOT_FOUND", "NOT_FOUND", 404, "There is no such queue."},
    {Code::kFailedPrecondition, "LEASE_INVALID", "NOT_FOUND", 403,
     "The lease is no longer valid: it expired, or the job was settled or cancelled."},
    {Code::kFailedPrecondition, "JOB_RESERVED", "NOT_FOUND", 403,
     "The job is reserved by a worker."},
    {Code::kFailedPrecondition, "JOB_NOT_KICKABLE", "NOT_FOUND", 403,
     "The job is neither buried nor delayed."},
    {Code::kResourceExhausted, "QUEUE_FULL_JOBS", "OUT_OF_MEMORY", 507,
     "The queue holds as many jobs as its max_jobs allows.", kQueuePauseMs},
    {Code::kResourceExhausted, "QUEUE_FULL_BYTES", "OUT_OF_MEMORY", 507,
     "The job would exceed the queue's max_bytes.", kQueuePauseMs},
    {Code::kResourceExhausted, "RESERVED_LIMIT", "NOT_FOUND", 403,
     "The queue has as many jobs reserved as its max_reserved allows.", kQueuePauseMs},
    {Code::kAborted, "HOLDER_GONE", "INTERNAL_ERROR", 500,
     "The stream or node that would hold the lease is gone."},
    {Code::kFailedPrecondition, "SESSION_EXPIRED", "INTERNAL_ERROR", 500,
     "The client session is unknown; nothing was done."},
    {Code::kFailedPrecondition, "OUTCOME_FORGOTTEN", "INTERNAL_ERROR", 409,
     "A later request of the same series or slot has been executed, so this one was refused. It "
     "may have been executed before."},
    {Code::kResourceExhausted, "REQUEST_TABLE_FULL", "OUT_OF_MEMORY", 503,
     "There is no room to remember another request id; nothing was done.", kNodePauseMs},
    {Code::kResourceExhausted, "SESSION_TABLE_FULL", "OUT_OF_MEMORY", 503,
     "There is no room for another client session; nothing was done.", kNodePauseMs},
    {Code::kResourceExhausted, "TOO_MANY_QUEUES", "OUT_OF_MEMORY", 507,
     "The cluster has as many queues, push queues or labels as it allows; nothing was done."},
    {Code::kInvalidArgument, "INVALID_FIELD", "BAD_FORMAT", 400,
     "A value is out of its range; nothing was done."},
    {Code::kOk, "", "(command)", 200, "Partly done: each item has its own result."},
    {Code::kAborted, "CLUSTER_CHANGED", "INTERNAL_ERROR", 409,
     "The members of the cluster, or the record to be written, changed in the meantime; nothing "
     "was done."},
    {Code::kResourceExhausted, "RESERVED_LIMIT", "NOT_FOUND", 403,
     "The queue is on hold, or has reached its max_rate.", kQueuePauseMs},
    {Code::kNotFound, "SCHEDULE_NOT_FOUND", "-", 404, "There is no such schedule."},
    {Code::kResourceExhausted, "TOO_MANY_SCHEDULES", "-", 507,
     "There is no room for another schedule; nothing was done."},
    {Code::kResourceExhausted, "CATALOG_FULL", "-", 507,
     "There is no room for another token or task; nothing was done."},
    {Code::kInternal, "INTERNAL_ERROR", "INTERNAL_ERROR", 500,
     "This is a defect of Holdfast."},  // only the leader sends ticks
    {Code::kResourceExhausted, "OUTBOX_FULL", "-", 507,
     "Too many jobs are on their way to a follow-up's queue, which is probably full; nothing was "
     "done, and the lease is still valid.",
     kQueuePauseMs},
    {Code::kInternal, "INTERNAL_ERROR", "INTERNAL_ERROR", 500,
     "This is a defect of Holdfast."},  // only the leader sends what a paused outbox refuses
    {Code::kNotFound, "BATCH_NOT_FOUND", "-", 404, "The queue has no batch with that name."},
    {Code::kFailedPrecondition, "BATCH_CLOSED", "-", 409,
     "The batch is closed or has ended; nothing was done. Use another name."},
    {Code::kResourceExhausted, "TOO_MANY_BATCHES", "-", 507,
     "There is no room for another batch; nothing was done. Close or cancel some."},
    {Code::kAborted, "QUEUE_CHANGED", "-", 409,
     "The queue is missing, or does not have the expected revision; nothing was done."},
    {Code::kFailedPrecondition, "JOB_IN_OTHER_BATCH", "-", 409,
     "The job is a duplicate of one in another running batch, so this strict batch cannot wait for "
     "it."},
    {Code::kResourceExhausted, "TOO_MANY_OVERRIDES", "-", 507,
     "100000 groups of the queue have their own limits or a pause; nothing was done. Remove some."},
    {Code::kFailedPrecondition, "TOO_MANY_STEPS", "-", 409,
     "The job would have too many steps, or is too deep to have children, so it was buried. Nest "
     "the work, or continue in a follow-up."},
    {Code::kFailedPrecondition, "CHILD_WOULD_DEADLOCK", "-", 409,
     "A child would wait behind its parent in an ordered group, so the job was buried. Give the "
     "child another queue or group."},
    {Code::kFailedPrecondition, "WARNING_REJECTED", "-", 409,
     "A guard has stopped the call, or it would get a warning that its client rejects; nothing was "
     "done."},
    {Code::kResourceExhausted, "TOO_MANY_MESSAGES", "-", 507,
     "The job has 1000 unread messages, or its steps are at their limit; nothing was done. Only "
     "a restart makes room for more steps. `holdfast why` shows what the job waits for."},
    {Code::kResourceExhausted, "QUEUE_FULL_JOBS", "OUT_OF_MEMORY", 507,
     "The job's group holds as many jobs as group_max_jobs allows.", kQueuePauseMs},
    {Code::kInvalidArgument, "INVALID_FIELD", "BAD_FORMAT", 400,
     "These jobs exceed the queue's max_jobs, max_bytes or group_max_jobs by themselves, so they "
     "can never fit; nothing was done. Send less in one call, or raise the limit."},
    {Code::kInvalidArgument, "INVALID_FIELD", "BAD_FORMAT", 400,
     "The request_id was used before, for other jobs; nothing was done."},
};
static_assert(std::size(kOutcomes) == static_cast<size_t>(OutcomeCode::kRequestIdReused) + 1);

// By Trouble's numbers.
constexpr Answer kTroubleRows[] = {
    {Code::kInvalidArgument, "INVALID_FIELD", "BAD_FORMAT", 400,
     "A value is out of its range; nothing was done."},
    {Code::kResourceExhausted, "OVERLOADED", "OUT_OF_MEMORY", 503,
     "The node has too many requests in flight; nothing was done.", kNodePauseMs},
    {Code::kResourceExhausted, "DISK_FULL", "OUT_OF_MEMORY", 507,
     "A disk is full, or nearly full; nothing was done.", kNodePauseMs},
    {Code::kUnavailable, "NODE_UNAVAILABLE", "INTERNAL_ERROR", 503,
     "The node cannot serve this request now; nothing was done.", kNodePauseMs},
    {Code::kUnknown, "OUTCOME_UNKNOWN", "(closes)", 500,
     "The outcome is unknown: the request may have been executed, or may still be."},
    {Code::kDataLoss, "DATA_DAMAGED", "INTERNAL_ERROR", 500,
     "The node's disk returned damaged data."},
    {Code::kInternal, "INTERNAL_ERROR", "INTERNAL_ERROR", 500, "This is a defect of Holdfast."},
    {Code::kCancelled, "CALL_CANCELLED", "-", 500, "The caller cancelled the call."},
    {Code::kDeadlineExceeded, "CALL_DEADLINE_EXCEEDED", "-", 500, "The call's deadline passed."},
    {Code::kFailedPrecondition, "CLUSTER_CHANGE_REFUSED", "-", 409,
     "The cluster would lose its majority, or is not in the state that the change requires; "
     "nothing was done."},
    {Code::kAborted, "CLUSTER_CHANGED", "INTERNAL_ERROR", 409,
     "The members of the cluster, or the record to be written, changed in the meantime; nothing "
     "was done."},
    {Code::kFailedPrecondition, "FEATURE_LEVEL_TOO_LOW", "INTERNAL_ERROR", 409,
     "The cluster's feature level is too low for this; nothing was done. `holdfast cluster "
     "upgrade` "
     "raises it."},
    {Code::kUnauthenticated, "NOT_AUTHENTICATED", "NOT_AUTHENTICATED", 401,
     "The credentials are missing, wrong, expired or revoked; nothing was done."},
    {Code::kPermissionDenied, "NOT_PERMITTED", "NOT_PERMITTED", 403,
     "The caller lacks a permission; nothing was done."},
    {Code::kResourceExhausted, "IDENTITY_LIMIT", "OUT_OF_MEMORY", 429,
     "The caller has reached a limit of its identity; nothing was done.", kQueuePauseMs},
    {Code::kNotFound, "TOKEN_NOT_FOUND", "-", 404, "There is no such access token."},
    {Code::kAlreadyExists, "TOKEN_EXISTS", "-", 409,
     "An access token with that name exists; nothing was done."},
    {Code::kNotFound, "TASK_NOT_FOUND", "-", 404, "There is no such bulk task."},
    {Code::kResourceExhausted, "TOO_MANY_TASKS", "-", 429,
     "Too many bulk tasks are running; nothing was done."},
    {Code::kFailedPrecondition, "JOB_NOT_FINISHED", "-", 409,
     "The job is still in its queue, so it cannot be run again. If it is buried, kick it."},
    {Code::kFailedPrecondition, "TASK_RUNNING", "-", 409,
     "Another task is moving jobs out of this queue; nothing was done."},
};
static_assert(std::size(kTroubleRows) == kTroubles);

// The names in gRPC's documentation, by number.
constexpr std::string_view kCodeNames[] = {
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
};

}  // namespace

const Answer& AnswerFor(OutcomeCode code) {
  const auto index = static_cast<size_t>(code);
  CHECK_LT(index, std::size(kOutcomes));
  return kOutcomes[index];
}

const Answer& AnswerFor(Trouble trouble) {
  const auto index = static_cast<size_t>(trouble);
  CHECK_LT(index, std::size(kTroubleRows));
  return kTroubleRows[index];
}

Trouble TroubleOf(const absl::Status& status) {
  CHECK(!status.ok());
  switch (status.code()) {
    case Code::kInvalidArgument:
      return Trouble::kInvalidField;
    case Code::kResourceExhausted:
      if (status.GetPayload(kIdentityLimitPayload).has_value()) return Trouble::kIdentityLimit;
      return IsDiskFullError(status) ? Trouble::kDiskFull : Trouble::kOverloaded;
    case Code::kUnavailable:
      return Trouble::kUnavailable;
    case Code::kUnknown:
      return Trouble::kOutcomeUnknown;
    case Code::kDataLoss:
      return Trouble::kDataDamaged;
    case Code::kCancelled:
      return Trouble::kCancelled;
    case Code::kDeadlineExceeded:
      return Trouble::kDeadlineExceeded;
    case Code::kFailedPrecondition:
      return Trouble::kRefused;
    case Code::kAborted:
      return Trouble::kChanged;
    case Code::kUnimplemented:
      return Trouble::kNeedsUpgrade;
    case Code::kUnauthenticated:
      return Trouble::kNotAuthenticated;
    case Code::kPermissionDenied:
      return Trouble::kNotPermitted;
    default:
      return Trouble::kInternal;
  }
}

absl::Span<const Answer> OutcomeAnswers() { return kOutcomes; }
absl::Span<const Answer> TroubleAnswers() { return kTroubleRows; }

std::string OutcomeTableMarkdown() {
  std::string out =
      "| gRPC status | reason | repeat after | beanstalkd | meaning |\n"
      "| --- | --- | --- | --- | --- |\n";
  std::set<std::string_view> seen;
  for (const absl::Span<const Answer> rows : {OutcomeAnswers(), TroubleAnswers()}) {
    for (const Answer& row : rows) {
      if (!row.reason.empty() && !seen.insert(row.reason).second) continue;
      out.append("| ").append(kCodeNames[static_cast<size_t>(row.status)]).append(" | ");
      if (!row.reason.empty()) out.append("`").append(row.reason).append("`");
      out.append(" | ");
      if (row.retry_after_ms > 0) out.append(std::to_string(row.retry_after_ms)).append(" ms");
      out.append(" | ").append(row.beanstalkd);
      out.append(" | ").append(row.sentence).append(" |\n");
    }
  }
  return out;
}

}  // namespace holdfast
