#include "server/services/manage/inspection/job_scan.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {
namespace {

constexpr uint32_t kScanPageJobs = 500;
constexpr uint64_t kScanPageBytes = 2 << 20;
constexpr uint64_t kScanBytesMax = 64 << 20;

// Suspended jobs with a timer lie among the other delayed jobs.
bool MayHaveTimers(BlockingEngine* engine, const JobListQuery& list) {
  const QueueResult read = engine->Ask(QueueQuery{.queue = list.queue, .stale = list.stale});
  return read.queues.empty() || read.queues.front().flow->timed > 0;
}

}  // namespace

JobScan ScanJobs(BlockingEngine* engine, JobListQuery query, JobMatcher matcher,
                 uint32_t scan_limit, absl::FunctionRef<bool(JobView&)> take) {
  if (matcher.needs_payload() || query.payload_bytes_max > 0)
    query.payload_bytes_max = kScanPageBytes;
  query.failures_max = std::max(query.failures_max, 1u);
  if (!query.finished) {
    query.group = matcher.group();
  } else if (matcher.needs_note()) {
    query.with_notes = true;  // records have no index by group
  }
  JobScan scan;
  uint64_t bytes = 0;
  const bool may_be_stale = query.stale;
  const bool began_here = !engine->is_placed();
  do {
    // Suspended jobs without a timer come last. One job is enough to learn the shard's time, and so
    // their place.
    const bool seeks =
        matcher.only_suspended() && query.order == SetOrder::kAscending && scan.scanned == 0;
    query.limit = seeks ? 1 : std::min(kScanPageJobs, scan_limit - scan.scanned);
    scan.page = engine->Ask(query);
    if (QueryFailure(scan.page).has_value()) return scan;
    const JobBound bound = matcher.bound().value_or(BoundOf(scan.page));
    matcher.set_bound(bound);
    scan.page.last_job = bound.last_job;
    scan.page.applied_time = bound.time;
    scan.page.last = query.after;
    for (JobView& view : std::exchange(scan.page.jobs, {})) {
      const SetKey key = ListKeyOf(view.job);
      bytes += view.payload.bytes.size() + (query.with_notes ? view.job.note_bytes : 0);
      if (matcher.Matches(view) && !take(view)) {
        scan.page.more = true;
        return scan;
      }
      scan.page.last = query.after = key;
      ++scan.scanned;
    }
    if (seeks && !MayHaveTimers(engine, query)) {
      const SetKey first = {.key = SuspendedAreDueAfter(scan.page.now).micros(), .id = 0};
      scan.page.last = query.after = std::max(query.after, first);
    }
    // The first page waited for this replica to catch up, and the bound hides anything later. In a
    // placed cluster, the leader answered it, and other replicas may be behind.
    query.stale = may_be_stale || (began_here && !engine->is_placed());
  } while (scan.page.more && scan.scanned < scan_limit && bytes < kScanBytesMax);
  return scan;
}

JobScan CollectJobs(BlockingEngine* engine, const JobListQuery& query, const JobMatcher& matcher,
                    uint32_t scan_limit) {
  const uint64_t bytes_max = query.payload_bytes_max > 0 ? query.payload_bytes_max : kScanPageBytes;
  std::vector<JobView> jobs;
  uint64_t bytes = 0;
  JobScan scan = ScanJobs(engine, query, matcher, scan_limit, [&](JobView& view) {
    if (query.payload_bytes_max == 0) {
      view.payload = {};
      if (query.with_notes) bytes += view.job.note_bytes;
    } else {
      bytes += CountedBytesOf(view.job);
    }
    if (jobs.size() == query.limit || (!jobs.empty() && bytes > bytes_max)) return false;
    jobs.push_back(std::move(view));
    return true;
  });
  scan.page.jobs = std::move(jobs);
  return scan;
}

std::optional<Failure> CountMatchingJobs(BlockingEngine* engine,
                                         const manage::v1::CountJobsRequest& request,
                                         manage::v1::CountJobsResponse* response) {
  JobListQuery query;
  query.queue = request.queue();
  JobMatcher matcher;
  uint32_t scan_limit = 0;
  if (auto violation = CheckListedState(request.state(), &query)) return FailureOf(*violation);
  if (auto violation = CheckScanLimit(request.scan_limit(), &scan_limit))
    return FailureOf(*violation);
  if (auto violation = JobMatcher::ParseForList(request.filter(), query, &matcher))
    return FailureOf(*violation);
  if (auto violation =
          ParseJobPageToken(request.page_token(), JobListName(query), query.state, &query.after))
    return FailureOf(*violation);
  const JobScan scan = ScanJobs(engine, query, matcher, scan_limit, [response](JobView&) {
    response->set_matching_jobs(response->matching_jobs() + 1);
    return true;
  });
  response->set_scanned_jobs(scan.scanned);
  response->set_bound(BoundText(query.queue, BoundOf(scan.page)));
  if (scan.page.more)
    response->set_next_page_token(JobPageToken(JobListName(query), query.state, scan.page.last));
  return QueryFailure(scan.page);
}

}  // namespace holdfast
