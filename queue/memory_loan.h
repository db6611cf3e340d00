// Lets one queue of a shard keep all its jobs and groups in memory, beyond its windows.
//
// Cold jobs are read in order, which is cheap, but each cold group is looked up by its name. So
// only a queue with more groups than a window borrows memory, and only while its groups change. The
// caller decides at each flush whether the node has room. None of this shows in an outcome.
//
// Thread-safety: thread-compatible. Ownership: the machine outlives it.

#ifndef HOLDFAST_QUEUE_MEMORY_LOAN_H_
#define HOLDFAST_QUEUE_MEMORY_LOAN_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"

namespace holdfast {

class MemoryLoan {
 public:
  explicit MemoryLoan(Machine* machine) : parts_(machine->parts_.get()) {}

  // A queue of the `changed` groups that should borrow, preferably the one that does.
  std::optional<QueueId> FindApplicant(const std::vector<GroupId>& changed) const;
  // The jobs and groups that the shard would keep in memory. REQUIRES: the queue exists.
  size_t RowsWith(std::optional<QueueId> borrower) const;
  // Appends the rows of a queue that stops borrowing. Pass the durable ones to Machine::Flushed,
  // which evicts them.
  void LendTo(std::optional<QueueId> borrower, std::vector<JobId>* jobs,
              std::vector<GroupId>* groups);

 private:
  MachineParts* const parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MEMORY_LOAN_H_
