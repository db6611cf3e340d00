#include "tests/sim/why/wait_model.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <variant>

#include "queue/group_queries.h"
#include "queue/model/command.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/pending.h"
#include "queue/model/queue_options.h"
#include "queue/tables/outbox.h"

namespace holdfast::sim {
namespace {

using enum WaitKind;

// A renewed lease changes none of these.
auto StandingOf(const Job& job) {
  return std::tuple(job.queue, job.state, job.token, job.priority, job.reserves, MarksOf(job),
                    IsPending(job));
}

bool ComesBefore(const Job& a, const Job& b) {
  return std::pair(a.priority, PlaceOf(a)) < std::pair(b.priority, PlaceOf(b));
}

bool ChangesQueue(const CommandBody& body) {
  return std::holds_alternative<PauseQueueCommand>(body) ||
         std::holds_alternative<PutQueueOptionsCommand>(body) ||
         std::holds_alternative<PurgeQueueCommand>(body) ||
         std::holds_alternative<DeleteQueueCommand>(body);
}

void AddTimedWait(WaitKind kind, LogTime end, const WaitModel::Span& span,
                  WaitModel::Verdict* verdict) {
  if (span.end < end) verdict->Require({kind});
  if (span.begin < end) verdict->allowed.insert(kind);
}

GroupOverrides OverridesOfGroupOf(const Machine& machine, const Job& job) {
  return HasGroup(job) ? *GroupQueries(machine).FindHot(job.group)->state.overrides
                       : GroupOverrides();
}

}  // namespace

void WaitModel::Verdict::Require(const Kinds& one_of) {
  required.push_back(one_of);
  allowed.insert(one_of.begin(), one_of.end());
}

void WaitModel::Apply(const AppliedCommand& command, const Machine& machine) {
  machines_[command.shard] = &machine;
  NoteHolds(command);
  for (const AppliedCommand::JobChange& change : command.jobs) {
    const auto found = jobs_.find(change.id);
    const Job after = change.after.value_or(Job());
    const bool is_live =
        change.after.has_value() && (IsOutboxEntry(after) || machine.IsAlive(after));
    if (found == jobs_.end() || !is_live || StandingOf(found->second.row) != StandingOf(after)) {
      if (found != jobs_.end()) ++versions_[found->second.queue];
      ++versions_[change.queue];
    }
    if (is_live) {
      jobs_[change.id] = {after, change.queue, &machine};
    } else {
      jobs_.erase(change.id);
    }
  }
  const CommandBody& body = command.decoded.command.body;
  // A receipt may note a rejection in any lane.
  if (std::holds_alternative<AcknowledgeCommand>(body)) ++receipts_;
  if (!ChangesQueue(body)) return;
  ++shared_version_;
  std::erase_if(jobs_, [](const auto& entry) {
    const Entry& job = entry.second;
    return !IsOutboxEntry(job.row) && !job.machine->IsAlive(job.row);
  });
}

void WaitModel::NoteHolds(const AppliedCommand& command) {
  const CommandBody& body = command.decoded.command.body;
  if (command.outcome.replayed) return;
  const auto* const pause = std::get_if<PauseQueueCommand>(&body);
  if (pause != nullptr && pause->duration == LogDuration()) holds_.erase(std::string(pause->queue));
  const auto* const release = std::get_if<ReleaseCommand>(&body);
  if (release == nullptr || release->hold_group == LogDuration()) return;
  for (const ItemOutcome& item : command.outcome.items) {
    const auto found = jobs_.find(item.job);
    if (item.code != OutcomeCode::kOk || found == jobs_.end()) continue;
    LogTime& end = holds_[found->second.queue][found->second.row.group];
    end = std::max(end, command.now + release->hold_group);
  }
}

uint64_t WaitModel::VersionOf(const Entry& job) const {
  const auto version_of = [this](const std::string& queue) {
    const auto found = versions_.find(queue);
    return found == versions_.end() ? 0 : found->second;
  };
  const std::optional<LaneEnds> lane = ParseLaneName(job.queue);
  // An expire command clears these when they have ended.
  const QueueRecord* const queue = job.machine->FindQueue(job.queue);
  const uint64_t ends =
      queue == nullptr
          ? 0
          : queue->paused_until.micros() + queue->held_until.micros() + queue->bucket.wake.micros();
  return ends + shared_version_ + version_of(job.queue) +
         (lane.has_value() ? receipts_ + version_of(std::string(lane->target)) : 0);
}

std::vector<const Job*> WaitModel::JobsIn(const std::string& queue) const {
  std::vector<const Job*> rows;
  for (const auto& [id, job] : jobs_) {
    if (job.queue == queue) rows.push_back(&job.row);
  }
  return rows;
}

WaitModel::Verdict WaitModel::Explain(const Entry& job, const WorkerFacts& workers,
                                      const Span& span) const {
  const Job& row = job.row;
  if (IsOutboxEntry(row)) return ExplainOutboxEntry(job);
  if (row.state == JobState::kReady) return ExplainReady(job, workers, span);
  Verdict verdict;
  if (row.state == JobState::kBuried) {
    verdict.Require({row.awaits_outbox ? kDeadLetterWaits : kBuried});
  } else if (row.state == JobState::kDelayed) {
    const WaitKind delay = row.reserves > 0 ? kBackoff : kDelay;
    verdict.Require({IsPending(row) ? kPending : delay});
    ExplainStops(*job.machine->FindQueue(job.queue), span, &verdict);
    if (OverridesOfGroupOf(*job.machine, row).paused) verdict.Require({kGroupPaused});
  } else if (row.is_cancelled) {
    verdict.Require({kCancelling});
  } else {
    verdict.Require({workers.completes.empty() ? kRunning : kCompleteWaits});
  }
  return verdict;
}

void WaitModel::ExplainStops(const QueueRecord& queue, const Span& span, Verdict* verdict) const {
  AddTimedWait(kPaused, queue.paused_until, span, verdict);
  AddTimedWait(kHeld, queue.held_until, span, verdict);
}

WaitModel::Verdict WaitModel::ExplainReady(const Entry& job, const WorkerFacts& workers,
                                           const Span& span) const {
  const QueueRecord& queue = *job.machine->FindQueue(job.queue);
  const QueueOptions& options = queue.options;
  Verdict verdict;
  ExplainStops(queue, span, &verdict);
  if (!options.max_rate.none()) {
    const LogTime end = std::max(span.end, queue.bucket.time);
    if (queue.held_until <= span.begin && RateRoom(queue, end) == 0) verdict.Require({kRate});
    if (queue.bucket.wake > span.begin ||
        RateRoom(queue, std::max(span.begin, queue.bucket.time)) == 0)
      verdict.allowed.insert(kRate);
  }
  const auto running = std::ranges::count(JobsIn(job.queue), JobState::kReserved, &Job::state);
  if (options.max_reserved != 0 && static_cast<uint64_t>(running) >= options.max_reserved) {
    verdict.Require({kMaxReserved});
  }
  if (HasGroup(job.row)) ExplainGroup(job, queue, span, &verdict);
  if (!workers.completes.empty()) verdict.Require({kCompleteWaits});
  if (verdict.required.empty()) ExplainWorkers(job, workers, &verdict);
  return verdict;
}

// A group may have several waits. Any of them is a true answer.
void WaitModel::ExplainGroup(const Entry& job, const QueueRecord& queue, const Span& span,
                             Verdict* verdict) const {
  const GroupOverrides own = OverridesOfGroupOf(*job.machine, job.row);
  if (own.paused) return verdict->Require({kGroupPaused});
  QueueOptions options = queue.options;
  options.group_max_reserved = own.max_reserved.value_or(options.group_max_reserved);
  options.group_max_rate = own.max_rate.value_or(options.group_max_rate);
  std::vector<const Job*> mates = JobsIn(job.queue);
  std::erase_if(mates, [&job](const Job* other) { return other->group != job.row.group; });
  Kinds waits;
  uint64_t running = 0;
  for (const Job* const mate : mates) {
    if (mate->state == JobState::kReserved) ++running;
    if (mate->state == JobState::kBuried && options.group_failure == GroupFailure::kStop)
      waits.insert(kGroupBuried);
    if (mate->state == JobState::kDelayed && mate->reserves > 0 &&
        options.group_failure != GroupFailure::kNext)
      waits.insert(kGroupRetry);
  }
  if (options.group_max_reserved != 0 && running >= options.group_max_reserved)
    waits.insert(kGroupLimit);
  const auto holds = holds_.find(job.queue);
  if (holds != holds_.end() && holds->second.contains(job.row.group)) {
    const LogTime end = holds->second.at(job.row.group);
    if (span.begin < end) (span.end < end ? waits : verdict->allowed).insert(kGroupHeld);
  }
  if (options.group_runs && running > 0) {
    const Job* first = &job.row;
    for (const Job* const mate : mates) {
      if (mate->state == JobState::kReady && ComesBefore(*mate, *first)) first = mate;
    }
    const bool is_behind = std::ranges::all_of(mates, [first](const Job* mate) {
      return mate->state != JobState::kReserved || ComesBefore(*mate, *first);
    });
    (is_behind ? waits : verdict->allowed).insert(kGroupRun);
  }
  if (!options.group_max_rate.none()) verdict->allowed.insert(kGroupRate);
  if (waits.empty()) return;
  if (verdict->allowed.contains(kGroupHeld)) waits.insert(kGroupHeld);
  verdict->Require(waits);
}

// Nothing certainly stops the job, so the workers are the cause, unless an uncertain wait is.
void WaitModel::ExplainWorkers(const Entry& job, const WorkerFacts& workers,
                               Verdict* verdict) const {
  bool has_worker = workers.active > 0;
  bool has_groups = false;
  bool has_rival = false;
  bool is_behind = false;
  for (const Job* const other : JobsIn(job.queue)) {
    has_worker |= other->state == JobState::kReserved;
    has_groups |= HasGroup(*other);
    if (other->state != JobState::kReady || other->id == job.row.id) continue;
    has_rival = true;
    // Between groups, turns decide. Within one, the order holds.
    is_behind |= other->group == job.row.group && ComesBefore(*other, job.row);
  }
  const Kinds uncertain = verdict->allowed;
  const auto require = [&](WaitKind kind) {
    Kinds one_of = uncertain;
    one_of.insert(kind);
    verdict->Require(one_of);
  };
  require(has_worker ? kWorkersBusy : kNoWorker);
  if (is_behind && (HasGroup(job.row) || !has_groups)) require(kJobsAhead);
  if (is_behind || (has_groups && has_rival)) verdict->allowed.insert(kJobsAhead);
}

// A lane remembers its last rejection, which stays the cause until the next try.
WaitModel::Verdict WaitModel::ExplainOutboxEntry(const Entry& outbox_entry) const {
  const std::string target(ParseLaneName(outbox_entry.queue).value_or(LaneEnds()).target);
  const auto machine =
      machines_.find(ShardOfQueue(target, static_cast<uint32_t>(machines_.size())));
  const QueueRecord* const queue = machine->second->FindQueue(target);
  const QueueOptions options = queue == nullptr ? QueueOptions() : queue->options;
  const bool is_at_max_jobs = options.max_jobs != 0 && JobsIn(target).size() >= options.max_jobs;
  const bool was_rejected =
      outbox_entry.machine->FindQueue(outbox_entry.queue)->lane->refusal != OutcomeCode::kOk;
  Verdict verdict;
  if (is_at_max_jobs || was_rejected) {
    verdict.Require({kTargetFull});
  } else {
    verdict.Require(options.max_bytes == 0 ? Kinds{kInTransit} : Kinds{kInTransit, kTargetFull});
  }
  return verdict;
}

}  // namespace holdfast::sim
