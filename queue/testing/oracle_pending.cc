// The oracle's pending jobs.

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "queue/testing/oracle.h"
#include "queue/testing/text.h"

namespace holdfast {

ItemOutcome Oracle::AddPending(const JobSpec& spec, const PendingTerms& terms, QueueRecord* queue) {
  if (!IsWellFormed(spec) || spec.buried || spec.past.has_value()) {
    return Refused(JobId(), OutcomeCode::kInvalidArgument);
  }
  JobSpec plain = spec;
  plain.dedup_key = {};
  if (!spec.dedup_key.empty() && spec.on_repeat == OnRepeat::kReplace &&
      spec.max_delay > LogDuration()) {
    plain.delay = std::min(spec.delay, spec.max_delay);
  }
  const ItemOutcome item = EnqueueOne(plain, queue, {.guards = guards_});
  if (item.code != OutcomeCode::kOk) return item;
  Job* const job = Find(item.job);
  SetPending(terms, now_, job);
  pending_specs_[job->id] = spec;
  pending_specs_[job->id].dedup_key = Intern(std::string(spec.dedup_key));
  if (!spec.dedup_key.empty()) {
    const std::string parked = "\xfd" + std::to_string(job->id.value());
    job->key_scope = DedupScope::kDone;
    dedups_[{queue->id, parked}] = {queue->id, parked, job->id, LogTime::Never()};
  }
  return {.state = JobState::kDelayed, .job = job->id, .due = now_ + terms.timeout};
}

ItemOutcome Oracle::ReleasePending(JobId id, Commit commit) {
  JobSpec spec = pending_specs_.at(id);
  Job* const job = Find(id);
  spec.content_digest = 0;
  spec.delay = std::max(LogDuration(), job->delay - (now_ - job->created));
  const QueueRecord& queue = *QueueOf(*job);
  if (const auto why = RepeatsCancelled(spec, queue, /*is_strict=*/false)) {
    FreeKey(job);
    Record(*job, FailureCause::kBuried, *why);
    BuryJob(job, BuriedReason::kByWorker);
    return Done(*job);
  }
  const Job* replaced = nullptr;
  std::optional<ItemOutcome> repeat = Repeat(spec, queue, {}, &replaced);
  const bool has_newer = replaced != nullptr && replaced->id > id;
  if (has_newer && commit == Commit::kUnknown) {
    Find(replaced->id)->keep_seconds =
        std::max<uint32_t>(spec.keep_seconds, replaced->keep_seconds);
    repeat = Done(*replaced);
  }
  if (repeat.has_value()) {
    Use("released job is a duplicate");
    Finish(id, Ending::kReplaced, {.successor = repeat->job});
    return *repeat;
  }
  const bool takes_key = !spec.dedup_key.empty() && commit == Commit::kCertain && !has_newer;
  const bool replaces = takes_key && replaced != nullptr;
  if (replaces) {
    Use("released job replaces another");
    job->keep_seconds = std::max<uint32_t>(spec.keep_seconds, replaced->keep_seconds);
    if (spec.max_delay > LogDuration() && replaced->created < job->created) {
      job->delay = std::min(spec.max_delay, job->delay + (job->created - replaced->created));
      job->created = replaced->created;
    }
    Finish(replaced->id, Ending::kReplaced, {.successor = id});
  }
  FreeKey(job);
  MakeReadyOrDelayed(job, job->delay - (now_ - job->created));
  if (job->state == JobState::kReady && HasGroup(*job)) {
    Use("released job goes behind its group");
    job->due = LogTime::FromMicros(next_sequence_++ * shards_ + shard_.value());
  }
  if (takes_key) TakeKey(spec, queue, job);
  ItemOutcome item = Done(*job);
  item.replaced = replaces;
  return item;
}

Outcome Oracle::Do(const SettlePendingCommand& command) {
  Outcome outcome;
  for (const auto& [id, token] : command.leases) {
    ItemOutcome& item = outcome.items.emplace_back(Refused(id, OutcomeCode::kOk));
    Job* const job = Find(Scoped(id));
    if (job == nullptr || !IsPending(*job) || PendingTokenOf(*job) != token) {
      item.code = OutcomeCode::kJobNotFound;
    } else if (command.action == PendingAction::kRelease) {
      item = ReleasePending(id, Commit::kCertain);
    } else if (command.action == PendingAction::kCancel) {
      Finish(id, Ending::kCancelled);
    } else {
      SetPending(PendingTermsOf(*job), now_, job);
      item.state = JobState::kDelayed;
      item.due = PendingUntil(*job);
    }
  }
  return Summed(std::move(outcome));
}

void Oracle::ReleaseTimedOut() {
  std::set<std::pair<LogTime, JobId>> due;
  for (const auto& [id, job] : jobs_) {
    if (IsPending(job) && PendingUntil(job) <= now_) due.emplace(PendingUntil(job), id);
  }
  for (const auto& [until, id] : due) {
    Use("pending job times out");
    ReleasePending(id, Commit::kUnknown);
  }
}

}  // namespace holdfast
