// What a new job's dedup key means: the job is a duplicate, replaces another, or takes the key.
//
// All functions require that the job has a dedup key.

#ifndef HOLDFAST_QUEUE_COMMANDS_KEY_OWNERS_H_
#define HOLDFAST_QUEUE_COMMANDS_KEY_OWNERS_H_

#include <string_view>

#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// Whether a new job may join a strict batch, which reads the job of any dedup key.
enum class Joins : bool { kNoBatch, kBatch };

// The earlier job that a dedup key stands for.
struct KeyOwner {
  JobId id = {};  // 0: the key is free
  // Set if the job lives and its state matters: for a unique key, a replace, a record or a
  // strict batch.
  JobNode* node = nullptr;
  bool is_replaced = false;
  // The key is free, but this job still holds its entry.
  JobNode* yields = nullptr;
  KeyNote note = {};  // of the key's entry, while its window stops duplicates

  bool makes_duplicate() const { return id != JobId() && !is_replaced; }
};

// The rows that the functions below read at `now`. May take three rounds: the key's entry, its
// aliases, and their jobs.
void NeedKeyOwner(const QueueState& queue, const JobSpec& spec, Joins joins, LogTime now,
                  const MachineParts& machine, Needs* needs);
// Brings the jobs that it reads up to date, and frees a key that has ended but is not collected
// yet.
KeyOwner FindKeyOwner(QueueState* queue, const JobSpec& spec, Joins joins, MachineParts* machine);
// The outcome of a duplicate. Its owner then keeps a record for at least as long as `spec` asks.
ItemOutcome RepeatOf(QueueState* queue, const JobSpec& spec, const KeyOwner& owner,
                     MachineParts* machine);
// Takes the key away from KeyOwner::yields.
void YieldKey(QueueState* queue, const JobSpec& spec, JobNode* node, MachineParts* machine);
// Gives the key to the new job. REQUIRES: no other job holds it.
void TakeDedupKey(QueueState* queue, const JobSpec& spec, const Job& job, MachineParts* machine);

// Frees the key that `done` has left behind, if its follow-up may have it (naming_keys.h).
// `done`: the job before its end. `content`: KeyNote::content of the entry that it held.
void PassKeyToFollowUp(QueueState* queue, const Job& done, uint64_t content, const JobSpec& next,
                       MachineParts* machine);

// The ended parent that has taken this key from the queue into a lane (workflow.h). nullptr if
// there is none, or if this adds missing rows to `needs`. The queue need not exist any more.
JobNode* FindEndedKeyHolder(std::string_view queue, const JobSpec& spec,
                            const MachineParts& machine, Needs* needs);
// True if the job would take its key from a root whose cleanup has not been added.
bool OvertakesCleanup(std::string_view queue, const JobSpec& spec, const MachineParts& machine);

// The newest job other than `except` that has the key or is named by it, and that is neither buried
// nor cancelled. The result and `needs` are as for the next function.
JobNode* FindActiveJobOfKey(const QueueState& queue, std::string_view key, JobId except,
                            LogTime now, const MachineParts& machine, Needs* needs);

// The job in the queue that has the key, or else the newest that it still names. nullptr if there
// is none, or if this adds missing rows to `needs`. The job may not be up to date.
JobNode* FindJobOfKey(const QueueState& queue, std::string_view key, LogTime now,
                      const MachineParts& machine, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_KEY_OWNERS_H_
