// What a frontend can ask of this node: commands, reserves that wait, and queries, for any queue
// and any job, wherever their shards are.
//
// A frontend turns bytes into a Command or a query, calls one method here, and turns what comes
// back into bytes. It never sees shards, the log or the store. Each query has a file in queries/.
//
// Answers. `status` not ok: the engine did not do it or does not know:
//   UNAVAILABLE         certainly not executed; try again or elsewhere
//   RESOURCE_EXHAUSTED  certainly not executed: a bound of this node is reached (bytes or commands
//                       in flight); retry after `retry_after`
//   UNKNOWN             the outcome cannot be known (the node is failing)
//   DATA_LOSS           a stored payload or row is damaged; names the job; the node is stopping
// `status` ok: committed and applied; the outcome's code says what came of it.
//
// Threads: every method may be called from any thread and never blocks. `done` is called exactly
// once, from a thread of the engine or from within the call itself; it must not block, and it may
// call the engine again.

#ifndef HOLDFAST_SERVER_ENGINE_ENGINE_H_
#define HOLDFAST_SERVER_ENGINE_ENGINE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/ended_lease.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/model/state_hash.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/queries/query_table.h"
#include "server/engine/wall_shift.h"

namespace holdfast {

struct ExecuteResult {
  absl::Status status;
  absl::Duration retry_after;  // with RESOURCE_EXHAUSTED
  Outcome outcome;
  // The payloads of outcome.grants, in their order.
  std::vector<PayloadRef> payloads;
  // The entry of the shard's log that the outcome is as of. 0: not known, or of several shards.
  LogIndex as_of;
  // The shard's log time at the answer: what is left of a lease is counted from here. Not set if
  // the status is not ok.
  LogTime now;
  // If several shards have answered: that of each item or grant, in their order. Else empty.
  std::vector<LogTime> times = {};

  // Log time at the answer, in the shard of the item or grant at `place`.
  LogTime TimeOf(size_t place) const { return times.empty() ? now : times[place]; }
};
// For a command that was not executed, or whose outcome is unknown. `why` says which of the two.
// Where a limit is reached, the client is asked to wait a little.
inline ExecuteResult FailedResult(absl::Status why) {
  ExecuteResult result;
  if (absl::IsResourceExhausted(why)) result.retry_after = absl::Milliseconds(200);
  result.status = std::move(why);
  return result;
}
using ExecuteDone = absl::AnyInvocable<void(ExecuteResult) &&>;

// The connection that a request came from, for its share of the node's limits. Any number that no
// other open connection has.
using ClientKey = StrongInt<struct ClientKeyTag, uint64_t>;
// For the node's own work. Only the shares of queues and shards apply.
inline constexpr ClientKey kNoClient;

// A reserve that may wait.
struct ReserveRequest {
  std::vector<std::string> queues;  // 1..1000, distinct
  uint32_t max = 1;                 // [1, 1000]
  // How long to wait for the first job; zero: answer at once. It ends with kNothingReady.
  absl::Duration wait;
  Holder holder;      // none(): the lease ends by settling or expiry only
  LogDuration lease;  // 0: each job's own
  // With a digest, a repeat answers the jobs that the first one was given, as far as their leases
  // are still valid, and leases no others. That nothing was ready is not remembered.
  RequestIdentity request;
  // Gives back what the first one was given, and leases nothing. REQUIRES: a digest.
  bool give_back = false;
  ClientKey client = {};
  // Tested when the reserve begins and whenever it would get a job: else kQueueChanged. A change or
  // a deletion alone does not end a wait. REQUIRES: 0, or there is one queue.
  QueueRevision revision = {};
  bool notes_start = false;     // as in a ReserveCommand
  uint32_t turn = 0;            // the same; the router sets it
  bool knows_waits = false;     // the same
  bool defers_letters = false;  // the same
  // The leader's own, for the subscribers of its only queue. No other gets a topic's jobs.
  bool for_push = false;
};

// Its views point into `request`. `level`: that of the shard.
inline ReserveCommand ReserveCommandOf(const ReserveRequest& request, FeatureLevel level) {
  ReserveCommand reserve = {.queues = {},
                            .max = request.max,
                            .holder = request.holder,
                            .lease = request.lease,
                            .revision = request.revision,
                            .notes_start = request.notes_start};
  if (request.queues.size() > 1) reserve.turn = request.turn;
  reserve.knows_waits = request.knows_waits;
  reserve.defers_letters = request.defers_letters && level >= kLevelOfLapsedLeases;
  reserve.queues.assign(request.queues.begin(), request.queues.end());
  return reserve;
}

// Jobs that a reserve with a request id was given may be on their way back, because its caller is
// gone, while a repeat asks for them. Both name this identity in the log: the first one counts.
inline RequestIdentity DeliveryOf(const RequestIdentity& reserve) {
  RequestIdentity delivery;
  if (!reserve.has_digest()) return delivery;
  delivery.digest_high = ~reserve.digest_high;
  delivery.digest_low = reserve.digest_low;
  delivery.lifetime = reserve.lifetime;
  return delivery;
}

// Names a reserve that has not been answered yet. 0: none.
using ReserveId = StrongInt<struct ReserveIdTag, uint64_t>;

// Waits until a job is finished or buried. The answer is that of a JobQuery with_finished and
// with_note, with one failure record and no payload, as of a moment within the call. If the job has
// left without a record during the call, the view has only its id, queue, ending, `due` and
// successor.
struct JobWait {
  JobId job = {};
  absl::Duration wait = {};  // then the job is answered as it is
  // Also ends when the job has progress whose ProgressVersionOf differs from this. nullopt: does
  // not.
  std::optional<uint64_t> known_progress = std::nullopt;
  std::string scope = {};  // a job in another queue is not found (IsInScope)
  ClientKey client = {};
};
// Names a wait that has not been answered yet. 0: none.
using WaitId = StrongInt<struct WaitIdTag, uint64_t>;

// Not 0, and below 2^53. REQUIRES: note.is_progress().
inline uint64_t ProgressVersionOf(const JobNote& note) {
  const uint64_t hash =
      RecordHash(0).Add(note.time.micros(), note.millionths).Add(note.value).Finish();
  return hash % (kJobIdEnd - 1) + 1;
}

using LeaseEndedFn = std::function<void(const EndedLease&)>;

// What becomes of a holder's leases when it closes.
enum class LeasesAtClose : uint8_t {
  kExpire = 0,   // they run on until they are settled or expire (HolderEnd::kLeft)
  kRelease = 1,  // they end at once and their jobs are ready again; no failure is counted
  // As kRelease, and each counts as a loss: the client has vanished (queue/model/lost_jobs.h).
  // Never for an end that the server caused. Only CloseHolder takes it.
  kLose = 2,
};

// Which ends of its leases a holder hears of.
enum class EndsHeard : uint8_t {
  kUnsettled = 0,  // expired, deleted by id, purged
  kAll = 1,        // also settled, by whomever and at whichever node
  kSlots = 2,      // the same, for Holder::has_slots
};

// The digest of a stream's secret, for Holder::ReportableNumber or NumberWithSlots. 0: none.
using StreamDigest = StrongInt<struct StreamDigestTag, uint64_t>;

struct EngineInfo {
  NodeId node;
  DiskId disk;
  std::string cluster_id;
  uint32_t shards = 0;
  uint32_t payload_size_bytes_max = 0;  // bound on one job's encoded payload
  bool serving = false;                 // all shards accept commands
  WallShift wall_shift = {};            // valid as long as the engine
  FeatureLevel level = kNewestLevel;    // the cluster's, as far as this node knows
};

class Engine {
 public:
  virtual ~Engine() = default;

  // One enqueue command, encoded by the caller: its payloads are copied once, from the request
  // into the command. `queue` is the one that the encoder was made for.
  virtual void Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
                       ClientKey client) = 0;

  // Any command but EnqueueCommand and ReserveCommand. Copies what it needs before it returns. A
  // command whose jobs or leases are in several shards is split and its items are put together
  // again in order; then it is atomic per shard only. A failure of one shard fails the whole
  // answer, although other shards may have done their part.
  virtual void Execute(const Command& command, ExecuteDone done, ClientKey client) = 0;

  // The jobs granted are leased when `done` runs: smallest priority first, then the one that was
  // enqueued first. Each shard grants only what fits the ReserveBudget, and so do all together
  // unless their jobs change meanwhile. A caller that can no longer deliver them says so with a
  // ReturnUndeliveredCommand of the identity DeliveryOf(request.request). A lease that has ended on
  // the way is left out. If that leaves none, the status is UNAVAILABLE (routing/late_grants.h).
  virtual ReserveId Reserve(ReserveRequest request, ExecuteDone done) = 0;
  // Ends a waiting reserve: `done` is (or was) called with kNothingReady or with jobs granted in
  // the meantime; the latter the engine returns itself, without showing them to `done`, if the
  // cancel reached it first. Unknown ids are ignored.
  virtual void CancelReserve(ReserveId id) = 0;

  // Linearizable, unless the query may be stale.
  virtual void Ask(Query query, QueryDone done) = 0;
  // The same for a query whose type is known. `done` takes that query's own result.
  template <class Asked, class Done, class Result = typename Asked::Result>
  void Ask(Asked query, Done done) {
    Ask(Query(std::move(query)), [done = std::move(done)](QueryResult&& result) mutable {
      std::move(done)(Result(std::move(result)));
    });
  }

  // Holds no thread, logs nothing, and outlasts a change of leaders. UNAVAILABLE if this node
  // stops, or has been without a leader for so long that it may be missing the job's end.
  // RESOURCE_EXHAUSTED if the node or the client has too many waits. `done` may take a
  // JobResult.
  virtual WaitId WaitForJob(JobWait wait, QueryDone done) = 0;
  // Ends a wait: `done` is (or was) called, with CANCELLED if the cancel came first. Unknown ids
  // are ignored.
  virtual void CancelWait(WaitId id) = 0;

  // A holder for one connection or stream. `leases`: what becomes of them if this node is lost;
  // kRelease: then its jobs are ready again, and it goes on if the node does. `ended` is called, on
  // an engine thread, for each of its leases that ends other than by a command on the lease itself
  // (expired, deleted by id, purged), and with kAll for all; never after CloseHolder has returned.
  // It must not call CloseHolder. It may be called before the reserve that granted the lease is
  // answered, and not at all for what this node's replica skips by taking over a snapshot.
  virtual Holder OpenHolder(LeasesAtClose leases, LeaseEndedFn ended,
                            EndsHeard heard = EndsHeard::kUnsettled, StreamDigest digest = {}) = 0;
  // kRelease and kLose are tried again every second, for a minute, while a bound of the node or the
  // lack of a leader is in their way.
  virtual void CloseHolder(Holder holder, LeasesAtClose leases) = 0;

  virtual EngineInfo Info() const = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ENGINE_H_
