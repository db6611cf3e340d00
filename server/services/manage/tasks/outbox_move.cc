#include "server/services/manage/tasks/outbox_move.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/api/failure.h"
#include "server/api/message_view.h"
#include "server/api/outcome_table.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/engine/warning_log.h"
#include "server/services/manage/tasks/held_groups.h"
#include "server/services/outbox/arrivals.h"

namespace holdfast {
namespace {

// A shorter wait without a refusal needs no explanation.
constexpr LogDuration kArrivalIsSlowAfter = LogDuration::Seconds(5);
// After this many commands have met new push statuses, the task repeats the batch later.
constexpr int kMoveCommandsPerBatchMax = 16;

// Empty: it has none, or is there already.
std::string_view OriginQueueOf(const manage::v1::TaskSpec& spec, const JobView& view) {
  const std::string_view origin = OriginOfLetter(view);
  return origin == spec.queue() ? std::string_view() : origin;
}

// Empty: the job stays.
std::string_view TargetOfMove(const manage::v1::TaskSpec& spec, const JobView& view) {
  if (!spec.to_origin()) return spec.target_queue();
  const std::string_view origin = OriginQueueOf(spec, view);
  return IsInScope(origin, spec.origin_scope()) ? origin : std::string_view();
}

Failure JobStays(const JobView& view, const Answer& answer, std::string_view why) {
  return {.answer = &answer,
          .message = absl::StrCat("Job ", view.job.id.value(), " stays, because ", std::string(why),
                                  ". Other jobs may stay too. The rest are moved.")};
}

Failure WhyJobHasNoTarget(const manage::v1::TaskSpec& spec, const JobView& view) {
  if (OriginQueueOf(spec, view).empty()) {
    return JobStays(view, AnswerFor(Trouble::kInvalidField),
                    "it is not a dead letter of another queue");
  }
  return JobStays(view, AnswerFor(Trouble::kNotPermitted),
                  "it came from a queue that the task's creator may not enqueue to");
}

// The letters whose origin has a waiting or running job with their dedup key. A job that is
// enqueued after this check is missed.
absl::StatusOr<std::set<JobId>> FindDoubledLetters(BlockingEngine* engine,
                                                   const manage::v1::TaskSpec& spec,
                                                   std::span<const JobView> jobs) {
  std::set<JobId> doubled;
  if (!spec.to_origin() || spec.kicks_doubles() || engine->level() < kLevelOfLiveKeys) {
    return doubled;
  }
  std::vector<JobId> letters;
  std::vector<JobKeyQuery> queries;
  for (const JobView& view : jobs) {
    const std::string_view origin = TargetOfMove(spec, view);
    const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
    if (origin.empty() || !payload.ok() || payload->dedup_key.empty()) continue;
    letters.push_back(view.job.id);
    queries.push_back({.queue = std::string(origin),
                       .dedup_key = std::string(payload->dedup_key),
                       .with_payload = false});
  }
  const std::vector<JobResult> results = engine->AskAll(queries);
  for (size_t i = 0; i < results.size(); ++i) {
    if (!results[i].status.ok()) return results[i].status;
    if (results[i].jobs.empty()) continue;
    const Job& rival = results[i].jobs.front().job;
    if (rival.state != JobState::kBuried && !rival.is_cancelled) doubled.insert(letters[i]);
  }
  if (!doubled.empty()) NoteWarning(kWarnKickDoublesJob, spec.queue());
  return doubled;
}

Failure WhyDoubledLetterStays(const JobView& view) {
  Failure why = JobStays(view, AnswerFor(OutcomeCode::kWarningRejected),
                         "a job with its dedup key is waiting or running in its origin");
  why.message += " To move them anyway, use --accept kick_doubles_job. [kick_doubles_job]";
  return why;
}

bool IsTargetMissing(const Failure& obstacle) {
  return obstacle.answer == &AnswerFor(OutcomeCode::kQueueNotFound);
}

// Any other failure means that the target's shard did not answer, which only delays the task.
void NoteObstacle(const std::optional<Failure>& obstacle, TaskBatch* batch) {
  if (!obstacle.has_value() || batch->failure.has_value()) return;
  batch->failure = obstacle;
  batch->ends_strict_move = IsTargetMissing(*obstacle);
}

// What becomes of a page's jobs.
struct PagePlan {
  MoveCommand move = {};
  std::optional<Failure> left_behind = std::nullopt;  // for the first job that stays
  std::optional<Failure> obstacle = std::nullopt;  // the move ends before the job that has met it
};

PagePlan PlanPage(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                  std::span<const JobView> jobs) {
  PagePlan plan = {.move = {.queue = spec.queue(),
                            .renews = spec.as_new(),
                            .existence = spec.strict() ? Existence::kRequire : Existence::kCreate}};
  const absl::StatusOr<std::set<JobId>> held = FindJobsOfHeldGroups(engine, spec, jobs);
  if (!held.ok()) return {.obstacle = FailureOf(held.status())};
  const absl::StatusOr<std::set<JobId>> doubled = FindDoubledLetters(engine, spec, jobs);
  if (!doubled.ok()) return {.obstacle = FailureOf(doubled.status())};
  std::map<std::string_view, std::optional<Failure>> checked;
  bool has_groups = false;
  std::map<JobId, uint64_t> places;
  for (const JobView& view : jobs) {
    const std::string_view target = TargetOfMove(spec, view);
    const auto [check, is_new] = checked.try_emplace(target);
    if (is_new) check->second = CheckStrictTarget(engine, spec, std::string(target));
    const std::optional<Failure>& obstacle = check->second;
    if (obstacle.has_value() && !(spec.to_origin() && IsTargetMissing(*obstacle))) {
      plan.obstacle = obstacle;
      break;
    }
    if (!target.empty() && !obstacle.has_value() && !held->contains(view.job.id) &&
        !doubled->contains(view.job.id) && !IsInWorkflow(view.job) && !IsPending(view.job)) {
      plan.move.state = view.job.state;
      plan.move.moves.push_back(MoveOfJob(view, target));
      has_groups |= HasGroup(view.job);
      places[view.job.id] = PlaceOf(view.job);
    } else if (plan.left_behind.has_value()) {
      continue;
    } else if (IsPending(view.job)) {
      plan.left_behind =
          JobStays(view, AnswerFor(Trouble::kInvalidField), "its transaction is still open");
    } else if (IsInWorkflow(view.job)) {
      plan.left_behind = WhyWorkflowJobStays(view);
    } else if (target.empty()) {
      plan.left_behind = WhyJobHasNoTarget(spec, view);
    } else if (doubled->contains(view.job.id)) {
      plan.left_behind = WhyDoubledLetterStays(view);
    } else if (obstacle.has_value()) {
      plan.left_behind =
          JobStays(view, *obstacle->answer,
                   absl::StrCat("its queue '", std::string(target), "' does not exist"));
    } else {
      plan.left_behind = JobStays(view, AnswerFor(OutcomeCode::kReserved),
                                  "a worker has taken an earlier job of its group");
    }
  }
  // The jobs get new ids in the order of the command, and those order their group in the target.
  if (has_groups) {
    std::sort(plan.move.moves.begin(), plan.move.moves.end(),
              [&](const auto& a, const auto& b) { return places[a.job] < places[b.job]; });
  }
  return plan;
}

// The lane of a deleted target empties too, because its jobs turn back.
void CheckTargetAtEnd(BlockingEngine* engine, const manage::v1::TaskSpec& spec, TaskBatch* batch) {
  if (batch->is_last) NoteObstacle(CheckStrictTarget(engine, spec, spec.target_queue()), batch);
}

Failure WaitsToEnter(std::string_view target, OutcomeCode refusal) {
  std::string message =
      absl::StrCat("Jobs are waiting in the outbox to enter queue '", std::string(target), "'");
  if (refusal == OutcomeCode::kQueueFullJobs || refusal == OutcomeCode::kQueueFullBytes)
    message += ", which is full";
  message += ".";
  if (refusal != OutcomeCode::kOk)
    absl::StrAppend(&message, " ", std::string(AnswerFor(refusal).sentence));
  return {.answer = &AnswerFor(OutcomeCode::kOutboxFull), .message = std::move(message)};
}

Failure WhyOutboxIsFull(BlockingEngine* engine, const std::string& source,
                        std::string_view target) {
  for (const LaneView& lane : engine->Ask(LaneListQuery{.source = source}).lanes) {
    if (lane.target == target) return WaitsToEnter(target, lane.state.refusal);
  }
  return {.answer = &AnswerFor(OutcomeCode::kOutboxFull),
          .message = absl::StrCat("The outbox has no room for more jobs to queue '",
                                  std::string(target), "'. See holdfast problems.")};
}

// Returns the place of the job whose new push statuses have stopped the command, if any.
std::optional<size_t> ExecuteMoveOnce(BlockingEngine* engine, const MoveCommand& move,
                                      TaskBatch* batch) {
  const ExecuteResult result = engine->Execute({.request = {}, .body = move});
  batch->failure = WholeFailure(result, move.moves.size());
  if (batch->failure.has_value()) return std::nullopt;
  for (size_t i = 0; i < move.moves.size(); ++i) {
    const OutcomeCode code = result.outcome.items[i].code;
    if (code == OutcomeCode::kRecordChanged) return i;
    if (code == OutcomeCode::kOk) {
      ++batch->changed;
    } else if (code == OutcomeCode::kJobNotFound) {
      ++batch->skipped;
    } else if (!batch->failure.has_value()) {
      batch->failure = code == OutcomeCode::kOutboxFull
                           ? WhyOutboxIsFull(engine, std::string(move.queue), move.moves[i].target)
                           : FailureOf(code);
    }
  }
  return std::nullopt;
}

// Reads a changed job again by its id, because a retry may have put it beyond the task's cursor.
void ExecuteMove(BlockingEngine* engine, MoveCommand move, TaskBatch* batch) {
  JobView fresh;  // the first move points into it
  for (int commands = 0; commands < kMoveCommandsPerBatchMax; ++commands) {
    const std::optional<size_t> stale = ExecuteMoveOnce(engine, move, batch);
    if (!stale.has_value()) return;
    move.moves.erase(move.moves.begin(), move.moves.begin() + static_cast<std::ptrdiff_t>(*stale));
    MoveCommand::Move& first = move.moves.front();
    JobResult found = engine->Ask(JobQuery{.job = first.job, .with_note = true});
    if (!found.status.ok()) {
      batch->failure = FailureOf(found.status);
      return;
    }
    if (found.jobs.empty()) continue;  // the next command skips it
    fresh = std::move(found.jobs.front());
    first = MoveOfJob(fresh, first.target);
  }
  batch->failure = FailureOf(absl::UnavailableError(
      "pushes keep changing the jobs, which slows the move. Pause the queue to speed it up"));
}

bool MayHoldJobsOfTask(const LaneView& lane, const TaskCursor& cursor) {
  return LaneEnds{.target = lane.target, .source = lane.source}.kind() == LaneKind::kJobs &&
         lane.state.arrived < cursor.departure && cursor.targets.Contains(lane.target);
}

bool HaveAllArrived(const LaneListResult& outbox, const TaskCursor& cursor) {
  return !outbox.more &&
         std::none_of(outbox.lanes.begin(), outbox.lanes.end(),
                      [&cursor](const LaneView& lane) { return MayHoldJobsOfTask(lane, cursor); });
}

// Ends the stage kSending.
void NoteLastDeparture(BlockingEngine* engine, const std::string& source, TaskCursor* cursor,
                       TaskBatch* batch) {
  batch->is_last = cursor->targets.empty();
  if (batch->is_last) return;
  const LaneListResult outbox = engine->Ask(LaneListQuery{.source = source});
  if (!outbox.status.ok()) {
    batch->failure = FailureOf(outbox.status);
    return;
  }
  cursor->stage = MoveStage::kArriving;
  cursor->departure = outbox.last_departure;
  batch->is_last = HaveAllArrived(outbox, *cursor);
}

}  // namespace

Failure WhyWorkflowJobStays(const JobView& view) {
  return JobStays(view, AnswerFor(Trouble::kInvalidField),
                  "it has a parent or steps, and a move would change its id");
}

std::optional<Failure> CheckStrictTarget(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                         const std::string& target) {
  if (!spec.strict() || target.empty()) return std::nullopt;
  const QueueResult found = engine->Ask(QueueQuery{target});
  if (!found.status.ok()) return FailureOf(found.status);
  if (!found.queues.empty()) return std::nullopt;
  return Failure{.answer = &AnswerFor(OutcomeCode::kQueueNotFound),
                 .message = absl::StrCat("The target queue '", target, "' does not exist.")};
}

TaskBatch SendThroughOutbox(BlockingEngine* engine, const manage::v1::Task& task,
                            const JobScan& scan, TaskCursor next) {
  TaskBatch batch;
  const PagePlan plan = PlanPage(engine, task.spec(), scan.page.jobs);
  const MoveCommand& move = plan.move;
  bool has_new_target = false;
  for (const MoveCommand::Move& each : move.moves) has_new_target |= next.targets.Add(each.target);
  if (TaskCursor stored; has_new_target && stored.Parse(task.cursor())) {
    stored.targets = std::move(next.targets);
    batch.cursor = stored.Text();
    return batch;
  }
  batch.scanned = scan.scanned;
  batch.ineligible = scan.page.jobs.size() - move.moves.size();
  if (!move.moves.empty()) ExecuteMove(engine, move, &batch);
  batch.left_behind = plan.left_behind;
  NoteObstacle(plan.obstacle, &batch);
  if (!batch.failure.has_value() && !scan.page.more)
    NoteLastDeparture(engine, task.spec().queue(), &next, &batch);
  CheckTargetAtEnd(engine, task.spec(), &batch);
  batch.cursor = next.Text();
  return batch;
}

TaskBatch CheckArrivals(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                        const TaskCursor& cursor) {
  TaskBatch batch;
  const LaneListResult outbox = engine->Ask(LaneListQuery{.source = spec.queue()});
  if (!outbox.status.ok()) {
    batch.failure = FailureOf(outbox.status);
    return batch;
  }
  batch.cursor = cursor.Text();
  batch.is_last = HaveAllArrived(outbox, cursor);
  batch.awaits_arrivals = !batch.is_last;
  CheckTargetAtEnd(engine, spec, &batch);
  for (const LaneView& lane : outbox.lanes) {
    const bool is_slow =
        lane.state.refusal != OutcomeCode::kOk || lane.waited > kArrivalIsSlowAfter;
    if (!is_slow || !MayHoldJobsOfTask(lane, cursor)) continue;
    batch.failure = WaitsToEnter(lane.target, lane.state.refusal);
    break;
  }
  return batch;
}

}  // namespace holdfast
