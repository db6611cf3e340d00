// How jobs get into the outbox (outbox.h), and leave it again.
//
// From kLevelOfDraining on, no limit stops the outbox for good:
//   - a dead letter that finds no room waits buried (Job::awaits_outbox), and later ones behind it
//   - a Complete's follow-ups to its own queue that find no room enter it at once, despite its caps
//   - a job above its target's max_bytes arrives there buried, up to kOversizedBytesMax (caps.h)
//   - a job arrives even if its group is full (group_rules.h)

#ifndef HOLDFAST_QUEUE_COMMANDS_DEPARTURES_H_
#define HOLDFAST_QUEUE_COMMANDS_DEPARTURES_H_

#include <cstdint>
#include <string_view>

#include "queue/commands/commands.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/batch_table.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// Where a job goes, and on which terms.
struct Journey {
  std::string_view target = {};
  Travel travel = Travel::kMove;
  bool needs_target = false;
  bool renews = false;
  std::string_view statuses = {};  // of a pushed job
};

// A job leaves its queue as an outbox entry. REQUIRES: it is linked and not reserved.
void Depart(QueueState* queue, JobNode* node, const Journey& journey, MachineParts* machine);

// Turns the jobs that the current command has buried into dead letters, as far as there is room
// and it is their turn (letter_order.h). Children and jobs with a cleanup end instead. It comes
// last, so that no command has to plan for a job that leaves. `push`: the current command, if it
// has written statuses.
void SendLetters(MachineParts* machine, const SettlePushCommand* push = nullptr);

// The journey of the queue's dead letters.
Journey JourneyOfLetters(const QueueOptions& options);
// False if no queue would ever accept the job.
bool CanArrive(const AddressedJob& job);
// Enqueues a job in a queue of this shard. A job for a cancelled batch counts as deduplicated, and
// as cancelled there. So does one that a strict batch cannot adopt, but as failed.
// REQUIRES: CanArrive(job).
ItemOutcome Arrive(const AddressedJob& job, const EnqueueTerms& terms, MachineParts* machine);
EnqueueTerms TermsOfChild(const AddressedJob& job, uint32_t depth, bool awaits_descendants);
struct FollowUpTerms {
  std::string_view source = {};
  BatchNode* batch = nullptr;
  JobId predecessor = {};  // see AsOutboxEntry::predecessor
  uint32_t depth = 0;      // of a child
  bool runs_ttl = false;   // its ttl counts from now, and not from its arrival
  // The child always becomes an outbox entry, with FlowMarks::has_kept_steps, so that the leader
  // looks for its kept steps.
  bool may_inherit = false;
  bool awaits_descendants = false;  // the child gets this mark, and so does its outbox entry
};
// Enqueues a follow-up at once if it can, and otherwise makes it an outbox entry from the source.
// REQUIRES: CanArrive(job).
ItemOutcome AddFollowUp(const AddressedJob& job, const FollowUpTerms& terms, MachineParts* machine);
// An outbox entry is deleted, and will not arrive.
void DiscardOutboxEntry(QueueState* lane, JobNode* node, MachineParts* machine);
// An outbox entry has arrived.
void RemoveOutboxEntry(QueueState* lane, JobNode* node, MachineParts* machine);
// A job with Travel::kEnding enters the lane for another target. Returns that lane.
QueueState* RedirectEndedParent(QueueState* lane, JobNode* node, std::string_view target,
                                MachineParts* machine);
// The target that an outbox entry needs is missing: it heads for its source, or ends if that is
// gone.
void TurnOutboxEntryBack(QueueState* lane, JobNode* node, MachineParts* machine);
// The queue that the outbox entry has left; nullptr if that is gone, even if another has its name
// now.
QueueState* FindSourceOf(const Job& entry, const QueueState& lane, const Queues& queues);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_DEPARTURES_H_
