// A job with its options as one line of JSON, for `holdfast enqueue --lines --with-options`.
//
//   {"body": "anna", "dedup_key": "user-17", "delay": "5m", "attributes": {"lang": "sv"}}
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_JOBS_JOB_LINE_H_
#define HOLDFAST_CLI_JOBS_JOB_LINE_H_

#include <string>

#include "absl/status/status.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// Sets the fields of `*job` that the line names, and adds its attributes. Only "body" is required,
// and an option that is null counts as absent. INVALID_ARGUMENT says what is wrong with the line.
absl::Status ReadJobLine(const std::string& line, v1::JobSpec* job);
// The same with two more keys: "queue", which is required, and "join_batch".
absl::Status ReadFollowUpLine(const std::string& line, v1::FollowUp* follow_up);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_JOB_LINE_H_
