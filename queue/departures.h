// How jobs get into the outbox (outbox.h), and leave it again.

#ifndef HOLDFAST_QUEUE_DEPARTURES_H_
#define HOLDFAST_QUEUE_DEPARTURES_H_

#include <string_view>

#include "queue/batch_table.h"
#include "queue/command.h"
#include "queue/job.h"
#include "queue/job_table.h"
#include "queue/machine_parts.h"
#include "queue/outcome.h"
#include "queue/queue_state.h"

namespace holdfast {

// Where a job goes, and on which terms.
struct Journey {
  std::string_view target = {};
  Travel travel = Travel::kMove;
  bool needs_target = false;
  bool renews = false;
};

// A job leaves its queue as a parcel. REQUIRES: it is linked and not reserved.
void Depart(QueueState* queue, JobNode* node, const Journey& journey, MachineParts* machine);

// Turns the jobs that the current command has buried into dead letters, as far as there is room.
// It comes last, so that no command has to plan for a job that leaves.
void SendLetters(MachineParts* machine);

// False if no queue would ever accept the job.
bool CanArrive(const AddressedJob& job);

// Enqueues a job in a queue of this shard. A job for a cancelled batch counts as deduplicated.
// `batch` and `arrival` may be nullptr. REQUIRES: CanArrive(job).
ItemOutcome Arrive(const AddressedJob& job, BatchNode* batch, const Arrival* arrival,
                   MachineParts* machine);

// Enqueues a follow-up at once if it can, and otherwise makes it a parcel from the queue `source`.
// `batch` may be nullptr. REQUIRES: CanArrive(job).
ItemOutcome AddFollowUp(const AddressedJob& job, std::string_view source, BatchNode* batch,
                        MachineParts* machine);

// A parcel has arrived.
void RemoveParcel(QueueState* lane, JobNode* node, MachineParts* machine);
// The target that a parcel needs is missing: it heads for its source, or ends if that is gone.
void TurnParcelBack(QueueState* lane, JobNode* node, MachineParts* machine);
// The queue that the parcel has left; nullptr if that is gone, even if another has its name now.
QueueState* FindSourceOf(const Job& parcel, const QueueState& lane, const Queues& queues);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_DEPARTURES_H_
