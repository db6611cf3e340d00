// What the shell can read about a machine's outbox and batches.
//
// Thread-safety: as the machine. References are valid until its next command.

#ifndef HOLDFAST_QUEUE_TRAVEL_QUERIES_H_
#define HOLDFAST_QUEUE_TRAVEL_QUERIES_H_

#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "queue/machine.h"
#include "queue/model/job.h"
#include "queue/tables/batch_table.h"
#include "queue/tables/outbox.h"

namespace holdfast {

class TravelQueries {
 public:
  explicit TravelQueries(const Machine& machine) : parts_(machine.parts_.get()) {}

  // Machine::FindQueue finds a lane by its name, so its outbox entries can be listed as buried
  // jobs.
  const Outbox& outbox() const;
  const BatchTable& batches() const;
  // The queues that have QueueFlow::waiting_letters.
  const absl::btree_set<QueueId>& letter_queues() const;
  // True if memory shows that the waiting letter cannot have its turn yet (letter_order.h).
  bool IsHeldBack(const Job& letter) const;
  // Empty unless the job is in a batch that can still be read.
  std::string_view BatchNameOf(const Job& job) const;
  // Right after a DeliverCommand that was not replayed: the job that each arrival became, or 0.
  // Empty if the command enqueued nothing because it was a repeat or was refused.
  const std::vector<JobId>& last_arrivals() const;

 private:
  const MachineParts* parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TRAVEL_QUERIES_H_
