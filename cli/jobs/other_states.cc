#include "cli/jobs/other_states.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/flags/values.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {
namespace {

constexpr uint32_t kOtherStateScanMax = 100'000;

// Such as "3", or "up to 250000" if not all `jobs` of the state were examined. Empty: none match.
std::string CountInOtherState(const v1::ListJobsRequest& selection, v1::JobState state,
                              uint64_t jobs, Client* client) {
  if (jobs == 0) return "";
  if (selection.filter().ByteSizeLong() == 0) return absl::StrCat(jobs);
  // A count would wait for a leader.
  if (selection.stale()) return absl::StrCat("up to ", jobs);
  manage::v1::CountJobsRequest request;
  request.set_queue(selection.queue());
  request.set_state(state);
  *request.mutable_filter() = selection.filter();
  request.set_scan_limit(kOtherStateScanMax);
  const auto page =
      client->Call<manage::v1::CountJobsResponse>("/holdfast.manage.v1.Manage/CountJobs", request);
  if (!page.ok()) return absl::StrCat("up to ", jobs);
  if (page->next_page_token().empty()) {
    return page->matching_jobs() == 0 ? "" : absl::StrCat(page->matching_jobs());
  }
  return absl::StrCat("up to ",
                      page->matching_jobs() + jobs - std::min(jobs, page->scanned_jobs()));
}

}  // namespace

void SayIfOtherStatesMatch(CliContext* context, const v1::ListJobsRequest& selection) {
  v1::GetQueueRequest request;
  request.set_name(selection.queue());
  request.set_stale(selection.stale());
  const absl::StatusOr<v1::Queue> queue =
      context->client().Call(&v1::Holdfast::Stub::GetQueue, request);
  if (!queue.ok()) return;
  const v1::QueueCounts& counts = queue->counts();
  std::vector<std::string> parts;
  const char* advice = "";
  for (const auto& [state, jobs] : {std::pair(v1::JOB_STATE_READY, counts.ready()),
                                    std::pair(v1::JOB_STATE_DELAYED, counts.delayed()),
                                    std::pair(v1::JOB_STATE_RESERVED, counts.reserved()),
                                    std::pair(v1::JOB_STATE_BURIED, counts.buried())}) {
    if (state == selection.state()) continue;
    const std::string count = CountInOtherState(selection, state, jobs, &context->client());
    if (count.empty()) continue;
    parts.push_back(absl::StrCat(count, " ", StateText(state)));
    if (state == v1::JOB_STATE_BURIED) advice = ". By default, jobs delete deletes the buried ones";
  }
  if (parts.empty()) return;
  std::fflush(stdout);
  std::fprintf(stderr, "holdfast: without --state, this covers only %s jobs. Also matching: %s%s\n",
               StateText(selection.state()).c_str(), absl::StrJoin(parts, ", ").c_str(), advice);
}

}  // namespace holdfast
