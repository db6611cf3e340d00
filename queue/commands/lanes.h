// Makes the outbox's lanes (outbox.h), and lets jobs enter them.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_COMMANDS_LANES_H_
#define HOLDFAST_QUEUE_COMMANDS_LANES_H_

#include <string>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/tables/globals.h"
#include "queue/tables/outbox.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/queues.h"

namespace holdfast {

class Lanes {
 public:
  Lanes(Globals* globals, Queues* queues, Outbox* outbox)
      : globals_(globals), queues_(queues), outbox_(outbox) {}

  // The source of outbox entries that have left no queue, and the target of a job's results.
  std::string ThisShard() const { return ShardEnd(outbox_->shard()); }
  std::string ShardOfParent(JobId parent) const;

  QueueState* FindOrCreate(const LaneEnds& ends);
  // Gives the job its departure, calls `link` to link it, and counts it in the outbox.
  // REQUIRES: the lane counts the job's bytes, and the job is in no set and not reserved.
  template <class Link>
  void Enter(QueueState* lane, Job* job, Link link) {
    SetDeparture(job);
    link();
    outbox_->Entered(lane->record, {.jobs = 1, .bytes = CountedBytesOf(*job)});
  }

 private:
  void SetDeparture(Job* job);

  Globals* const globals_;
  Queues* const queues_;
  Outbox* const outbox_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_LANES_H_
