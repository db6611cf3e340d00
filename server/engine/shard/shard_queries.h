// Runs queries on this node's replica of one shard, and has the reads that several of them share.
// Each query's own read is in queries/.
//
// What is in memory is answered on the loop. What is not is read from the state store off the loop.
//
// Thread-safety: loop-bound with its shard; `done` may also be called on a reader's thread.
// Ownership: what Parts points to outlives it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_SHARD_QUERIES_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_SHARD_QUERIES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/apply_barriers.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "server/engine/shard/payload_reader.h"
#include "server/engine/shard/shard_leadership.h"
#include "server/engine/shard/shard_lists.h"

namespace holdfast {

// What a reserve asks a shard before it asks for leases.
struct ProspectQuery {
  std::vector<std::string> queues = {};  // 1..1000
  uint32_t max = 1;                      // heads; [1, 1000]
  RequestIdentity request = {};
};
struct Prospect {
  Offer offer = {};
  bool remembers = false;    // the outcome of the request
  bool takes_turns = false;  // a queue has groups, or its next job has gone to the back
  uint32_t set_aside = 0;    // further jobs for a reserve with knows_waits; at most `max`
};
using ProspectDone = absl::AnyInvocable<void(absl::StatusOr<Prospect>) &&>;

QueryTraits TraitsOfQuery(const Query& query);

// nullptr for a lane, which shows only in a list of its jobs.
const QueueRecord* FindVisibleQueue(const Machine& machine, const std::string& name);
// False unless the job has a record at `now`. An outbox entry becomes the record that it will
// leave.
bool ShowAsFinished(const Machine& machine, LogTime now, JobView* view);

class ShardQueries {
 public:
  struct Parts {
    ShardId shard;
    uint32_t shards = 1;
    Executor* executor = nullptr;
    Executor* reader = nullptr;  // where blocking reads run
    const Machine* machine = nullptr;
    const DirtyOverlay* overlay = nullptr;
    Applier* applier = nullptr;
    ShardLeadership* leadership = nullptr;
    ApplyBarriers* barriers = nullptr;
    PayloadReader* payloads = nullptr;
  };

  explicit ShardQueries(const Parts& parts)
      : parts_(parts),
        machine_(parts.machine),
        lists_({.shard = parts.shard,
                .executor = parts.executor,
                .reader = parts.reader,
                .machine = parts.machine,
                .overlay = parts.overlay,
                .applier = parts.applier}) {}

  // Log time now. Where the shard does not lead, an estimate: the clock that its leader follows.
  LogTime TimeNow() const { return parts_.leadership->Now(); }
  uint32_t shard_count() const { return parts_.shards; }

  // Linearizable, unless the query may be stale. Errors: of ApplyBarriers::AfterBarrier and
  // ShardLeadership::CheckServes.
  void Ask(Query query, QueryDone done);
  // As Ask, for a placed cluster: UNAVAILABLE if the replica is vacant, or is dropped meanwhile.
  void AskUnlessVacant(Query query, QueryDone done);
  // What could be reserved now. Never waits for a job. A leader answers without a read barrier.
  void AskProspect(ProspectQuery query, ProspectDone done);
  // Answers a reserve that nothing is ready, once it is certain that this replica still leads.
  void AnswerNothingReady(ExecuteDone done);

  // --- For the queries' reads.

  // The turn, the group's job, and perhaps the job after it.
  static constexpr int kLoadsForTurnMax = 3;
  struct JobDetails {
    uint32_t failures_max = 0;
    bool notes = false;
    bool payloads = false;
  };

  const Parts& parts() const { return parts_; }
  const Machine& machine() const { return *machine_; }
  ShardLists* lists() { return &lists_; }
  QueryResult ResultNow() const;
  QueryResult JobNotFound() const;
  // Calls `then` on the loop with the job's current row. Calls `done` instead if there is none.
  using JobFound = absl::AnyInvocable<void(JobView, QueryDone) &&>;
  void FindJob(JobId id, QueryDone done, JobFound then);
  // Reads stored rows without loading them. Unless that fails, `then` runs on the loop, and gets
  // what FilterLoaded makes of them.
  using RowsRead = absl::AnyInvocable<void(std::optional<Loaded>, QueryDone) &&>;
  void ReadCold(Needs needs, QueryDone done, RowsRead then);
  // Adds the details to the result's jobs, and passes it to `done`.
  void CompleteJobs(QueryResult result, JobDetails details, QueryDone done);

 private:
  template <class Asked>
  void Answer(const Asked& query, QueryDone done);
  // Adds the failure records and notes that are in memory. Returns what adds the others and then
  // calls `done`.
  QueryDone AddSideRows(QueryResult* result, JobDetails wanted, QueryDone done);
  void LoadOffer(std::vector<std::string> queues, uint32_t max, int loads_left, OfferDone done);

  const Parts parts_;
  const Machine* const machine_;
  ShardLists lists_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_SHARD_QUERIES_H_
