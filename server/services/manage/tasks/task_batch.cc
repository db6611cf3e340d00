#include "server/services/manage/tasks/task_batch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "server/api/message_filter.h"
#include "server/api/outcome_table.h"
#include "server/api/validation.h"
#include "server/engine/warning_log.h"
#include "server/services/manage/inspection/job_scan.h"
#include "server/services/manage/tasks/copying_move.h"
#include "server/services/manage/tasks/outbox_move.h"
#include "server/services/manage/tasks/task_cursor.h"

namespace holdfast {
namespace {

constexpr uint32_t kTaskRateMax = 100'000;
constexpr uint32_t kTaskBatchesPerSecond = 10;
constexpr uint32_t kTaskBatchScanJobs = 5000;
constexpr uint64_t kTaskBatchBytes = 2 << 20;

// One of the fields that only a move through the outbox has. nullptr: none is set.
const char* OutboxFieldOf(const manage::v1::TaskSpec& spec) {
  if (spec.to_origin()) return "to_origin";
  if (spec.as_new()) return "as_new";
  if (spec.exclusive()) return "exclusive";
  return spec.strict() ? "strict" : nullptr;
}

Violation CheckMoveTarget(const manage::v1::TaskSpec& spec) {
  if (spec.action() != manage::v1::TASK_ACTION_MOVE) {
    if (const char* const field = OutboxFieldOf(spec))
      return MakeViolation(field, "applies only to a move");
    if (spec.target_queue().empty()) return nullptr;
    return MakeViolation("target_queue", "applies only to a move");
  }
  if (spec.to_origin()) {
    if (spec.target_queue().empty()) return nullptr;
    return MakeViolation("target_queue", "must be empty with to_origin");
  }
  if (spec.target_queue() == spec.queue())
    return MakeViolation("target_queue", "must differ from the queue");
  return CheckQueueName("target_queue", spec.target_queue());
}

Violation ReadTaskSpec(const manage::v1::TaskSpec& spec, JobListQuery* query, JobMatcher* matcher) {
  if (spec.action() == manage::v1::TASK_ACTION_UNSPECIFIED ||
      !manage::v1::TaskAction_IsValid(spec.action())) {
    return MakeViolation("action", "must be RETRY, MOVE or DELETE");
  }
  if (auto violation = CheckQueueName("queue", spec.queue())) return violation;
  if (auto violation = CheckState("state", spec.state(), &query->state)) return violation;
  if (query->state == JobState::kReserved) {
    return MakeViolation("state",
                         "must not be RESERVED: tasks do not change jobs that workers hold");
  }
  if (query->state == JobState::kReady && spec.action() == manage::v1::TASK_ACTION_RETRY) {
    return MakeViolation("state", "must be BURIED or DELAYED for a retry");
  }
  if (auto violation = CheckMoveTarget(spec)) return violation;
  if (absl::InlinedVector<JobId, 1> ids; !spec.job_ids().empty()) {
    if (auto violation = CheckJobIds(spec.job_ids(), &ids)) return violation;
  }
  if (auto violation = CheckAtMost("jobs_per_second", spec.jobs_per_second(), kTaskRateMax))
    return violation;
  query->queue = spec.queue();
  query->limit =
      std::clamp<uint32_t>(spec.jobs_per_second() / kTaskBatchesPerSecond, 1, kItemsPerCommandMax);
  return JobMatcher::ParseForList(spec.filter(), *query, matcher);
}

JobScan NextTaskJobsById(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                         const JobListQuery& query, const JobMatcher& matcher, TaskCursor* cursor) {
  const auto ids = static_cast<uint64_t>(spec.job_ids_size());
  JobScan scan;
  for (uint64_t bytes = 0; cursor->next_id < ids && scan.scanned < query.limit; ++cursor->next_id) {
    const JobId id(spec.job_ids(static_cast<int>(cursor->next_id)));
    JobResult found =
        engine->Ask(JobQuery{.job = id, .failures_max = 1, .with_note = query.with_notes});
    if (!found.status.ok()) return {.page = {std::move(found), {}, {}}};
    // An id may belong to any queue, but the creator's permission covers only this one.
    if (!found.jobs.empty() && found.jobs[0].queue == query.queue &&
        found.jobs[0].job.state == query.state && matcher.Matches(found.jobs[0])) {
      bytes += found.jobs[0].payload.bytes.size() + found.jobs[0].job.note_bytes;
      if (bytes > kTaskBatchBytes && !scan.page.jobs.empty()) break;
      scan.page.now = found.now;
      scan.page.jobs.push_back(std::move(found.jobs[0]));
    }
    ++scan.scanned;
  }
  scan.page.more = cursor->next_id < ids;
  return scan;
}

JobScan NextTaskJobsInOrder(BlockingEngine* engine, JobListQuery query, const JobMatcher& matcher,
                            TaskCursor* cursor) {
  query.after = cursor->after;
  JobScan scan = CollectJobs(engine, query, matcher, kTaskBatchScanJobs);
  cursor->after = scan.page.last;
  // Ready jobs are ordered by priority and id, so the rest of this priority is too new as well.
  if (query.state == JobState::kReady && cursor->after.id > scan.page.last_job.value())
    cursor->after.id = kJobIdEnd;
  if (cursor->after >= cursor->end) scan.page.more = false;
  return scan;
}

Failure WhyRetrySkips(const Job& job) {
  if (IsPending(job)) {
    return {.answer = &AnswerFor(Trouble::kInvalidField),
            .message = "Pending jobs are skipped, because their transactions are still open."};
  }
  return {.answer = &AnswerFor(Trouble::kInvalidField),
          .message = IsSleeping(job)
                         ? "Sleeping workflows are skipped. To end their sleeps, name their ids, "
                           "or kick the queue with --include-sleeping."
                         : "Suspended jobs are skipped, because they wait for their children, "
                           "timers or messages. To replay them, select only suspended jobs."};
}

Failure WhyDeleteSkips(const Job& job) {
  if (IsPending(job)) return WhyRetrySkips(job);
  return {.answer = &AnswerFor(Trouble::kInvalidField),
          .message =
              "Workflows that wait for children, timers, messages or a newer worker are "
              "skipped. To delete them, name their ids, or select only suspended jobs."};
}

// Why the action must not touch the job. nullopt: it may.
std::optional<Failure> WhyTaskSpares(const manage::v1::TaskSpec& spec, const JobView& view) {
  const Job& job = view.job;
  if (spec.action() == manage::v1::TASK_ACTION_MOVE) {
    return IsInWorkflow(job) ? std::optional(WhyWorkflowJobStays(view)) : std::nullopt;
  }
  if (spec.filter().suspended()) return std::nullopt;
  const bool waits = IsPending(job) || IsSuspended(job);
  const bool is_named = !spec.job_ids().empty();
  if (spec.action() == manage::v1::TASK_ACTION_RETRY) {
    if (waits || (IsSleeping(job) && !is_named)) return WhyRetrySkips(job);
  } else if ((waits || IsSetAside(job)) && !is_named) {
    return WhyDeleteSkips(job);
  }
  return std::nullopt;
}

// Removes such jobs from the page, and counts them.
void SpareWaitingJobs(const manage::v1::TaskSpec& spec, JobListResult* page, TaskBatch* batch) {
  batch->ineligible = std::erase_if(page->jobs, [&](const JobView& view) {
    const std::optional<Failure> why = WhyTaskSpares(spec, view);
    if (!batch->left_behind.has_value()) batch->left_behind = why;
    return why.has_value();
  });
}

void ChangeTaskJobs(BlockingEngine* engine, const manage::v1::Task& task, const JobListResult& page,
                    TaskBatch* batch) {
  absl::InlinedVector<JobId, 1> ids;
  if (task.spec().action() == manage::v1::TASK_ACTION_MOVE) {
    batch->failure = CopyToTarget(engine, task, page, &ids);
  } else {
    for (const JobView& view : page.jobs) ids.push_back(view.job.id);
  }
  if (ids.empty()) return;
  Command command;
  if (task.spec().action() == manage::v1::TASK_ACTION_RETRY) {
    command.body = KickJobsCommand{.jobs = ids, .skips_doubles = !task.spec().kicks_doubles()};
  } else {
    command.body = DeleteJobCommand{ids};
  }
  const ExecuteResult result = engine->Execute(command);
  if (auto failure = WholeFailure(result, ids.size())) batch->failure = std::move(failure);
  for (const ItemOutcome& item : result.outcome.items) {
    ++(item.code == OutcomeCode::kOk ? batch->changed : batch->skipped);
  }
  if (std::ranges::count(result.outcome.items, OutcomeCode::kWarningRejected, &ItemOutcome::code) ==
      0)
    return;
  NoteWarning(kWarnKickDoublesJob, task.spec().queue());
  batch->left_behind = Failure{
      .answer = &AnswerFor(OutcomeCode::kWarningRejected),
      .message =
          "Some jobs stay buried, because other jobs with their dedup keys are waiting or running. "
          "To retry them anyway, use --accept kick_doubles_job. [kick_doubles_job]"};
}

uint64_t JobsOfQueueOrGroup(const QueryResult& found, JobState state) {
  const auto index = static_cast<size_t>(state);
  if (!found.groups.empty()) return found.groups.front().counts[index];
  return found.queues.empty() ? 0 : found.queues.front().counts[index];
}

}  // namespace

Violation CheckTaskSpec(const manage::v1::TaskSpec& spec) {
  // Ignoring a newer client's restriction would change too many jobs.
  if (!manage::v1::TaskSpec::GetReflection()->GetUnknownFields(spec).empty()) {
    return MakeViolation("spec", "has a field that this version does not know");
  }
  JobListQuery query;
  JobMatcher matcher;
  Violation violation = ReadTaskSpec(spec, &query, &matcher);
  if (violation != nullptr) violation->field.insert(0, "spec.");
  return violation;
}

std::optional<Failure> PlanTask(BlockingEngine* engine, manage::v1::Task* task) {
  manage::v1::TaskSpec& spec = *task->mutable_spec();
  JobListQuery last_job = {.queue = spec.queue(), .after = {}, .order = SetOrder::kDescending};
  if (auto violation = CheckState("spec.state", spec.state(), &last_job.state))
    return FailureOf(*violation);
  last_job.group = spec.filter().group();
  const std::string& group = last_job.group;
  std::vector<QueryResult> results = engine->AskAll(
      {last_job, group.empty() ? Query(QueueQuery{spec.queue()})
                               : Query(GroupListQuery{.queue = spec.queue(), .name = group})});
  for (const QueryResult& result : results) {
    if (auto failure = QueryFailure(result)) return failure;
  }
  if (auto failure = CheckStrictTarget(engine, spec, spec.target_queue())) return failure;
  const JobListResult newest = std::move(results[0]);
  if (spec.filter().bound().empty())
    spec.mutable_filter()->set_bound(BoundText(spec.queue(), BoundOf(newest)));
  if (spec.jobs_per_second() == 0) spec.set_jobs_per_second(kTaskRateDefault);
  TaskCursor cursor = {.end = newest.last};
  if (spec.action() == manage::v1::TASK_ACTION_MOVE) cursor.stage = MoveStage::kSending;
  task->set_cursor(cursor.Text());
  task->set_total_jobs(spec.job_ids().empty() ? JobsOfQueueOrGroup(results[1], last_job.state)
                                              : static_cast<uint64_t>(spec.job_ids_size()));
  return std::nullopt;
}

bool SendsThroughOutbox(const manage::v1::Task& task) {
  TaskCursor cursor;
  return cursor.Parse(task.cursor()) && !cursor.targets.empty();
}

TaskBatch RunTaskBatch(BlockingEngine* engine, const manage::v1::Task& task) {
  TaskBatch batch;
  JobListQuery query;
  JobMatcher matcher;
  TaskCursor cursor;
  if (ReadTaskSpec(task.spec(), &query, &matcher) != nullptr || !cursor.Parse(task.cursor())) {
    batch.failure = FailureOf(FieldError{"spec", "is not supported by this node's version"});
    return batch;
  }
  if (cursor.stage == MoveStage::kArriving) return CheckArrivals(engine, task.spec(), cursor);
  const bool copies =
      task.spec().action() == manage::v1::TASK_ACTION_MOVE && cursor.stage == MoveStage::kNone;
  if (copies || task.spec().to_origin()) query.payload_bytes_max = kTaskBatchBytes;
  query.with_notes = cursor.stage == MoveStage::kSending;
  JobScan scan = task.spec().job_ids().empty()
                     ? NextTaskJobsInOrder(engine, query, matcher, &cursor)
                     : NextTaskJobsById(engine, task.spec(), query, matcher, &cursor);
  if (!scan.page.status.ok()) {
    batch.failure = FailureOf(scan.page.status);
    return batch;
  }
  if (cursor.stage == MoveStage::kSending)
    return SendThroughOutbox(engine, task, scan, std::move(cursor));
  batch.scanned = scan.scanned;
  batch.cursor = cursor.Text();
  batch.is_last = !scan.page.more;  // also if the queue is gone
  SpareWaitingJobs(task.spec(), &scan.page, &batch);
  if (scan.page.code == OutcomeCode::kOk && !scan.page.jobs.empty())
    ChangeTaskJobs(engine, task, scan.page, &batch);
  return batch;
}

}  // namespace holdfast
