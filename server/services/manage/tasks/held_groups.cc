#include "server/services/manage/tasks/held_groups.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

constexpr uint32_t kHeldPageJobs = 500;
constexpr int kHeldPagesMax = 10;

bool MovesWholeGroups(const manage::v1::TaskSpec& spec) {
  v1::JobFilter filter = spec.filter();
  filter.clear_bound();
  return spec.strict() && spec.as_new() && spec.state() == v1::JOB_STATE_READY &&
         spec.job_ids().empty() && filter.ByteSizeLong() == 0;
}

absl::Status VisitJobsBefore(BlockingEngine* engine, JobListQuery query, SetKey end,
                             absl::FunctionRef<void(const Job&)> visit) {
  query.limit = kHeldPageJobs;
  for (int pages = 0; pages < kHeldPagesMax; ++pages) {
    const JobListResult page = engine->Ask(query);
    if (!page.status.ok()) return page.status;
    for (const JobView& view : page.jobs) visit(view.job);
    if (!page.more || page.last >= end) break;
    query.after = page.last;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::set<JobId>> FindJobsOfHeldGroups(BlockingEngine* engine,
                                                     const manage::v1::TaskSpec& spec,
                                                     std::span<const JobView> jobs) {
  std::set<JobId> held;
  const auto has_group = [](const JobView& view) { return HasGroup(view.job); };
  if (!MovesWholeGroups(spec) || std::ranges::none_of(jobs, has_group)) return held;
  const QueueResult found = engine->Ask(QueueQuery{spec.queue()});
  if (!found.status.ok()) return found.status;
  if (found.queues.empty() || !found.queues.front().options.group_runs) return held;

  std::set<JobId> in_batch;
  for (const JobView& view : jobs) {
    if (!IsInWorkflow(view.job)) in_batch.insert(view.job.id);
  }
  std::map<GroupId, SetKey> first_left;
  const auto note = [&](const Job& job) {
    // A job without an origin stays in any case, and must not hold the others.
    if (!HasGroup(job) || (spec.to_origin() && !job.is_letter)) return;
    if (job.state == JobState::kReady && in_batch.contains(job.id)) return;
    SetKey& first = first_left.try_emplace(job.group, SetKey::Max()).first->second;
    first = std::min(first, ReadyKeyOf(job));
  };
  // In this order, so that a job whose lease ends meanwhile is seen.
  for (const JobState state : {JobState::kReserved, JobState::kReady}) {
    const SetKey end = state == JobState::kReady ? ListKeyOf(jobs.back().job) : SetKey::Max();
    const JobListQuery query = {.queue = spec.queue(), .state = state, .after = {}};
    if (absl::Status status = VisitJobsBefore(engine, query, end, note); !status.ok())
      return status;
  }
  for (const JobView& view : jobs) {
    const auto first = first_left.find(view.job.group);
    if (first != first_left.end() && first->second < ReadyKeyOf(view.job)) held.insert(view.job.id);
  }
  return held;
}

}  // namespace holdfast
