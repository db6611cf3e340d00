// What the machine has in memory: jobs, groups, queues, holders, purged sets and batches, and the
// ordered set that a name stands for.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_TABLES_H_
#define HOLDFAST_QUEUE_TABLES_TABLES_H_

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/tables/batch_table.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/group_table.h"
#include "queue/tables/holder_table.h"
#include "queue/tables/job_table.h"
#include "queue/tables/paged_set.h"
#include "queue/tables/pending_queues.h"
#include "queue/tables/purged_sets.h"
#include "queue/tables/queues.h"

namespace holdfast {

struct Tables {
  JobTable jobs;
  GroupTable groups;
  Queues queues;
  PendingQueues pending;
  HolderTable holders;
  PurgedSets purged;
  BatchTable batches;

  // The set of that name, live or purged; nullptr if it has no members, cold ones included. Of a
  // group's jobs, only the ready ones are such a set, and only while the group is in memory.
  PagedSet* FindSet(const SetRef& ref);
  const PagedSet* FindSet(const SetRef& ref) const {
    return const_cast<Tables*>(this)->FindSet(ref);
  }
  // The group of a set of its jobs; nullptr if it is cold, or a purge has ended the set.
  GroupNode* FindGroupOf(const SetRef& ref) const;
  // nullptr if the job is in no batch, or its batch has gone.
  BatchNode* FindBatchOf(const Job& job) const {
    return IsInBatch(job) ? batches.Find(job.part_of.batch()) : nullptr;
  }
  // The dedup keys of a queue, live or deleted; nullptr if it has none.
  DedupTable* FindDedups(QueueId queue);
  // Starts the cache misses for looking up a set's first jobs, so that they overlap.
  void PrefetchFirst(const PagedSet& set, size_t count) const;
};

// The set of its state that a job is a member of.
inline SetRef StateSetOf(const Job& job) {
  return SetRef{static_cast<SetKind>(job.state), job.queue, job.epoch, Holder()};
}
// Its place among the queue's jobs that have a ttl. REQUIRES: it is there (PlacesOf).
inline SetKey TtlPlaceOf(const Job& job) { return SetKey{job.expires.micros(), job.id.value()}; }

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_TABLES_H_
