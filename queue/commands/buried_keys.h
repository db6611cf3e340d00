// The unique key of a buried job. A workflow keeps it from kLevelOfKeptKeys on, and any other job
// with DedupScope::kDone from kLevelOfLiveKeys on.
//
// The job keeps its key, so messages still reach it. The key stops no enqueue, though, because the
// duplicate might never run. A new job takes it, and the buried one then holds a ParkedKey
// (pending.h) until a kick finds the key free again.

#ifndef HOLDFAST_QUEUE_COMMANDS_BURIED_KEYS_H_
#define HOLDFAST_QUEUE_COMMANDS_BURIED_KEYS_H_

#include <string>

#include "queue/machine_parts.h"
#include "queue/model/job.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// REQUIRES: IsBuriedWithKey(node->job), and the job holds the key itself.
void ParkKey(QueueState* queue, JobNode* node, MachineParts* machine);

// The key that a newer job has taken from this one. Empty: none.
std::string DisplacedKeyOf(const Job& job, const MachineParts& machine);

// The key that the job holds, is named by, or has lost to a newer job. Empty for a child, and if
// there is none. REQUIRES: the job is in `queue`.
std::string KeyOfBuried(const QueueState& queue, const Job& job);

// A *rival* has the key of a buried job or is named by it, and waits or runs. It is not cancelled.
// Kicking the buried job would double the work. The rival may not be up to date.
// The result is nullptr if there is none, and may be so if this adds missing rows to `needs`.
const JobNode* FindRival(const QueueState& queue, const Job& job, LogTime now,
                         const MachineParts& machine, Needs* needs);

// The spec with which a kicked job asks for that key. It points into `key`.
inline JobSpec SpecOfDisplacedKey(const std::string& key) {
  JobSpec spec;
  spec.dedup_key = key;
  spec.dedup_scope = DedupScope::kDone;
  return spec;
}

// Gives a kicked job its displaced key, if that is free. From kLevelOfLiveKeys on, it also takes
// the key from a buried job without a cleanup. It may end other jobs, as an enqueue may. REQUIRES:
// the rows of NeedKeyOwner and FindEndedKeyHolder are loaded for that spec.
void RegainKey(JobId id, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_BURIED_KEYS_H_
