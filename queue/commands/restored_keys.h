// The two keys of a job that is restored into a running queue, from kLevelOfRestoreKeys on.
//
// Only its JobSpec::restore_key can make it a duplicate. That key gets a plain entry for 30 days.
// Its dedup key never stops it and replaces nothing. The job takes that key, unless a job in the
// queue needs the entry: then only its payload has the key. A naming key can name both jobs.

#ifndef HOLDFAST_QUEUE_COMMANDS_RESTORED_KEYS_H_
#define HOLDFAST_QUEUE_COMMANDS_RESTORED_KEYS_H_

#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/job_spec.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// All functions require that the job has a restore key.

// The job with its restore key as its dedup key, in the scope kWindow.
JobSpec SpecOfRestoreKey(JobSpec spec);
// The rows that FindKeyOwner reads for that spec, and those that ClaimRestoredKey reads.
void NeedRestoredKeys(const QueueState& queue, const JobSpec& spec, LogTime now,
                      const MachineParts& machine, Needs* needs);
// Frees the job's dedup key, or else leaves it out of the result. Call it only for a job that has
// room. The result keeps what is left of the key's earlier window.
JobSpec ClaimRestoredKey(QueueState* queue, JobSpec spec, MachineParts* machine);
// For the job that was added.
void TakeRestoreKey(QueueState* queue, const JobSpec& spec, JobId job, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_RESTORED_KEYS_H_
