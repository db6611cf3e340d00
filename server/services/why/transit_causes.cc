#include "server/services/why/transit_causes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/caps.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/outbox.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

// A transfer takes a few milliseconds.
constexpr LogDuration kLaneIsSlowAfter = LogDuration::Seconds(5);

LogTime TimeBefore(LogTime now, LogDuration span) {
  return LogTime::FromMicros(now.micros() - std::min<uint64_t>(now.micros(), span.micros()));
}

std::string QueueOrAnother(const std::string& queue, const MayInspectFn& may_inspect) {
  return may_inspect(queue) ? queue : "another queue";
}

// The lane's own refusal may be stale, or missing because another lane was tried first.
bool IsTargetFull(const LaneFacts& lane) {
  const OutcomeCode refusal = lane.view.state.refusal;
  if (refusal == OutcomeCode::kQueueFullJobs || refusal == OutcomeCode::kQueueFullBytes)
    return true;
  if (!lane.target.has_value()) return false;
  const QueueRecord& target = *lane.target;
  const uint64_t bytes = lane.first.value_or(Job()).payload_size_bytes;
  return !HasRoomForJob(target) || !(IsOversized(target, bytes) ? HasRoomForOversized(target, bytes)
                                                                : HasRoomForBytes(target, bytes));
}

// Nothing in such a queue ends by itself.
bool IsStandingStill(const QueueRecord& queue) {
  return queue.paused_until == LogTime::Never() ||
         LiveJobsOf(queue) == queue.counts[static_cast<int>(JobState::kBuried)];
}

void DescribeFullTarget(const LaneFacts& lane, const QueueRecord& target, WaitCause* cause) {
  const QueueOptions& options = target.options;
  const uint64_t first_bytes = lane.first.value_or(Job()).payload_size_bytes;
  std::string flags;
  if (options.max_jobs != 0 && LiveJobsOf(target) + lane.view.entries > options.max_jobs) {
    flags = absl::StrCat("--max-jobs ", LiveJobsOf(target) + lane.view.entries);
  }
  // A job gains a little on its way: a dead letter, for example, its origin.
  constexpr uint64_t kGrowthBytesMax = 512;
  const uint64_t bytes = target.bytes + lane.view.bytes + kGrowthBytesMax * lane.view.entries;
  if (options.max_bytes != 0 && bytes > options.max_bytes) {
    absl::StrAppend(&flags, flags.empty() ? "" : " ", "--max-bytes ", bytes);
  }
  if (!flags.empty()) {
    cause->remedy = {SetOptionCommand(target.name, flags),
                     "The higher limit stays, and also lets producers add more jobs."};
  }
  if (!HasRoomForJob(target)) {
    cause->message = absl::StrCat(target.name, " is full at its max_jobs of ", options.max_jobs);
  } else if (IsOversized(target, first_bytes) && !HasRoomForOversized(target, first_bytes)) {
    cause->kind = WaitKind::kTooLarge;
    cause->needs_action = true;
    cause->job = lane.first->id;
    cause->message = absl::StrCat(
        "job ", lane.first->id.value(), " has ", first_bytes, " bytes, more than the max_bytes of ",
        target.name, " (", options.max_bytes, "), and no more such jobs can be buried there");
  } else if (options.max_bytes != 0) {
    cause->message = absl::StrCat(target.name, " is full at its max_bytes of ", options.max_bytes);
  }
}

// The cause of the lane to one of the targets that has waited longest, which comes first. nullopt
// if the facts have none.
std::optional<WaitCause> FindCauseAt(std::span<const std::string> targets, const WaitFacts& facts,
                                     const MayInspectFn& may_inspect) {
  for (const LaneFacts& lane : facts.lanes) {
    if (std::ranges::count(targets, lane.view.target) > 0) {
      return CauseOfLane(lane, facts.now, may_inspect);
    }
  }
  return std::nullopt;
}

// The outbox has no room because of `lane`.
void AddCauseOfOutbox(const std::optional<WaitCause>& lane, WaitCause* cause) {
  if (!lane.has_value()) return;
  absl::StrAppend(&cause->message, ": ", lane->message);
  cause->remedy = lane->remedy;
  cause->needs_action = lane->needs_action;
  cause->other_queue = lane->other_queue;
}

}  // namespace

WaitCause CauseOfLane(const LaneFacts& lane, LogTime now, const MayInspectFn& may_inspect) {
  const LaneView& view = lane.view;
  const LaneKind kind = EndsOf(view).kind();
  if (view.target == kStoppingTarget) {
    return {.kind = WaitKind::kDescendants,
            .message =
                "its end takes effect only when the handlers of its cancelled descendants have "
                "stopped, or after a day"};
  }
  if (kind == LaneKind::kEnding) {
    return {.kind = WaitKind::kInTransit, .message = "its children are still being cancelled"};
  }
  const std::string queue(EndsOf(view).target_queue());
  const bool sees_target = !queue.empty() && may_inspect(queue);
  const std::string target = sees_target ? queue : queue.empty() ? "the parent" : "the target";
  WaitCause cause = {.kind = WaitKind::kInTransit,
                     .message = "the next delivery is under way",
                     .since = TimeBefore(now, view.waited),
                     .needs_action = view.waited > kLaneIsStuckAfter,
                     .other_queue = sees_target ? queue : ""};
  if (IsTargetFull(lane)) {
    cause.kind = WaitKind::kTargetFull;
    cause.message = target + " is full";
    if (!sees_target || !lane.target.has_value()) return cause;
    cause.needs_action |= IsStandingStill(*lane.target);
    DescribeFullTarget(lane, *lane.target, &cause);
    if (cause.kind == WaitKind::kTargetFull && lane.target->paused_until > now) {
      cause.message += " and paused";
    }
  } else if (view.state.refusal != OutcomeCode::kOk) {
    cause.kind = WaitKind::kTargetRefuses;
    cause.needs_action = true;
    cause.message = view.state.refusal == OutcomeCode::kTooManyQueues
                        ? "the cluster has too many queues to create " + target
                        : target + " rejects the first of them";
    if (kind == LaneKind::kJobs && sees_target && !EndsOf(view).source_queue().empty() &&
        may_inspect(view.source) && lane.first.has_value()) {
      cause.remedy.command = absl::StrCat("holdfast transit delete ", ShellWord(view.source), " ",
                                          ShellWord(view.target), " ", lane.first->id.value());
      cause.remedy.cost = "That job is deleted permanently, and never runs.";
    }
  } else if (view.waited > kLaneIsSlowAfter) {
    cause.message =
        "the shard of " + target +
        " accepts no jobs, so it has no leader or no disk space (see holdfast problems)";
  }
  return cause;
}

WaitCause CauseOfTransit(const LaneFacts& lane, const WaitFacts& facts,
                         const MayInspectFn& may_inspect) {
  WaitCause cause = CauseOfLane(lane, facts.now, may_inspect);
  const LaneView& view = lane.view;
  if (const LaneKind kind = EndsOf(view).kind(); kind != LaneKind::kJobs) {
    cause.other_queue.clear();
    cause.message = absl::StrCat(
        CountOf(view.entries, kind == LaneKind::kResults ? "result" : "job"),
        view.entries == 1 ? " is" : " are", " in transit ",
        kind == LaneKind::kResults ? "to" : "from", " parent jobs, and ", cause.message);
    return cause;
  }
  const bool leaves = view.source == facts.queue_name;
  const std::string other = leaves ? view.target : std::string(EndsOf(view).source_queue());
  cause.other_queue = may_inspect(other) ? other : "";
  cause.message =
      absl::StrCat(CountOf(view.entries, "job"), view.entries == 1 ? " is" : " are", " in transit ",
                   leaves ? "to " : "from ",
                   other.empty() ? "purged workflows" : QueueOrAnother(other, may_inspect),
                   ", and ", cause.message);
  return cause;
}

const char* ActionOfCompletes(const CompleteWait& wait) {
  return wait.of_workflow ? "suspend or add steps to" : "complete";
}

std::string LimitOfCompletes(const CompleteWait& wait) {
  if (wait.limit == CompleteLimit::kOutbox) {
    return absl::StrCat("the outbox has no room for the ",
                        wait.of_workflow ? "children" : "follow-ups");
  }
  if (wait.limit == CompleteLimit::kDisk) {
    return "a disk is nearly full (add space, or delete jobs or records)";
  }
  return "the worker's token is limited to " + wait.quota +
         (wait.of_workflow ? ", or twice that for workflows" : "") +
         " (delete jobs, or use a token with a higher limit)";
}

WaitCause CauseOfCompletes(const CompleteWait& wait, const WaitFacts& facts,
                           const MayInspectFn& may_inspect) {
  const std::string jobs = wait.job == facts.subject.job ? "it" : CountOf(wait.jobs, "job");
  WaitCause cause = {.kind = WaitKind::kCompleteWaits,
                     .message = absl::StrCat("a worker cannot ", ActionOfCompletes(wait), " ", jobs,
                                             " because ", LimitOfCompletes(wait)),
                     .since = TimeBefore(facts.now, wait.waited),
                     .needs_action = wait.limit != CompleteLimit::kOutbox,
                     .job = wait.job};
  if (wait.limit == CompleteLimit::kOutbox) {
    AddCauseOfOutbox(FindCauseAt(wait.targets, facts, may_inspect), &cause);
  }
  return cause;
}

WaitCause CauseOfLetters(const WaitFacts& facts, const MayInspectFn& may_inspect) {
  const QueueRecord& queue = *facts.queue;
  const std::string letters = facts.job.has_value()
                                  ? "it becomes a dead letter"
                                  : CountOf(queue.flow->waiting_letters, "buried job") +
                                        " will go to the dead letter queue";
  const bool takes_turns = queue.options.group_runs && queue.push == nullptr &&
                           (!facts.job.has_value() || HasGroup(facts.job->job));
  WaitCause cause = {
      .kind = WaitKind::kDeadLetterWaits,
      .message = absl::StrCat(
          letters, " when ", takes_turns ? "the earlier jobs of the same group have left and " : "",
          "the outbox has room"),
      .since = facts.job.has_value() ? facts.job->job.due : LogTime()};
  AddCauseOfOutbox(FindCauseAt({&queue.options.dead_letter_queue, 1}, facts, may_inspect), &cause);
  return cause;
}

}  // namespace holdfast
