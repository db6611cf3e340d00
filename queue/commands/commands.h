// Carrying out commands on the machine's parts.
//
// There is one Execute() for each kind of command, in the file that its comment names. Each is
// total: it answers every command, valid or not, with an outcome. REQUIRES of all: the rows that
// NeedsOf names are loaded.

#ifndef HOLDFAST_QUEUE_COMMANDS_COMMANDS_H_
#define HOLDFAST_QUEUE_COMMANDS_COMMANDS_H_

#include <string_view>

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// enqueue.cc
Outcome Execute(const EnqueueCommand& command, MachineParts* machine);
// pending_jobs.cc
Outcome Execute(const SettlePendingCommand& command, MachineParts* machine);
// reserve.cc
Outcome Execute(const ReserveCommand& command, MachineParts* machine);
Outcome Execute(const ReserveJobCommand& command, MachineParts* machine);
// settle.cc
Outcome Execute(const DeleteCommand& command, MachineParts* machine);
Outcome Execute(const DeleteJobCommand& command, MachineParts* machine);
Outcome Execute(const ReleaseCommand& command, MachineParts* machine);
Outcome Execute(const TouchCommand& command, MachineParts* machine);
Outcome Execute(const BuryCommand& command, MachineParts* machine);
Outcome Execute(const ReturnUndeliveredCommand& command, MachineParts* machine);
Outcome Execute(const AbandonCommand& command, MachineParts* machine);
// holder_commands.cc
Outcome Execute(const AdoptCommand& command, MachineParts* machine);
Outcome Execute(const NotifyHolderCommand& command, MachineParts* machine);
Outcome Execute(const ReportCommand& command, MachineParts* machine);
// kick.cc
Outcome Execute(const KickCommand& command, MachineParts* machine);
Outcome Execute(const KickJobsCommand& command, MachineParts* machine);
// control.cc
Outcome Execute(const PauseQueueCommand& command, MachineParts* machine);
Outcome Execute(const UpdateGroupCommand& command, MachineParts* machine);
Outcome Execute(const PurgeQueueCommand& command, MachineParts* machine);
Outcome Execute(const PutQueueOptionsCommand& command, MachineParts* machine);
Outcome Execute(const DeleteQueueCommand& command, MachineParts* machine);
Outcome Execute(const CloseHolderCommand& command, MachineParts* machine);
Outcome Execute(const NodeLostCommand& command, MachineParts* machine);
Outcome Execute(const OpenSessionCommand& command, MachineParts* machine);
Outcome Execute(const CloseSessionCommand& command, MachineParts* machine);
Outcome Execute(const PutSettingsCommand& command, MachineParts* machine);
Outcome Execute(const PutClusterRecordCommand& command, MachineParts* machine);
Outcome Execute(const RaiseLevelCommand& command, MachineParts* machine);
Outcome Execute(const MarkStateCommand& command, MachineParts* machine);
Outcome Execute(const PutDefaultRetryCommand& command, MachineParts* machine);
Outcome Execute(const PutCatalogCommand& command, MachineParts* machine);
// schedule_commands.cc
Outcome Execute(const PutScheduleCommand& command, MachineParts* machine);
Outcome Execute(const DeleteScheduleCommand& command, MachineParts* machine);
Outcome Execute(const TickCommand& command, MachineParts* machine);
// outbox_commands.cc
Outcome Execute(const MoveCommand& command, MachineParts* machine);
Outcome Execute(const DeliverCommand& command, MachineParts* machine);
Outcome Execute(const AcknowledgeCommand& command, MachineParts* machine);
Outcome Execute(const DiscardCommand& command, MachineParts* machine);
Outcome Execute(const PutOutboxCommand& command, MachineParts* machine);
// follow_ups.cc
Outcome Execute(const CompleteCommand& command, MachineParts* machine);
Outcome Execute(const FinishBatchCommand& command, MachineParts* machine);
Outcome Execute(const CancelBatchCommand& command, MachineParts* machine);
// messages.cc
Outcome Execute(const SendCommand& command, MachineParts* machine);
// ended_parents.cc
Outcome Execute(const CancelChildrenCommand& command, MachineParts* machine);
// push.cc
Outcome Execute(const ConfigureQueueCommand& command, MachineParts* machine);
Outcome Execute(const SettlePushCommand& command, MachineParts* machine);
// collect.cc
Outcome Execute(const ExpireCommand& command, MachineParts* machine);

// --- Shared by the commands.
// The outcome of a command that was refused as a whole.
Outcome Refused(OutcomeCode code);
// Sets the outcome's code to that of its items if they agree, else to kPartial.
void Summarise(Outcome* outcome);
// The queue of that name, created if need be. nullptr, and the reason in `code`, if it cannot be.
QueueState* FindOrCreateQueue(std::string_view name, MachineParts* machine, OutcomeCode* code);
// True if a command with this revision must be refused.
inline bool HasQueueChanged(std::string_view name, QueueRevision revision, const Queues& queues) {
  if (revision == QueueRevision()) return false;
  const QueueState* const queue = queues.Find(name);
  return queue == nullptr || RevisionOf(queue->record) != revision;
}
// False if a field is out of its bounds.
bool IsValidSpec(const JobSpec& spec);
// Which of its queue's caps apply to a new job.
enum class Caps : uint8_t {
  kAll,
  kQueueOnly,  // not that of its group
  kJobsOnly,   // only the queue's max_jobs; it becomes Job::is_oversized
  kNone,
};
// The jobs that a group has, and its limit on them.
struct GroupRoom {
  uint64_t jobs = 0;
  uint64_t limit = 0;  // 0: none

  bool is_full() const { return limit != 0 && jobs >= limit; }
};
// For a new job that replaces `leaving`, which may be nullptr. No limit applies if both have the
// same group. REQUIRES: the group is in memory if it exists.
GroupRoom RoomOfGroup(const QueueState& queue, std::string_view group, const Job* leaving);
struct EnqueueTerms {
  BatchNode* batch = nullptr;        // that it joins
  const Arrival* arrival = nullptr;  // whose past it brings
  Caps caps = Caps::kAll;
  Kinship kin = {};  // of a child, whose parent is that in its key
  bool awaits_descendants = false;
  Rejections guards = {};
  bool is_tick = false;
};
// One new job.
ItemOutcome EnqueueOne(QueueState* queue, const JobSpec& spec, MachineParts* machine,
                       const EnqueueTerms& terms = {});
// A job that no guard can stop, because its sender has moved on. It may begin buried (admission.h).
ItemOutcome EnqueueUnguarded(QueueState* queue, const JobSpec& spec, MachineParts* machine,
                             const EnqueueTerms& terms = {});
// The job begins buried, with a failure record that says why. It has no dedup key, so it cannot
// replace or stop one that could run.
ItemOutcome EnqueueBuried(QueueState* queue, JobSpec spec, const FailureText& why,
                          MachineParts* machine, const EnqueueTerms& terms);

// What EnqueueOne would do about the job's dedup key. A lease that has ended counts as running
// until it is collected. In key_owners.cc.
struct KeyForecast {
  JobId owner = {};             // 0: the job is added, and replaces none
  const Job* job = nullptr;     // the owner, if it is in its queue and NeedsOf has asked for it
  bool replaces = false;        // otherwise, a job with an owner is a duplicate
  const Job* yields = nullptr;  // see KeyOwner::yields
};
KeyForecast ForecastKey(const QueueState& queue, const JobSpec& spec, const MachineParts& machine);
// kOk, with the job and its queue, if the lease is valid.
OutcomeCode FindLease(const LeaseRef& lease, const MachineParts& machine, QueueState** queue,
                      JobNode** node);
// For a lease of `node` that FindLease has found invalid: kOk if it is late (LeaseRule). This
// brings the job up to date, so `node` may be gone after any other code.
OutcomeCode CheckLateLease(LeaseToken token, JobNode* node, MachineParts* machine);
// The same for DeleteCommand::accepts_lapsed.
OutcomeCode CheckLapsedLease(LeaseToken token, JobNode* node, MachineParts* machine);
// The worker reports after the end of its lease that the job is not done, so a delete with this
// token must no longer finish it. Returns kLeaseInvalid, or kJobNotFound if `node` is gone.
OutcomeCode DisownLapsedLease(LeaseToken token, JobNode* node, MachineParts* machine);
// A lapsed lease is about to finish the job. If that is buried, its batch takes the failure back,
// as after a kick.
void RetieLapsedJob(QueueState* queue, JobNode* node, MachineParts* machine);
// Reserves the job of a late lease again, as TouchCommand::rule says, or returns why not.
OutcomeCode ResumeLease(QueueState* queue, JobNode* node, LogDuration lease, MachineParts* machine);
// The same for a lease that CheckLapsedLease has accepted, as AdoptCommand says.
OutcomeCode ResumeLapsedLease(const AdoptCommand& command, QueueState* queue, JobNode* node,
                              MachineParts* machine);
// When the command lets the job's lease end. That time may have passed.
LogTime EndOfRun(const AdoptCommand& command, const Job& job, LogTime now);
// kOk, kInvalidArgument or kOutboxFull. The answer does not depend on which shard a target is in.
// Follow-ups for the queue `exempt` need no room.
OutcomeCode CheckFollowUps(const std::vector<AddressedJob>& jobs, const MachineParts& machine,
                           std::string_view exempt = {});
// True if the purge cancels the queue's reserved jobs one by one.
bool CancelsReservedJobs(const PurgeQueueCommand& command, const QueueState& queue);

// The state that a kick takes jobs from.
JobState KickedState(const KickCommand& command, const QueueState& queue);
// Asks for the jobs that the kick takes or skips. Returns those that it takes, if `needs` stays
// empty.
std::vector<JobNode*> NeedKicked(const KickCommand& command, const QueueState& queue, LogTime now,
                                 const MachineParts& machine, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_COMMANDS_H_
