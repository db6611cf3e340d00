// Outcomes: what applying a command answered. A closed set of codes, no text; each frontend maps
// codes by one table (server/api/outcome_table).

#ifndef HOLDFAST_QUEUE_MODEL_OUTCOME_H_
#define HOLDFAST_QUEUE_MODEL_OUTCOME_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/types.h"
#include "queue/model/command_warning.h"
#include "queue/model/job.h"
#include "queue/model/outcome_number.h"

namespace holdfast {

// Numbers are stored with remembered requests, so they are for good.
enum class OutcomeCode : uint8_t {
  kOk = 0,
  kNothingReady = 1,  // reserve: no job to hand out now
  kJobNotFound = 2,   // no such job: never was, deleted, purged
  kQueueNotFound = 3,
  kLeaseInvalid = 4,       // the job exists, but this token is not its valid lease
  kReserved = 5,           // not possible while the job is reserved
  kNotKickable = 6,        // the job is neither buried nor delayed
  kQueueFullJobs = 7,      // the queue's max_jobs
  kQueueFullBytes = 8,     // the queue's max_bytes
  kReservedCap = 9,        // reserve-by-id, late touch: max_reserved or group_max_reserved
  kHolderGone = 10,        // a reserve for a closed holder or an old incarnation
  kSessionExpired = 11,    // unknown session: not executed
  kOutcomeForgotten = 12,  // at or below a session's floor, or late in a series or slot
  kRequestTableFull = 13,  // no room to remember the request id: not executed
  kSessionTableFull = 14,
  kTooManyQueues = 15,
  kInvalidArgument = 16,  // out of a bound that the frontends check first
  kPartial = 17,          // items carry codes of their own and differ
  kRecordChanged = 18,    // a record, catalog row or schedule has changed: nothing was done
  kRateLimited = 19,      // reserve-by-id: a rate, a hold, or the pause of a group
  kScheduleNotFound = 20,
  kTooManySchedules = 21,
  kCatalogFull = 22,
  kTickNotDue = 23,  // log time has not reached the tick
  kOutboxFull = 24,  // no room for another outbox entry to that queue
  kOutboxPaused = 25,
  kBatchNotFound = 26,
  kBatchClosed = 27,
  kTooManyBatches = 28,
  kQueueChanged = 29,  // the queue is gone, or has another revision: nothing was done
  kInOtherBatch = 30,  // a duplicate that a strict batch cannot adopt
  kTooManyOverrides = 31,
  // With these two, the job is buried and nothing is added (workflow.h).
  kTooManySteps = 32,
  kChildWouldDeadlock = 33,
  kWarningRejected = 34,  // see Rejections. As the code of an item: a guard
  kTooManyMessages = 35,
  kGroupFull = 36,  // group_max_jobs, or its override
  // Of a whole enqueue: its new jobs exceed a limit of the queue or a group even if that is empty.
  kNeverFits = 37,
  kRequestIdReused = 38,  // for other jobs. The number names the first call's first job
};

// The result for one job, lease or id of a command, in the order given.
struct ItemOutcome {
  OutcomeCode code = OutcomeCode::kOk;
  JobState state = JobState::kReady;  // after the command, where the job still exists
  bool deduplicated = false;          // enqueue: `job` is the earlier one with the same dedup key
  JobId job = {};
  LogTime due = {};  // touch: the new lease expiry; enqueue and release with a delay: when ready
  bool replaced = false;  // enqueue: `job` took the place of a waiting one with the same key
  // Deduplicated, and `state` is the earlier job's. Never for a plain repeat within a window.
  bool state_known = false;
  bool is_outbox_entry = false;  // a follow-up that has to travel; `job` is the outbox entry
  bool is_cancelled = false;     // touch, delete by id: the job has Job::is_cancelled
};

// An item with kGroupFull has no time, so `due` holds the limit that its group has reached.
inline ItemOutcome GroupFullAt(uint64_t limit) {
  return {.code = OutcomeCode::kGroupFull, .job = {}, .due = LogTime::FromMicros(limit)};
}
inline uint64_t LimitOfFullGroup(const ItemOutcome& item) { return item.due.micros(); }

// An item with kWarningRejected holds its guard there. `job`: the one that it is about, or 0.
inline ItemOutcome GuardedItem(WarningCause cause, JobId job = {}) {
  return {.code = OutcomeCode::kWarningRejected,
          .job = job,
          .due = LogTime::FromMicros(static_cast<uint64_t>(cause))};
}
// For an item of an enqueue. Of a kick, it is always the guard against doubles.
inline WarningCause GuardOfItem(const ItemOutcome& item) {
  return static_cast<WarningCause>(item.due.micros());
}

// One leased job.
struct Grant {
  Job job;                 // as it is after the reserve; job.token and job.due are the lease
  std::string queue;       // name
  std::string batch = {};  // name; empty unless IsInBatch(job), and once that is gone
  // As in the API. The service sets these two, so they are not stored.
  bool allows_waits = false;
  bool allows_unread_rows = false;
};

struct Outcome {
  OutcomeCode code = OutcomeCode::kOk;
  bool more = false;      // expire: more is due or to be collected at once
  bool replayed = false;  // a remembered outcome of an earlier, equal request
  OutcomeNumber number;
  SessionId session;  // open session
  absl::InlinedVector<ItemOutcome, 1> items;
  std::vector<Grant> grants;  // reserve, reserve job
  // A shard gives at most one for each cause. They are not remembered with a request.
  std::vector<CommandWarning> warnings = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_OUTCOME_H_
