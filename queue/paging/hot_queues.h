// The queues that have jobs in memory, in a ring.
//
// An eviction cursor goes round the ring, so that every queue is asked in turn to give memory back.
//
// Thread-safety: thread-compatible. Each queue stays where it is while it has jobs in memory.

#ifndef HOLDFAST_QUEUE_PAGING_HOT_QUEUES_H_
#define HOLDFAST_QUEUE_PAGING_HOT_QUEUES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/check.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

class HotQueues {
 public:
  size_t size() const { return ring_.size(); }
  // The queue that gives nothing back: see MemoryLoan. It may have been deleted.
  std::optional<QueueId> borrower() const { return borrower_; }
  void set_borrower(std::optional<QueueId> queue) { borrower_ = queue; }

  // A live job of the queue has come into memory.
  void AddJob(QueueState* queue) {
    if (++queue->hot_jobs != 1) return;
    queue->ring_place = static_cast<uint32_t>(ring_.size());
    ring_.push_back(queue);
  }
  // So many live jobs of the queue have ended or left memory.
  void RemoveJobs(QueueState* queue, size_t jobs) {
    if (jobs == 0) return;
    CHECK_GE(queue->hot_jobs, jobs);
    queue->hot_jobs -= static_cast<uint32_t>(jobs);
    if (queue->hot_jobs > 0) return;
    QueueState* last = ring_.back();
    ring_[queue->ring_place] = last;
    last->ring_place = queue->ring_place;
    ring_.pop_back();
    queue->ring_place = QueueState::kNotInRing;
  }

  // Moves the cursor on, to the queue that it returns. REQUIRES: size() > 0.
  QueueState* Next() {
    cursor_ = (cursor_ + 1) % ring_.size();
    return ring_[cursor_];
  }

 private:
  std::vector<QueueState*> ring_;
  size_t cursor_ = 0;
  std::optional<QueueId> borrower_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_HOT_QUEUES_H_
