// Jobs that a query has found, as messages: with their failures, progress and end.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_VIEW_H_
#define HOLDFAST_SERVER_API_MESSAGE_VIEW_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/api/message_job.h"
#include "server/engine/engine.h"

namespace holdfast {

struct JobDetail {
  JobParts parts = JobParts::kRecord;  // not kHandOut
  uint32_t body_bytes_max = 0;         // also of a result; 0: no limit
};

// For Peek and ListJobs. `now`, `shift` and the errors are those of FillJob.
absl::Status FillJobView(const JobView& view, JobDetail detail, LogTime now, LogDuration shift,
                         v1::Job* out);

// WaitForJobResponse.job, from the answer of Engine::WaitForJob.
void FillAwaitedJob(const JobView& view, LogTime now, LogDuration shift, v1::Job* out);

// The queue in which a dead letter failed. Empty for other jobs, and without the payload.
std::string_view OriginOfLetter(const JobView& view);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_VIEW_H_
