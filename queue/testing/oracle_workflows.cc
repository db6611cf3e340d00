// The oracle's steps, children and parents. It has its own copy of each number of workflow.h.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

bool Oracle::HasRelatives(const Job& job) {
  return job.kin.depth != 0 || job.kin.open_children != 0 || job.kin.has_strays != 0 ||
         job.flow.has_on_abort != 0;
}

JobNote Oracle::NoteOfResult(const Job& job, const ResultView& result, JobNote note) {
  const bool is_lost = result.only_for_parent && job.kin.depth == 0;
  if (result.only_for_parent) Use(is_lost ? "result is lost" : "result is kept for the parent");
  note.result = is_lost ? ResultKind::kLost : result.kind;
  note.value = is_lost ? "the result was not stored because a disk was nearly full" : result.value;
  return note;
}

// --- Steps and suspensions.

bool Oracle::IsWellFormedComplete(const CompleteCommand& command) {
  const CompleteMode mode = command.mode;
  if (command.delay.value_or(LogDuration()) < LogDuration()) return false;
  if (command.steps.size() > (mode == CompleteMode::kDelete ? 0 : 20'000)) return false;
  if (command.successor.has_value() && !CanTravel(command.successor->job)) return false;
  if (mode < CompleteMode::kSuspend) return AreValidFollowUps(command.follow_ups, 10'000);
  const size_t children = CountChildren(command);
  const auto cancels = static_cast<size_t>(
      std::ranges::count(command.follow_ups, JobRole::kCancel, &AddressedJob::role));
  return children <= (command.delay.has_value() ? 0 : 1000) &&
         cancels <= (mode == CompleteMode::kContinue || command.wait.has_value() ? 1000 : 0) &&
         children + cancels == command.follow_ups.size() &&
         std::ranges::all_of(command.follow_ups, [&](const AddressedJob& child) {
           return CanTravel(child) && ParentInKey(child.spec.dedup_key) == command.held.job;
         });
}

void Oracle::AppendStep(Job* job, std::string_view step) {
  history_.steps[{job->id, uint32_t{job->kin.steps}}] = {now_, std::string(step)};
  ++job->kin.steps;
  job->kin.step_bytes += static_cast<uint32_t>(24 + step.size());
  if (level_ < FeatureLevel(8) || step.empty()) return;
  if (step[0] == 15) job->flow.has_on_abort = 1;
  if (step[0] == 1) job->failures = job->losses = 0;
  if ((step[0] >= 6 && step[0] <= 11) || step[0] == 14 || step[0] == 15) job->flow.needs_waits = 1;
}

std::optional<Outcome> Oracle::BuryAtLimit(const CompleteCommand& command, const Job& job) {
  const uint32_t children = CountChildren(command);
  const uint64_t rows = job.kin.steps + command.steps.size() + OpenAfter(command, job);
  uint64_t bytes = job.kin.step_bytes;
  for (const std::string_view step : command.steps) bytes += 24 + step.size();
  const QueueRecord& queue = *QueueOf(job);
  const auto waits_behind = [&](const AddressedJob& child) {
    return HasGroup(job) && queue.options.group_failure != GroupFailure::kNext &&
           child.queue == queue.name && GroupNamed(child.spec.group) == job.group;
  };
  OutcomeCode code = OutcomeCode::kTooManySteps;
  FailureText failure = {.type = "TooManySteps"};
  if (children > 0 && job.kin.depth == 15) {
    Use("workflow is too deep");
    failure.message = "the job is 15 levels deep, so it cannot have children";
  } else if (std::any_of(command.follow_ups.begin(), command.follow_ups.begin() + children,
                         waits_behind)) {
    Use("child would deadlock");
    code = OutcomeCode::kChildWouldDeadlock;
    failure = {"ChildWouldDeadlock",
               "a child would wait behind this job, because its queue keeps the order of their "
               "group; give the child another queue or group"};
  } else if (OpenAfter(command, job) > 1000) {
    failure.message = "the job would have more than 1000 open children";
  } else if (!command.steps.empty() && rows > 20'000) {
    Use("steps have too many rows");
    failure.message =
        "the job would have more than 20000 rows of steps, where a call takes two; nest the work "
        "in children, or continue in a follow-up";
  } else if (!command.steps.empty() &&
             bytes > (job.flow.has_kept_steps != 0 ? 100'663'296U : 67'108'864U)) {
    Use("steps have too many bytes");
    failure.message =
        "the job's steps would have more than 64 MiB; pass references instead of data";
  } else {
    return std::nullopt;
  }
  Outcome outcome = Do(BuryCommand{{command.held}, {}, failure});
  if (outcome.code == OutcomeCode::kOk) outcome.code = outcome.items[0].code = code;
  return outcome;
}

Outcome Oracle::AddSteps(const CompleteCommand& command, Job* job) {
  if (const std::optional<Outcome> buried = BuryAtLimit(command, *job)) return *buried;
  job->kin.open_children = OpenAfter(command, *job);
  for (const std::string_view step : command.steps) AppendStep(job, step);
  Outcome outcome;
  outcome.items.emplace_back(Done(*job)).is_cancelled = job->is_cancelled;
  return outcome;
}

Outcome Oracle::Suspend(const CompleteCommand& command, Job* job) {
  if (!HasRoomForChildren(command)) return Just(OutcomeCode::kOutboxFull);
  const SuspensionWait wait = command.wait.value_or(SuspensionWait());
  const int64_t unseen = int64_t{job->kin.steps} - command.seen_steps;
  const bool is_void = unseen != 0 && !command.wait.has_value();
  const bool recounts = wait.resent > 0 || wait.open_children != job->kin.open_children;
  Outcome outcome = is_void ? Outcome() : AddSteps(command, job);
  if (outcome.code != OutcomeCode::kOk) return outcome;
  Settled(*job);
  SpendKey(job);
  job->attempts = job->failures = job->losses = 0;
  if (const auto& progress = command.progress; progress && QueueOf(*job)->push == nullptr) {
    PutNote(
        job,
        {.time = now_, .millionths = progress->millionths, .value = std::string(progress->text)});
    news_.push_back({job->id, JobNews::Kind::kProgress});
  }
  if (unseen == 0) job->flow.resends_children = 0;
  if (unseen == 0 && recounts) {
    Use("kicked parent suspends again");
    job->kin.has_strays = 1;
  }
  if (is_void) {
    Use("suspension is stale");
    MakeReadyOrDelayed(job, LogDuration());
  } else if (command.wait.has_value()) {
    Await(wait, unseen, job);
  } else {
    job->delay = command.delay.value_or(LogDuration());
    MakeReadyOrDelayed(job, command.follow_ups.empty()
                                ? job->delay
                                : LogDuration::Seconds(int64_t{7300} * 86'400));
  }
  outcome.items = {Done(*job)};
  const size_t stale = is_void ? command.follow_ups.size() : wait.resent;
  SendFrom(unseen == 0 ? 0 : stale, command, job, &outcome);
  return outcome;
}

// --- The way to a child.

ItemOutcome Oracle::SendToChildren(const AddressedJob& job, uint32_t depth) {
  const std::string target = "*" + std::string(job.queue);
  const Job* const parent = Find(ParentInKey(job.spec.dedup_key));
  const bool awaits = job.role != JobRole::kCancel &&
                      (parent->flow.has_on_abort != 0 || parent->flow.awaits_descendants != 0);
  const bool inherits =
      job.role != JobRole::kCancel && parent->flow.has_kept_steps != 0 && parent->kicks > 0;
  if (job.role != JobRole::kCancel && !inherits && ShardOfQueue(job.queue, shards_) == shard_ &&
      LoadOf(target).jobs == 0) {
    const ItemOutcome item =
        Arrive(job, {.caps = Entry::Caps::kNone,
                     .kin = {.depth = depth, .stays_buried = job.role == JobRole::kWaitingChild},
                     .awaits_descendants = awaits});
    if (item.deduplicated) Use("child is there already");
    if (item.code == OutcomeCode::kOk) return item;
  }
  const ItemOutcome item =
      AddNewOutboxEntry(job, {target, ShardEnd(shard_)}, {.kin = {.depth = depth}});
  if (awaits) travel_.entries.at(item.job).flow.awaits_descendants = 1;
  if (inherits) travel_.entries.at(item.job).flow.has_kept_steps = 1;
  return item;
}

OutcomeCode Oracle::ReceiveChildOrCancel(const Arrival& arrival) {
  const AddressedJob& job = arrival.job;
  if (job.role != JobRole::kCancel) {
    if (arrival.depth < 1 || arrival.depth > 15) return OutcomeCode::kInvalidArgument;
    const Kinship kin = {.depth = arrival.depth,
                         .stays_buried = job.role == JobRole::kWaitingChild};
    const ItemOutcome item = Arrive(
        job,
        {.caps = Entry::Caps::kNone, .kin = kin, .awaits_descendants = arrival.awaits_descendants});
    if (item.code == OutcomeCode::kOk && !item.deduplicated)
      Inherit(arrival.inherited, Find(item.job));
    return item.code;
  }
  const QueueRecord* const queue = Queue(job.queue);
  if (queue == nullptr) return OutcomeCode::kOk;
  const auto key = dedups_.find({queue->id, std::string(job.spec.dedup_key)});
  if (Job* const child = key == dedups_.end() ? nullptr : Refreshed(key->second.job)) {
    if (job.spec.priority == 1 && level_ >= FeatureLevel(8)) child->flow.awaits_descendants = 1;
    Use(Cancel(child) ? "cancel ends a child" : "cancel waits for a running child");
  }
  return OutcomeCode::kOk;
}

// --- The way back.

std::string Oracle::TargetOfRelatives(const Job& job) const {
  if (job.kin.open_children != 0 || job.kin.has_strays != 0 || job.flow.has_on_abort != 0)
    return "!";
  return "#" + std::to_string(job.part_of.parent().value() % shards_);
}

void Oracle::TellRelatives(Job job, const std::string& source) {
  if (is_order_open_) {
    untold_[job.id] = {job, source};
    return given_up_.push_back(job.id);
  }
  const std::string target = TargetOfRelatives(job);
  job.travel = target == "!" ? Travel::kEnding : Travel::kResult;
  job.last_try = job.has_arrived = false;
  if (job.ending == Ending::kPurged) Use(target == "!" ? "parent is purged" : "child is purged");
  if (job.ending == Ending::kExpired && job.kin.depth != 0) Use("child expires");
  AddOutboxEntry(job, {target, source});
}

void Oracle::SendEnd(JobId id) {
  if (const auto untold = untold_.extract(id)) {
    return TellRelatives(untold.mapped().first, untold.mapped().second);
  }
  Job* const job = Find(id);
  Use(job->kin.depth == 0 ? "root with a cleanup fails" : "child fails");
  if (job->kin.depth == 0) job->keep_seconds = std::max<uint32_t>(job->keep_seconds, 604'800);
  Finish(id, job->buried_reason == BuriedReason::kExpired ? Ending::kExpired : Ending::kFailed,
         {.statuses = id == pushed_ ? history_.notes.at(id).statuses : ""});
}

bool Oracle::IsKeptByUntold(const TravelState::Lane& lane) const {
  return report_ != nullptr && report_->has_lane(lane.id) &&
         std::ranges::any_of(untold_, [&](const auto& entry) {
           const auto& [job, source] = entry.second;
           return lane.source == source && lane.target == TargetOfRelatives(job);
         });
}

void Oracle::ReceiveResult(const Arrival& arrival) {
  if (ReceiveLateResult(arrival)) return;
  Job* const parent = Find(arrival.parent);
  // A job without steps and open children has called nobody.
  if (parent == nullptr || (parent->kin.steps == 0 && parent->kin.open_children == 0)) {
    return Use("result is dropped");
  }
  const bool wakes = RowsUntilWake(*parent) > 0
                         ? CountArrivedRow(parent)
                         : IsSuspended(*parent) && parent->kin.open_children <= 1;
  AppendEnd(arrival, parent);
  Use(wakes ? "last result wakes its parent" : "result is only stored");
  if (wakes) MakeReadyOrDelayed(parent, LogDuration());
}

}  // namespace holdfast
