// The forms in which the command line takes and prints values.
//
//   lease      JOB_ID:TOKEN, as `holdfast reserve` prints it
//   attribute  NAME=VALUE
//   typed      NAME:TYPE=VALUE, in base64 if the type is Binary or Binary.*
//   rate       JOBS/PERIOD, such as 100/s, 500/h or 10/30s
//   match      error=TEXT, body=TEXT, prefix=TEXT, attribute.NAME=VALUE, failures=N,
//              job-group=NAME, batch=NAME, follows=SELECTOR, or group=ID for a failure group
//
// base/quantity.h has those of durations and sizes.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_VALUES_H_
#define HOLDFAST_CLI_FLAGS_VALUES_H_

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/quantity.h"
#include "client/duration.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/timestamp.pb.h"
#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

// A check for CLI11: says why `text` cannot be a name, or returns "".
std::string CheckNameArgument(const std::string& text);
absl::StatusOr<v1::Lease> ParseLease(const std::string& text);
absl::StatusOr<std::pair<std::string, std::string>> ParseAttribute(const std::string& text);
absl::StatusOr<v1::TypedAttribute> ParseTypedAttribute(const std::string& text);
// "ready", "delayed", "reserved", "buried", "finished".
absl::StatusOr<v1::JobState> ParseState(const std::string& text);
// A suspended job is delayed, so selecting it also takes JobFilter.suspended.
bool MeansSuspended(const std::string& state);
// Also takes "suspended". The caller must set the filter.
absl::StatusOr<v1::JobState> ParseSelectedState(const std::string& text);
// The outcomes that records have, such as "done" or "dead-letter".
absl::StatusOr<v1::JobOutcome> ParseJobOutcome(const std::string& text);
// "0.4" or "40%".
absl::StatusOr<double> ParseProgressFraction(const std::string& text);
// "0" and "none" give an empty message: no limit.
absl::StatusOr<v1::RateLimit> ParseRateLimit(const std::string& text);
// Refuses an empty text, so that an unset shell variable cannot select every job.
absl::StatusOr<v1::JobFilter> ParseMatches(const std::vector<std::string>& matches);

// True if its type is binary, or its value is not UTF-8.
bool IsShownAsBase64(const v1::TypedAttribute& attribute);
std::string TypedValueText(const v1::TypedAttribute& attribute);
std::string LeaseText(const v1::Lease& lease);
std::string StateText(v1::JobState state);
std::string ReasonText(v1::BuriedReason reason);
// RFC 3339 in UTC with milliseconds; "" for an unset time.
std::string TimeText(const google::protobuf::Timestamp& time);
// "TASK_STATE_DONE" without the prefix "TASK_STATE_" gives "done". An empty name gives "unknown".
std::string EnumWord(const std::string& name, const std::string& prefix);

// The field of holdfast.v1.Queue for a row of queue/model/option_table.h.
const google::protobuf::FieldDescriptor* QueueField(std::string_view name);
// The value of such a field. REQUIRES: it is a RateLimit.
v1::RateLimit QueueRate(const v1::Queue& queue, std::string_view name);
std::map<std::string, std::string> SortedQueueLabels(const v1::Queue& queue);

using TableRow = std::vector<std::string>;
// Aligned columns. REQUIRES: at least one row, and none is longer than the first.
std::string TableText(const std::vector<TableRow>& rows);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_VALUES_H_
