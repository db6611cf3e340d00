#include <algorithm>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/model/history.h"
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

Outcome Execute(const KickCommand& command, MachineParts* machine) {
  QueueState* queue = machine->tables.queues.Find(command.queue);
  if (queue == nullptr) return Refused(OutcomeCode::kQueueNotFound);
  PagedSet& set = queue->Set(KickedState(command, *queue));
  const uint64_t bound = std::min<uint64_t>({command.bound, kKickMax, set.total()});
  machine->tables.PrefetchFirst(set, bound);
  Outcome outcome;
  for (; outcome.number.jobs() < bound; outcome.number.AddJobs(1)) {
    const SetKey* first = set.First();
    CHECK(first != nullptr);
    JobNode* const node = machine->tables.jobs.Find(JobId(first->id));
    if (IsSuspended(node->job) && !MutantIs(Mutant::kBulkKickWakesParent)) break;
    KickOne(queue, node, machine);
  }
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
    if (node == nullptr) {
      item.code = OutcomeCode::kJobNotFound;
    } else if (node->job.state == JobState::kBuried || node->job.state == JobState::kDelayed) {
      KickOne(machine->tables.queues.FindOwner(node->job), node, machine);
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
