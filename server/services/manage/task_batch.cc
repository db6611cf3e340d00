#include "server/services/manage/task_batch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "server/api/message_filter.h"
#include "server/api/validation.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/manage/job_scan.h"

namespace holdfast {
namespace {

constexpr uint32_t kTaskRateDefault = 5000;
constexpr uint32_t kTaskRateMax = 100'000;
constexpr uint32_t kTaskBatchesPerSecond = 10;
constexpr uint32_t kTaskBatchScanJobs = 5000;
constexpr uint64_t kTaskBatchBytes = 2 << 20;

// Stored in Task.cursor: five varints in this order, in base64.
struct TaskCursor {
  SetKey after;
  // The set's last job when the task began. Without it, a task could chase arrivals forever.
  SetKey end;
  uint64_t next_id = 0;  // an index into TaskSpec.job_ids

  std::string Text() const {
    std::string bytes;
    for (const uint64_t part : {after.key, after.id, end.key, end.id, next_id})
      PutVarint(&bytes, part);
    return absl::WebSafeBase64Escape(bytes);
  }
  bool Parse(const std::string& text) {
    std::string bytes;
    if (!absl::WebSafeBase64Unescape(text, &bytes)) return false;
    ByteReader reader(bytes);
    for (uint64_t* const part : {&after.key, &after.id, &end.key, &end.id, &next_id})
      reader.Varint(part);
    return reader.Done();
  }
};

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
  if (spec.action() == manage::v1::TASK_ACTION_MOVE) {
    if (auto violation = CheckQueueName("target_queue", spec.target_queue())) return violation;
    if (spec.target_queue() == spec.queue())
      return MakeViolation("target_queue", "must differ from the queue");
    query->payload_bytes_max = kTaskBatchBytes;
  } else if (!spec.target_queue().empty()) {
    return MakeViolation("target_queue", "applies only to a move");
  }
  if (absl::InlinedVector<JobId, 1> ids; !spec.job_ids().empty()) {
    if (auto violation = CheckJobIds(spec.job_ids(), &ids)) return violation;
  }
  if (auto violation = CheckAtMost("jobs_per_second", spec.jobs_per_second(), kTaskRateMax))
    return violation;
  query->queue = spec.queue();
  query->limit =
      std::clamp<uint32_t>(spec.jobs_per_second() / kTaskBatchesPerSecond, 1, kItemsPerCommandMax);
  return JobMatcher::Parse(spec.filter(), spec.queue(), matcher);
}

JobScan NextTaskJobsById(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                         const JobListQuery& query, const JobMatcher& matcher, TaskCursor* cursor) {
  const auto ids = static_cast<uint64_t>(spec.job_ids_size());
  JobScan scan;
  for (uint64_t bytes = 0; cursor->next_id < ids && scan.scanned < query.limit; ++cursor->next_id) {
    const JobId id(spec.job_ids(static_cast<int>(cursor->next_id)));
    QueryResult found = engine->Ask(JobQuery{.job = id, .failures_max = 1});
    if (!found.status.ok()) return {.page = std::move(found)};
    // An id may belong to any queue, but the creator's permission covers only this one.
    if (!found.jobs.empty() && found.jobs[0].queue == query.queue &&
        found.jobs[0].job.state == query.state && matcher.Matches(found.jobs[0])) {
      bytes += found.jobs[0].payload.bytes.size();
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

JobSpec MovedJobSpec(const Job& job, LogTime now) {
  JobSpec spec;
  spec.priority = job.priority;
  spec.lease = job.lease;
  if (job.state == JobState::kDelayed && job.due > now) spec.delay = job.due - now;
  if (job.expires != LogTime::Never() && job.expires > now) spec.ttl = job.expires - now;
  spec.dedup_window = kDay;
  return spec;
}

struct MoveTarget {
  std::string queue;
  LogTime now;
  bool limits_bytes = false;
};

// Copies the first of `jobs` in one command, and removes them from the span. Adds those that the
// target accepted to `copied`, even if it refused others.
//
// A target that limits bytes could refuse a job and accept a smaller one behind it. So with
// `limits_bytes`, the command ends before a job that is smaller than the previous one of its group.
std::optional<Failure> CopySomeToTarget(BlockingEngine* engine, const manage::v1::Task& task,
                                        const MoveTarget& target, std::span<const JobView*>* jobs,
                                        absl::InlinedVector<JobId, 1>* copied) {
  EnqueueEncoder command({}, target.queue, 0);
  std::map<std::string_view, size_t> previous_sizes;
  size_t count = 0;
  for (const JobView* const view : *jobs) {
    absl::StatusOr<PayloadView> payload = DecodePayload(view->payload.bytes);
    if (!payload.ok()) return FailureOf(payload.status());
    const std::string key = absl::StrCat("move-", task.id(), "-", view->job.id.value());
    JobSpec spec = MovedJobSpec(view->job, target.now);
    spec.dedup_key = payload->dedup_key = key;
    spec.group = payload->group;
    if (target.limits_bytes && !spec.group.empty()) {
      const size_t size = PayloadSize(*payload);
      if (std::exchange(previous_sizes[spec.group], size) > size) break;
    }
    command.Add(spec, *payload);
    ++count;
  }
  const std::span<const JobView*> sent = jobs->first(count);
  *jobs = jobs->subspan(count);
  const ExecuteResult result = engine->Enqueue(target.queue, std::move(command));
  if (auto failure = WholeFailure(result, count)) return failure;
  std::optional<Failure> refusal;
  for (size_t i = 0; i < count; ++i) {
    if (result.outcome.items[i].code == OutcomeCode::kOk) {
      copied->push_back(sent[i]->job.id);
    } else {
      refusal = FailureOf(result.outcome.items[i].code);
    }
  }
  return refusal;
}

std::optional<Failure> CopyToTarget(BlockingEngine* engine, const manage::v1::Task& task,
                                    const QueryResult& page,
                                    absl::InlinedVector<JobId, 1>* copied) {
  MoveTarget target = {.queue = task.spec().target_queue(), .now = page.now};
  std::vector<const JobView*> jobs;
  jobs.reserve(page.jobs.size());
  for (const JobView& view : page.jobs) jobs.push_back(&view);
  if (std::any_of(jobs.begin(), jobs.end(),
                  [](const JobView* view) { return HasGroup(view->job); })) {
    // The order within a group is that of the ids, which the copies get in turn.
    std::sort(jobs.begin(), jobs.end(),
              [](const JobView* a, const JobView* b) { return a->job.id < b->job.id; });
    const QueryResult found = engine->Ask(QueueQuery{target.queue});
    if (!found.status.ok()) return FailureOf(found.status);
    target.limits_bytes = !found.queues.empty() && found.queues.front().options.max_bytes > 0;
  }
  for (std::span<const JobView*> left(jobs); !left.empty();) {
    if (auto failure = CopySomeToTarget(engine, task, target, &left, copied)) return failure;
  }
  return std::nullopt;
}

void ChangeTaskJobs(BlockingEngine* engine, const manage::v1::Task& task, const QueryResult& page,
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
    command.body = KickJobsCommand{ids};
  } else {
    command.body = DeleteJobCommand{ids};
  }
  const ExecuteResult result = engine->Execute(command);
  if (auto failure = WholeFailure(result, ids.size())) batch->failure = std::move(failure);
  for (const ItemOutcome& item : result.outcome.items) {
    ++(item.code == OutcomeCode::kOk ? batch->changed : batch->skipped);
  }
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
  const std::vector<QueryResult> results = engine->AskAll(
      {last_job, group.empty() ? Query(QueueQuery{spec.queue()})
                               : Query(GroupListQuery{.queue = spec.queue(), .name = group})});
  for (const QueryResult& result : results) {
    if (auto failure = QueryFailure(result)) return failure;
  }
  if (spec.filter().bound().empty())
    spec.mutable_filter()->set_bound(BoundText(spec.queue(), BoundOf(results[0])));
  FenceOlderVersions(spec.mutable_filter());
  if (spec.jobs_per_second() == 0) spec.set_jobs_per_second(kTaskRateDefault);
  task->set_cursor(TaskCursor{.after = {}, .end = results[0].last}.Text());
  task->set_total_jobs(spec.job_ids().empty() ? JobsOfQueueOrGroup(results[1], last_job.state)
                                              : static_cast<uint64_t>(spec.job_ids_size()));
  return std::nullopt;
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
  const JobScan scan = task.spec().job_ids().empty()
                           ? NextTaskJobsInOrder(engine, query, matcher, &cursor)
                           : NextTaskJobsById(engine, task.spec(), query, matcher, &cursor);
  if (!scan.page.status.ok()) {
    batch.failure = FailureOf(scan.page.status);
    return batch;
  }
  batch.scanned = scan.scanned;
  batch.cursor = cursor.Text();
  batch.is_last = !scan.page.more;  // also if the queue is gone
  if (scan.page.code == OutcomeCode::kOk && !scan.page.jobs.empty())
    ChangeTaskJobs(engine, task, scan.page, &batch);
  return batch;
}

}  // namespace holdfast
