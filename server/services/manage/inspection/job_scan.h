// Reads a queue's jobs through a filter, in short pages, so that commands run in between.
//
// Bounds: a page has 500 jobs and 2 MiB. A scan ends after 64 MiB of payloads.
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_JOB_SCAN_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_JOB_SCAN_H_

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/api/message_filter.h"
#include "server/engine/engine.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

struct JobScan {
  // As the engine's answer to a list. `last` is the last job examined, and BoundOf gives the bound
  // that applied.
  JobListResult page;
  uint32_t scanned = 0;
};

// Examines up to `scan_limit` jobs from query.after on, and passes the matching ones to `take`. If
// that returns false, the scan ends before that job. A matcher without a bound gets the present
// one.
JobScan ScanJobs(BlockingEngine* engine, JobListQuery query, JobMatcher matcher,
                 uint32_t scan_limit, absl::FunctionRef<bool(JobView&)> take);

// A scan that collects one page, within the query's limits on jobs and bytes.
JobScan CollectJobs(BlockingEngine* engine, const JobListQuery& query, const JobMatcher& matcher,
                    uint32_t scan_limit);

std::optional<Failure> CountMatchingJobs(BlockingEngine* engine,
                                         const manage::v1::CountJobsRequest& request,
                                         manage::v1::CountJobsResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_JOB_SCAN_H_
