#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/buried_keys.h"
#include "queue/commands/commands.h"
#include "queue/commands/ended_parents.h"
#include "queue/commands/waits.h"
#include "queue/model/history.h"
#include "queue/model/pending.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

// A job that was buried starts afresh. If its ttl had ended, it has none from here on, or it would
// be buried again at once.
void KickOne(QueueState* queue, JobNode* node, MachineParts* machine) {
  machine->lifecycle.Unlink(queue, node);
  Job& job = node->job;
  ++job.kicks;
  if (IsSuspended(job) && job.kin.open_children != 0 && machine->globals.level() >= kLevelOfWaits) {
    job.flow.resends_children = 1;
  }
  if (job.state == JobState::kBuried) {
    RetieUnburied(&job, &machine->tables, machine->globals.now());
    job.attempts = 0;
    job.failures = 0;
    job.losses = 0;
    if (ExpiryOf(job, queue->record) <= machine->now()) {
      job.expires = LogTime::Never();
      job.has_own_ttl = machine->globals.level() >= kLevelOfRetiming;
    }
  }
  machine->lifecycle.MakeReady(queue, node);
}

bool AwaitsCommit(const Job& job) { return IsPending(job) && !MutantIs(Mutant::kKickTakesPending); }

bool IsKickableBy(const KickJobsCommand& command, const Job& job) {
  if (job.state != JobState::kBuried && job.state != JobState::kDelayed) return false;
  if (AwaitsCommit(job)) return false;
  return command.steps.empty() ||
         (job.token == command.token && job.kin.steps + command.steps.size() <= kStepRowsMax);
}

const JobNode* RivalOfKicked(const KickJobsCommand& command, const Job& job,
                             const MachineParts& machine) {
  if (!command.skips_doubles || job.state != JobState::kBuried) return nullptr;
  Needs missing;
  const JobNode* const rival =
      FindRival(*machine.tables.queues.FindOwner(job), job, machine.now(), machine, &missing);
  CHECK(missing.empty());
  return rival;
}

struct KickPlan {
  std::vector<JobNode*> jobs;
  uint32_t sleepers = 0;    // or doubles
  bool is_complete = true;  // false: it has reached members that are not in memory
};

// Adds the rows that it lacks for the jobs' keys to `needs`.
KickPlan PlanKick(const KickCommand& command, const QueueState& queue, const PagedSet& set,
                  LogTime now, const MachineParts& machine, Needs* needs) {
  bool takes_sleepers = command.takes_sleepers || machine.globals.level() < kLevelOfWaits;
  if (MutantIs(Mutant::kKickTakesSleepers)) takes_sleepers = true;
  const uint32_t bound = std::min(command.bound, kKickMax);
  const bool skips_doubles =
      command.skips_doubles && KickedState(command, queue) == JobState::kBuried;
  const uint32_t skipped_max = skips_doubles ? kSkippedDoublesMax : kSkippedSleepersMax;
  std::set<std::string> kicked_keys;
  const auto is_double = [&](const Job& job) {
    std::string key = KeyOfBuried(queue, job);
    return !key.empty() && (FindRival(queue, job, now, machine, needs) != nullptr ||
                            !kicked_keys.insert(std::move(key)).second);
  };
  KickPlan plan;
  for (auto next = set.tree().begin(); plan.jobs.size() < bound && plan.sleepers < skipped_max;
       ++next) {
    plan.is_complete = set.Has(plan.jobs.size() + plan.sleepers + 1);
    if (!plan.is_complete || next == set.tree().end()) break;
    JobNode* const node = machine.tables.jobs.Find(JobId(next->id));
    const Job& job = node->job;
    if (HasWakeTime(job) || (IsSleeping(job) && !takes_sleepers) ||
        (skips_doubles && is_double(job))) {
      ++plan.sleepers;
    } else if (IsSetAside(job) || AwaitsCommit(job) ||
               (IsSuspended(job) && !MutantIs(Mutant::kBulkKickWakesParent))) {
      break;  // only such jobs follow
    } else {
      plan.jobs.push_back(node);
    }
  }
  return plan;
}

// The mutant.
void ReviveRecord(JobId id, MachineParts* machine) {
  Queues& queues = machine->tables.queues;
  JobNode* const node = machine->tables.jobs.Find(id);
  QueueState* const history = node == nullptr ? nullptr : queues.FindOwner(node->job);
  if (history == nullptr || !IsFinished(node->job)) return;
  QueueState* const queue = queues.Find(OwnerNameOf(history->record));
  machine->lifecycle.Transfer(history, node, queue);
  queues.CountFinished(-1);
  node->job.ending = Ending::kNone;
  machine->lifecycle.Link(queue, node);
}

}  // namespace

JobState KickedState(const KickCommand& command, const QueueState& queue) {
  const bool buried =
      command.from == KickFrom::kBuried ||
      (command.from == KickFrom::kBuriedElseDelayed && queue.jobs_in(JobState::kBuried) > 0);
  return buried ? JobState::kBuried : JobState::kDelayed;
}

std::vector<JobNode*> NeedKicked(const KickCommand& command, const QueueState& queue, LogTime now,
                                 const MachineParts& machine, Needs* needs) {
  const auto kind = static_cast<SetKind>(KickedState(command, queue));
  const PagedSet* const set = queue.FindSet(kind);
  if (set == nullptr) return {};
  KickPlan plan = PlanKick(command, queue, *set, now, machine, needs);
  if (plan.is_complete) return std::move(plan.jobs);
  // More sleepers may follow. Doubling their number keeps the reads few.
  const uint32_t sleepers = std::min(2 * plan.sleepers, kSkippedSleepersMax);
  machine.windows.NeedFirst(queue.ref(kind), *set, std::min(command.bound, kKickMax) + sleepers,
                            needs);
  return {};
}

Outcome Execute(const KickCommand& command, MachineParts* machine) {
  QueueState* queue = machine->tables.queues.Find(command.queue);
  if (queue == nullptr) return Refused(OutcomeCode::kQueueNotFound);
  const PagedSet& set = queue->Set(KickedState(command, *queue));
  machine->tables.PrefetchFirst(set, std::min<uint64_t>({command.bound, kKickMax, set.total()}));
  Needs missing;
  const KickPlan plan = PlanKick(command, *queue, set, machine->now(), *machine, &missing);
  CHECK(plan.is_complete && missing.empty());
  std::vector<JobId> keyed;
  for (JobNode* const node : plan.jobs) {
    if (IsBuriedWithKey(node->job)) keyed.push_back(node->job.id);
    KickOne(queue, node, machine);
  }
  for (const JobId id : keyed) RegainKey(id, machine);
  Outcome outcome;
  outcome.number.AddJobs(plan.jobs.size());
  outcome.number.AddSleepers(plan.sleepers);
  return outcome;
}

Outcome Execute(const KickJobsCommand& command, MachineParts* machine) {
  if (command.jobs.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  outcome.items.reserve(command.jobs.size());
  for (const JobId id : command.jobs) {
    ItemOutcome item;
    item.job = id;
    if (MutantIs(Mutant::kRecordHandedOut)) ReviveRecord(id, machine);
    JobNode* node = machine->lifecycle.BringUpToDate(machine->FindNamedJob(id));
    if (node == nullptr && command.steps.empty() && KickEndedParent(id, machine)) {
      outcome.number.AddJobs(1);
    } else if (node == nullptr) {
      item.code = OutcomeCode::kJobNotFound;
    } else if (const JobNode* const rival = RivalOfKicked(command, node->job, *machine)) {
      item.code = OutcomeCode::kWarningRejected;
      item.job = rival->job.id;
      item.state = rival->job.state;
    } else if (IsKickableBy(command, node->job)) {
      QueueState* const queue = machine->tables.queues.FindOwner(node->job);
      KickOne(queue, node, machine);
      RegainKey(id, machine);
      for (const std::string_view step : command.steps) {
        machine->lifecycle.ChangeInPlace(queue, node,
                                         [&] { AppendStep(step, queue, &node->job, machine); });
      }
      outcome.number.AddJobs(1);
    } else {
      item.code = OutcomeCode::kNotKickable;
      item.state = node->job.state;
    }
    outcome.items.push_back(item);
  }
  Summarise(&outcome);
  return outcome;
}

}  // namespace holdfast
