#include "server/services/manage/inspection/workflow_list.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "queue/model/workflow.h"
#include "server/api/message_filter.h"
#include "server/api/message_queue.h"
#include "server/api/message_view.h"
#include "server/api/validation.h"
#include "server/services/manage/inspection/job_scan.h"

namespace holdfast {
namespace {

using manage::v1::ListWorkflowsRequest;
using manage::v1::ListWorkflowsResponse;

constexpr uint32_t kWorkflowScanJobsMax = 10'000;
constexpr size_t kWorkflowQueuesMax = 5000;
constexpr size_t kWorkflowSetsMax = 200;
constexpr int kIncompleteQueuesMax = 100;

// One of the sets that each queue has.
struct WorkflowSource {
  manage::v1::WorkflowState shown_as;
  JobState state;
  SetOrder order;
  bool finished = false;
};
// In the order of a page. A workflow that is ready again is old, and a suspended one is due last.
constexpr std::array<WorkflowSource, 6> kWorkflowSources = {{
    {manage::v1::WORKFLOW_STATE_FAILED, JobState::kBuried, SetOrder::kDescending},
    {manage::v1::WORKFLOW_STATE_FAILED, JobState::kBuried, SetOrder::kDescending, true},
    {manage::v1::WORKFLOW_STATE_RUNNING, JobState::kReserved, SetOrder::kAscending},
    {manage::v1::WORKFLOW_STATE_RUNNING, JobState::kReady, SetOrder::kAscending},
    {manage::v1::WORKFLOW_STATE_WAITING, JobState::kDelayed, SetOrder::kDescending},
    {manage::v1::WORKFLOW_STATE_FINISHED, JobState::kBuried, SetOrder::kDescending, true},
}};

struct WorkflowSet {
  std::string queue = {};
  size_t source = 0;
  uint64_t jobs = 0;
  bool has_suspended = false;  // its queue
  SetKey after = {};
  // What the scan has found.
  std::vector<JobView> roots = {};
  LogTime now = {};
  bool more = true;
};

bool IsWantedSource(const ListWorkflowsRequest& request, size_t source) {
  const manage::v1::WorkflowState state = kWorkflowSources[source].shown_as;
  return request.state() == manage::v1::WORKFLOW_STATE_UNSPECIFIED
             ? state != manage::v1::WORKFLOW_STATE_FINISHED
             : state == request.state();
}

// Examines up to `scan_limit` jobs, until it has `roots_max` workflows.
std::optional<Failure> ScanWorkflowSet(BlockingEngine* engine, uint32_t scan_limit,
                                       size_t roots_max, WorkflowSet* set,
                                       ListWorkflowsResponse* response) {
  const WorkflowSource& source = kWorkflowSources[set->source];
  const JobListQuery query = {.queue = set->queue,
                              .state = source.state,
                              .after = set->after,
                              .order = source.order,
                              .finished = source.finished,
                              .with_notes = !source.finished};  // results can be large
  const bool wants_failed_records =
      source.finished && source.shown_as == manage::v1::WORKFLOW_STATE_FAILED;
  const JobScan scan = ScanJobs(engine, query, JobMatcher(), scan_limit, [&](JobView& view) {
    if (!IsInWorkflow(view.job) || view.job.kin.depth != 0) return true;
    if (wants_failed_records && view.job.ending != Ending::kFailed) return true;
    if (set->roots.size() == roots_max) return false;
    set->roots.push_back(std::move(view));
    return true;
  });
  if (!scan.page.status.ok()) return FailureOf(scan.page.status);
  response->set_scanned_jobs(response->scanned_jobs() + scan.scanned);
  set->after = scan.page.last;
  set->now = scan.page.now;
  set->more = scan.page.more;
  return std::nullopt;
}

std::optional<Failure> AddWorkflows(const WorkflowSet& set, LogDuration shift,
                                    ListWorkflowsResponse* response) {
  for (const JobView& root : set.roots) {
    const absl::Status status =
        FillJobView(root, JobDetail(), set.now, shift, response->add_jobs());
    if (!status.ok()) return FailureOf(status);
  }
  return std::nullopt;
}

// A token is the digit of a source, and a token of its list.
std::optional<Failure> ListWorkflowsOfQueue(BlockingEngine* engine,
                                            const ListWorkflowsRequest& request, size_t page_size,
                                            ListWorkflowsResponse* response) {
  if (auto failure = QueryFailure(engine->Ask(QueueQuery{request.queue()}))) return failure;
  const std::string list = absl::StrCat(request.queue(), " workflows ", request.state());
  WorkflowSet set = {.queue = request.queue()};
  if (const std::string_view token = request.page_token(); !token.empty()) {
    set.source = static_cast<size_t>(token.front() - '0');
    if (set.source >= kWorkflowSources.size()) {
      return FailureOf(FieldError{"page_token", "was not returned by this method"});
    }
    const JobState state = kWorkflowSources[set.source].state;
    if (const Violation violation = ParseJobPageToken(token.substr(1), list, state, &set.after)) {
      return FailureOf(*violation);
    }
  }
  for (; set.source < kWorkflowSources.size(); set = {request.queue(), set.source + 1}) {
    if (!IsWantedSource(request, set.source)) continue;
    // Half of what is left, so that something always remains for the next set.
    const uint32_t share = (kWorkflowScanJobsMax - response->scanned_jobs()) / 2;
    const size_t room = page_size - static_cast<size_t>(response->jobs_size());
    if (auto failure = ScanWorkflowSet(engine, share, room, &set, response)) return failure;
    if (auto failure = AddWorkflows(set, engine->wall_shift(), response)) return failure;
    if (!set.more) continue;
    response->set_next_page_token(absl::StrCat(
        set.source, JobPageToken(list, kWorkflowSources[set.source].state, set.after)));
    break;
  }
  return std::nullopt;
}

void AddWorkflowSets(const QueueRecord& queue, const ListWorkflowsRequest& request,
                     std::vector<WorkflowSet>* sets) {
  for (size_t source = 0; source < kWorkflowSources.size(); ++source) {
    const uint64_t jobs = kWorkflowSources[source].finished
                              ? queue.finished->jobs
                              : queue.counts[static_cast<size_t>(kWorkflowSources[source].state)];
    if (jobs == 0 || !IsWantedSource(request, source)) continue;
    sets->push_back({queue.name, source, jobs, queue.flow->suspended > 0});
  }
}

// In the order in which to scan them.
std::optional<Failure> ChooseWorkflowSets(BlockingEngine* engine, const auth::Caller& caller,
                                          const ListWorkflowsRequest& request,
                                          std::vector<WorkflowSet>* sets,
                                          ListWorkflowsResponse* response) {
  const std::vector<auth::QueuePattern> all = {{.stem = {}, .is_prefix = true}};
  size_t room = kWorkflowQueuesMax;
  for (const auth::QueuePattern& pattern :
       caller.MayAll(auth::Permission::kInspect)
           ? all
           : caller.permissions().PatternsOf(auth::Permission::kInspect)) {
    QueueListQuery query = {.after = {},
                            .prefix = pattern.stem,
                            .limit = pattern.is_prefix ? kPageSizeMax : 1,
                            .partial = true};
    bool more = true;
    while (more && room > 0) {
      const QueueListResult list = engine->Ask(query);
      if (!list.status.ok()) return FailureOf(list.status);
      if (!list.missing_shards.empty()) response->set_omits_queues(true);
      for (const QueueRecord& queue : list.queues) {
        query.after = queue.name;
        if (pattern.Matches(queue.name)) AddWorkflowSets(queue, request, sets);
      }
      room -= std::min(room, list.queues.size() + 1);
      more = list.more && pattern.is_prefix;
    }
    if (more) response->set_omits_queues(true);
  }
  if (sets->size() > kWorkflowSetsMax) response->set_omits_queues(true);
  std::ranges::stable_sort(*sets, std::greater(), &WorkflowSet::has_suspended);
  sets->resize(std::min(sets->size(), kWorkflowSetsMax));
  std::ranges::stable_sort(*sets, {}, &WorkflowSet::jobs);
  return std::nullopt;
}

// Gives each set an equal part of the page, and the part that one leaves to the others.
void ShareWorkflowPage(size_t page_size, std::vector<WorkflowSet>* sets) {
  std::ranges::stable_sort(*sets, {}, [](const WorkflowSet& set) { return set.roots.size(); });
  size_t sets_left = sets->size();
  for (WorkflowSet& set : *sets) {
    const size_t share = page_size / sets_left--;
    if (set.roots.size() > share) {
      set.roots.resize(share);
      set.more = true;
    }
    page_size -= set.roots.size();
  }
}

std::optional<Failure> ListWorkflowsOfAll(BlockingEngine* engine, const auth::Caller& caller,
                                          const ListWorkflowsRequest& request, size_t page_size,
                                          ListWorkflowsResponse* response) {
  if (!request.page_token().empty()) return FailureOf(FieldError{"page_token", "requires a queue"});
  std::vector<WorkflowSet> sets;
  if (auto failure = ChooseWorkflowSets(engine, caller, request, &sets, response)) return failure;
  auto sets_left = static_cast<uint32_t>(sets.size());
  for (WorkflowSet& set : sets) {
    const uint32_t share = (kWorkflowScanJobsMax - response->scanned_jobs()) / sets_left--;
    if (auto failure = ScanWorkflowSet(engine, share, page_size, &set, response)) return failure;
  }
  ShareWorkflowPage(page_size, &sets);
  std::ranges::sort(sets, {},
                    [](const WorkflowSet& set) { return std::tie(set.source, set.queue); });
  std::set<std::string_view> incomplete;
  for (const WorkflowSet& set : sets) {
    if (auto failure = AddWorkflows(set, engine->wall_shift(), response)) return failure;
    if (!set.more || !incomplete.insert(set.queue).second) continue;
    if (response->incomplete_queues_size() < kIncompleteQueuesMax) {
      response->add_incomplete_queues(set.queue);
    } else {
      response->set_omits_queues(true);
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<Failure> ListRootWorkflows(BlockingEngine* engine, const auth::Caller& caller,
                                         const ListWorkflowsRequest& request,
                                         ListWorkflowsResponse* response) {
  uint32_t page_size = 0;
  if (auto violation = CheckPageSize(request.page_size(), &page_size)) return FailureOf(*violation);
  if (!manage::v1::WorkflowState_IsValid(request.state())) {
    return FailureOf(
        FieldError{"state", "is not a WorkflowState (RUNNING, WAITING, FAILED, FINISHED)"});
  }
  return request.queue().empty() ? ListWorkflowsOfAll(engine, caller, request, page_size, response)
                                 : ListWorkflowsOfQueue(engine, request, page_size, response);
}

}  // namespace holdfast
