// The queues that have pending jobs, by the earliest time at which one may time out.
//
// Invariant: holds exactly those queues, under their QueueFlow::pending_check.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_PENDING_QUEUES_H_
#define HOLDFAST_QUEUE_TABLES_PENDING_QUEUES_H_

#include <cstdint>

#include "base/types.h"
#include "queue/model/records.h"
#include "queue/tables/deadlines.h"

namespace holdfast {

class PendingQueues {
 public:
  // From a durable record.
  void Restore(const QueueRecord& queue) {
    checks_.Move(queue.id, LogTime::Never(), queue.flow->pending_check);
  }
  // Sets QueueFlow::pending and ::pending_check. REQUIRES: the queue is marked as changed.
  void Set(uint64_t jobs, LogTime check, QueueRecord* queue) {
    QueueFlow& flow = queue->flow.Mutable();
    if (jobs == 0) check = LogTime::Never();
    checks_.Move(queue->id, flow.pending_check, check);
    flow.pending = jobs;
    flow.pending_check = check;
  }

  const Deadlines& checks() const { return checks_; }

 private:
  Deadlines checks_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_PENDING_QUEUES_H_
