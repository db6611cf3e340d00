#include "server/services/manage/outbox_move.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/command.h"
#include "queue/outcome.h"
#include "server/api/failure.h"
#include "server/api/outcome_table.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

// A shorter wait without a refusal needs no explanation.
constexpr LogDuration kArrivalIsSlowAfter = LogDuration::Seconds(5);

// Empty: it has none, or is there already.
std::string_view OriginQueueOf(const manage::v1::TaskSpec& spec, const JobView& view) {
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  if (!payload.ok() || payload->provenance.empty()) return {};
  const absl::StatusOr<Provenance> provenance = DecodeProvenance(payload->provenance);
  if (!provenance.ok() || !provenance->origin.has_value()) return {};
  const std::string_view origin = provenance->origin->queue;
  return origin == spec.queue() ? std::string_view() : origin;
}

// Empty: the job stays.
std::string_view TargetOfMove(const manage::v1::TaskSpec& spec, const JobView& view) {
  if (!spec.to_origin()) return spec.target_queue();
  const std::string_view origin = OriginQueueOf(spec, view);
  return IsInScope(origin, spec.origin_scope()) ? origin : std::string_view();
}

Failure WhyJobHasNoTarget(const manage::v1::TaskSpec& spec, const JobView& view) {
  const bool has_origin = !OriginQueueOf(spec, view).empty();
  return {.answer = &AnswerFor(has_origin ? Trouble::kNotPermitted : Trouble::kInvalidField),
          .message = absl::StrCat(
              "Job ", view.job.id.value(),
              has_origin ? " came from a queue that the task's creator may not enqueue to."
                         : " is not a dead letter of another queue.")};
}

// For a strict move: cuts `jobs` before the first one that cannot go, and says why.
std::optional<Failure> CutAtObstacle(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                     std::span<const JobView>* jobs) {
  std::set<std::string_view> checked;
  for (size_t i = 0; spec.strict() && i < jobs->size(); ++i) {
    const std::string_view target = TargetOfMove(spec, (*jobs)[i]);
    if (!checked.insert(target).second) continue;
    std::optional<Failure> obstacle = CheckStrictTarget(engine, spec, std::string(target));
    if (target.empty()) obstacle = WhyJobHasNoTarget(spec, (*jobs)[i]);
    if (!obstacle.has_value()) continue;
    *jobs = jobs->first(i);
    return obstacle;
  }
  return std::nullopt;
}

// Any other failure means that the target's shard did not answer, which only delays the task.
void NoteObstacle(const std::optional<Failure>& obstacle, TaskBatch* batch) {
  if (!obstacle.has_value() || batch->failure.has_value()) return;
  batch->failure = obstacle;
  batch->ends_strict_move = obstacle->answer == &AnswerFor(OutcomeCode::kQueueNotFound) ||
                            obstacle->answer == &AnswerFor(Trouble::kNotPermitted) ||
                            obstacle->answer == &AnswerFor(Trouble::kInvalidField);
}

// The lane of a deleted target empties too, because its jobs turn back.
void CheckTargetAtEnd(BlockingEngine* engine, const manage::v1::TaskSpec& spec, TaskBatch* batch) {
  if (batch->is_last) NoteObstacle(CheckStrictTarget(engine, spec, spec.target_queue()), batch);
}

MoveCommand MoveOfPage(const manage::v1::TaskSpec& spec, std::span<const JobView> jobs) {
  MoveCommand command = {.queue = spec.queue(),
                         .renews = spec.as_new(),
                         .existence = spec.strict() ? Existence::kRequire : Existence::kCreate};
  bool has_groups = false;
  for (const JobView& view : jobs) {
    const std::string_view target = TargetOfMove(spec, view);
    if (target.empty()) continue;
    command.state = view.job.state;
    command.moves.push_back({.job = view.job.id, .target = target});
    has_groups |= HasGroup(view.job);
  }
  // The order within a group is that of the ids, which the jobs get as they arrive.
  if (has_groups) {
    std::sort(command.moves.begin(), command.moves.end(),
              [](const auto& a, const auto& b) { return a.job < b.job; });
  }
  return command;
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

void ExecuteMove(BlockingEngine* engine, const MoveCommand& move, TaskBatch* batch) {
  const ExecuteResult result = engine->Execute({.request = {}, .body = move});
  batch->failure = WholeFailure(result, move.moves.size());
  if (batch->failure.has_value()) return;
  for (size_t i = 0; i < move.moves.size(); ++i) {
    const OutcomeCode code = result.outcome.items[i].code;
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
}

bool MayHoldJobsOfTask(const LaneView& lane, const TaskCursor& cursor) {
  return lane.state.arrived < cursor.departure && cursor.targets.Contains(lane.target);
}

bool HaveAllArrived(const QueryResult& outbox, const TaskCursor& cursor) {
  return !outbox.more &&
         std::none_of(outbox.lanes.begin(), outbox.lanes.end(),
                      [&cursor](const LaneView& lane) { return MayHoldJobsOfTask(lane, cursor); });
}

// Ends the stage kSending.
void NoteLastDeparture(BlockingEngine* engine, const std::string& source, TaskCursor* cursor,
                       TaskBatch* batch) {
  batch->is_last = cursor->targets.empty();
  if (batch->is_last) return;
  const QueryResult outbox = engine->Ask(LaneListQuery{.source = source});
  if (!outbox.status.ok()) {
    batch->failure = FailureOf(outbox.status);
    return;
  }
  cursor->stage = MoveStage::kArriving;
  cursor->departure = outbox.last_departure;
  batch->is_last = HaveAllArrived(outbox, *cursor);
}

}  // namespace

std::optional<Failure> CheckStrictTarget(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                                         const std::string& target) {
  if (!spec.strict() || target.empty()) return std::nullopt;
  const QueryResult found = engine->Ask(QueueQuery{target});
  if (!found.status.ok()) return FailureOf(found.status);
  if (!found.queues.empty()) return std::nullopt;
  return Failure{.answer = &AnswerFor(OutcomeCode::kQueueNotFound),
                 .message = absl::StrCat("The target queue '", target, "' does not exist.")};
}

TaskBatch SendThroughOutbox(BlockingEngine* engine, const manage::v1::Task& task,
                            const JobScan& scan, TaskCursor next) {
  TaskBatch batch;
  std::span<const JobView> jobs = scan.page.jobs;
  const std::optional<Failure> obstacle = CutAtObstacle(engine, task.spec(), &jobs);
  const MoveCommand move = MoveOfPage(task.spec(), jobs);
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
  NoteObstacle(obstacle, &batch);
  if (!batch.failure.has_value() && !scan.page.more)
    NoteLastDeparture(engine, task.spec().queue(), &next, &batch);
  CheckTargetAtEnd(engine, task.spec(), &batch);
  batch.cursor = next.Text();
  return batch;
}

TaskBatch CheckArrivals(BlockingEngine* engine, const manage::v1::TaskSpec& spec,
                        const TaskCursor& cursor) {
  TaskBatch batch;
  const QueryResult outbox = engine->Ask(LaneListQuery{.source = spec.queue()});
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
