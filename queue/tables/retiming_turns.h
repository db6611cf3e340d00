// The queues whose retiming is under way, in the order in which expire commands serve them.
//
// Invariant: holds exactly the queues that have a Retiming, under its `served`.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_RETIMING_TURNS_H_
#define HOLDFAST_QUEUE_TABLES_RETIMING_TURNS_H_

#include <optional>
#include <utility>

#include "absl/container/btree_set.h"
#include "base/types.h"
#include "queue/model/records.h"

namespace holdfast {

class RetimingTurns {
 public:
  // From a durable record.
  void Restore(const QueueRecord& queue) {
    if (!queue.retiming.empty()) order_.emplace(queue.retiming->served, queue.id);
  }
  // nullopt: the queue's retiming has ended. REQUIRES: the queue is marked as changed.
  void Set(const std::optional<Retiming>& retiming, QueueRecord* queue) {
    order_.erase({queue->retiming->served, queue->id});
    if (!retiming.has_value()) return queue->retiming.Clear();
    queue->retiming.Mutable() = *retiming;
    order_.emplace(retiming->served, queue->id);
  }

  bool empty() const { return order_.empty(); }
  // The queue that has waited longest for a step. REQUIRES: !empty().
  QueueId Next() const { return order_.begin()->second; }

 private:
  absl::btree_set<std::pair<LogTime, QueueId>> order_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_RETIMING_TURNS_H_
