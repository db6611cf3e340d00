#include "server/services/manage/tasks/task_warnings.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command.h"
#include "queue/model/command_warning.h"
#include "queue/model/job.h"
#include "server/api/message_filter.h"
#include "server/services/manage/inspection/job_scan.h"

namespace holdfast {
namespace {

constexpr uint32_t kJobsCheckedBeforeTaskMax = 20'000;
constexpr int kGroupPagesBeforeTaskMax = 10;

struct TaskCheck {
  absl::Status status = {};
  bool is_partial = false;  // it has ended at a limit
};

// Stops when `visit` returns false.
TaskCheck VisitSelectedJobs(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                            JobState state, absl::FunctionRef<bool(JobView&)> visit) {
  const JobListQuery query = {.queue = spec.queue(), .state = state, .after = {}};
  JobMatcher matcher;
  if (JobMatcher::ParseForList(spec.filter(), query, &matcher) != nullptr) return {};
  if (spec.job_ids().empty()) {
    const JobScan scan = ScanJobs(engine, query, matcher, kJobsCheckedBeforeTaskMax, visit);
    return {.status = scan.page.status, .is_partial = scan.page.more};
  }
  for (const uint64_t id : spec.job_ids()) {
    JobQuery by_id = {.job = JobId(id), .failures_max = 1};
    by_id.with_payload = matcher.needs_payload();
    JobResult found = engine->Ask(by_id);
    if (!found.status.ok()) return {.status = found.status};
    if (found.jobs.empty()) continue;
    JobView& view = found.jobs.front();
    // An id may belong to any queue, but the caller's permission covers only this one.
    if (view.queue != query.queue || view.job.state != state) continue;
    if (matcher.Matches(view) && !visit(view)) break;
  }
  return {};
}

// The shard decides, in a dry run with one job of each batch.
void WarnOfFailedBatches(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                         CallWarnings* warnings) {
  if (engine->Ask(BatchListQuery{.queue = spec.queue(), .limit = 1}).batches.empty()) return;
  std::set<BatchId> batches;
  KickJobsCommand kick;
  VisitSelectedJobs(engine, spec, JobState::kBuried, [&](JobView& view) {
    if (IsInBatch(view.job) && batches.insert(view.job.part_of.batch()).second) {
      kick.jobs.push_back(view.job.id);
    }
    return batches.size() < kItemsPerCommandMax;
  });
  if (batches.empty()) return;
  Command command;
  command.body = std::move(kick);
  command.rejects.Add(WarningCause::kBatchStaysFailed);
  command.rejects.is_dry_run = true;
  if (engine->Execute(command).outcome.code == OutcomeCode::kWarningRejected) {
    warnings->Add(kWarnBatchStaysFailed, spec.queue());
  }
}

// A sentence about the job that the group's ready jobs must not overtake. Empty: there is none.
std::string DescribeJobLeftBehind(const JobGroupView& group, GroupFailure mode) {
  const auto has = [&group](JobState state) {
    return group.counts[static_cast<size_t>(state)] > 0;
  };
  if (!has(JobState::kReady)) return "";
  if (group.wait == GroupWait::kRetry || group.wait == GroupWait::kBuried) {
    return absl::StrCat("The group ", ShellWord(group.name), " waits for ",
                        group.wait == GroupWait::kRetry ? "the retry of job " : "the buried job ",
                        group.holding_job.value(), ".");
  }
  // A pause hides the other reasons.
  if (group.wait == GroupWait::kPaused &&
      (has(JobState::kDelayed) || (mode == GroupFailure::kStop && has(JobState::kBuried)))) {
    return "The paused group " + ShellWord(group.name) + " has delayed or buried jobs.";
  }
  return "";
}

// `groups` gets the sentences of DescribeJobLeftBehind, by group.
TaskCheck FindGroupsBehindFailures(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                   std::map<std::string, std::string>* groups) {
  const QueueResult found = engine->Ask(QueueQuery{spec.queue()});
  if (found.queues.empty()) return {.status = found.status};
  const QueueRecord& queue = found.queues.front();
  const GroupFailure mode = queue.options.group_failure;
  const uint64_t left = queue.counts[static_cast<size_t>(JobState::kDelayed)] +
                        queue.counts[static_cast<size_t>(JobState::kBuried)];
  if (mode == GroupFailure::kNext || left == 0) return {};
  GroupListQuery query = {
      .queue = spec.queue(), .name = spec.filter().group(), .only_waiting = true, .limit = 1000};
  for (int pages = 0; pages < kGroupPagesBeforeTaskMax; ++pages) {
    const GroupListResult page = engine->Ask(query);
    for (const JobGroupView& group : page.groups) {
      std::string detail = DescribeJobLeftBehind(group, mode);
      if (!detail.empty()) (*groups)[group.name] = std::move(detail);
    }
    if (!page.status.ok() || !page.more) return {.status = page.status};
    query.after = page.last_group;
  }
  return {.is_partial = true};
}

absl::Status WarnOfOvertakenJobs(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                 CallWarnings* warnings) {
  std::map<std::string, std::string> groups;
  const TaskCheck listed = FindGroupsBehindFailures(engine, spec, &groups);
  v1::JobFilter filter = spec.filter();
  filter.clear_bound();
  filter.clear_group();
  TaskCheck scanned;
  if (!groups.empty() && spec.job_ids().empty() && filter.ByteSizeLong() == 0) {
    warnings->Add(kWarnMoveBreaksOrder, spec.queue(), groups.begin()->second);
  } else if (!groups.empty()) {
    scanned = VisitSelectedJobs(engine, spec, JobState::kReady, [&](JobView& view) {
      const auto group = groups.find(view.group);
      if (group != groups.end()) warnings->Add(kWarnMoveBreaksOrder, spec.queue(), group->second);
      return group == groups.end();
    });
  }
  if (listed.is_partial || scanned.is_partial) {
    warnings->Add(kWarnMoveBreaksOrder, spec.queue(),
                  "The queue is too large to check this, and has delayed or buried jobs.");
  }
  return listed.status.ok() ? scanned.status : listed.status;
}

}  // namespace

std::optional<Failure> FindTaskWarnings(BlockingEngine* engine, DeadLetterCensus* letters,
                                        const auth::Caller& caller,
                                        const manage::v1::TaskSpec& spec, CallWarnings* warnings) {
  if (spec.action() == manage::v1::TASK_ACTION_MOVE && spec.state() == v1::JOB_STATE_READY) {
    const absl::Status read = WarnOfOvertakenJobs(engine, spec, warnings);
    if (!read.ok() && warnings->Rejects(kWarnMoveBreaksOrder)) return FailureOf(read);
  }
  if (spec.action() != manage::v1::TASK_ACTION_RETRY || spec.state() != v1::JOB_STATE_BURIED)
    return std::nullopt;
  // A dry run is logged, so a reader may not cause one.
  if (caller.May(auth::Permission::kManage, spec.queue())) {
    WarnOfFailedBatches(engine, spec, warnings);
  }
  // Ids and failure groups name jobs that the caller has seen in this queue.
  if (spec.job_ids().empty() && spec.filter().error_group().empty()) {
    letters->WarnOfQueue(caller, spec.queue(), warnings);
  }
  return std::nullopt;
}

}  // namespace holdfast
