// What a frontend can ask of this node: commands, reserves that wait, and queries, for any queue
// and any job, wherever their shards are.
//
// A frontend turns bytes into a Command or a query, calls one method here, and turns what comes
// back into bytes. It never sees shards, the log or the store.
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

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/ended_lease.h"
#include "queue/model/failure_record.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/model/state_hash.h"
#include "queue/model/totals.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_ref.h"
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

// A job with an ending is no outbox entry here: read it with AsFinished (job_views.h).
// Its group and batch are set if its note was asked for.
struct JobView {
  Job job;
  std::string queue;
  PayloadRef payload;                        // empty if not asked for
  std::vector<FailureRecord> failures = {};  // oldest first
  std::string group = {};                    // empty: none
  std::string batch = {};                    // empty: none
  std::optional<JobNote> note = std::nullopt;
  bool keeps_record = false;
};
// `target` and `source` are as in LaneEnds (queue/tables/outbox.h), so they may name no queue.
struct LaneView {
  std::string target = {};
  std::string source = {};
  uint64_t entries = 0;
  uint64_t bytes = 0;
  LaneState state = {};
  LogDuration waited = {};  // since state.waiting_since
};
struct JobGroupView {
  std::string name = {};
  std::array<uint64_t, kJobStates> counts = {};
  // A limit, a run or a rate counts as a wait only if the group has ready jobs.
  GroupWait wait = GroupWait::kNone;
  LogTime wait_end = LogTime::Never();
  JobId holding_job = {};  // with kBuried, kRetry, kLimit and kRun
  JobId next_job = {};     // its first ready job; 0: none
  LogTime next_created = {};
  GroupOverrides overrides = {};

  uint64_t jobs() const { return counts[0] + counts[1] + counts[2] + counts[3]; }
};
enum class GroupOrder : uint8_t { kName, kBacklog, kAge };
// Lower ranks come first. REQUIRES: the order is not kName.
inline uint64_t RankOfGroup(const JobGroupView& group, GroupOrder order) {
  if (order == GroupOrder::kBacklog) return UINT64_MAX - group.jobs();
  return group.next_job == JobId() ? UINT64_MAX : group.next_created.micros();
}
struct ReplicaView {
  ShardId shard;
  bool leading = false;
  LogIndex applied;
  uint64_t state_hash = 0;  // Machine::StateHash() there
};
struct CatalogEntry {
  std::string key;
  uint64_t version = 0;
  std::string value;
};
struct ScheduleView {
  ScheduleKey key;
  ScheduleRow row;
};

// The parts that results consist of. routing/forward/read_fields.h sends them to other nodes.
struct QueryStatus {
  absl::Status status;
  OutcomeCode code = OutcomeCode::kOk;  // kOk, or that a job, queue, schedule or batch is missing
  LogTime now;                          // the shard's log time at the answer
};
struct PagePart {
  bool more = false;  // there are more after the last one
};
struct MissingShardsPart {
  std::vector<ShardId> missing_shards;  // that a partial list leaves out, ascending
};
struct JobsPart {
  std::vector<JobView> jobs;
};
struct JobPagePart {
  SetKey last;           // pass as `after` for the next page
  JobId last_job;        // later jobs have higher ids
  LogTime applied_time;  // later changes are not before this
};
struct QueuesPart {
  std::vector<QueueRecord> queues;
};
// The policy of queues that have none. It differs between shards only if a PutDefaultRetryCommand
// reached some of them; then it is that of any.
struct DefaultRetryPart {
  RetryPolicy default_retry;
  bool defaults_differ = false;
};
struct TotalsPart {
  ShardTotals totals;
};
struct ReplicasPart {
  std::vector<ReplicaView> replicas;  // by shard
};
struct ClusterRecordPart {
  ClusterRecordRow cluster_record;
};
struct SchedulesPart {
  std::vector<ScheduleView> schedules;
};
struct CatalogPart {
  std::vector<CatalogEntry> catalog;
  // Differs whenever the rows of the prefix's section differ (queue/tables/catalog.h). 0: it has
  // none.
  uint64_t catalog_stamp = 0;
};
struct GroupsPart {
  std::vector<JobGroupView> groups;
  std::string last_group;  // pass as `after` for the next page
};
struct BatchesPart {
  std::vector<BatchRow> batches;  // without their follow-ups
};
struct LanesPart {
  std::vector<LaneView> lanes;
  // Lanes of one source: all jobs that have left it so far departed no later than this. Those of a
  // lane have arrived once it is not listed, or its `arrived` is no earlier.
  LogTime last_departure;
};

struct StepsPart {
  std::vector<std::string> step_rows;  // codec/step_codec.h decodes them
};

template <class... Parts>
struct ResultWith : Parts... {};

using JobResult = ResultWith<QueryStatus, JobsPart>;
using JobListResult = ResultWith<JobResult, PagePart, JobPagePart>;
using GroupListResult = ResultWith<QueryStatus, GroupsPart, PagePart>;
using QueueResult = ResultWith<QueryStatus, QueuesPart, DefaultRetryPart>;
using QueueListResult = ResultWith<QueueResult, PagePart, MissingShardsPart>;
using TotalsResult = ResultWith<QueryStatus, TotalsPart, DefaultRetryPart>;
using ReplicasResult = ResultWith<QueryStatus, ReplicasPart>;
using ClusterRecordResult = ResultWith<QueryStatus, ClusterRecordPart>;
using CatalogResult = ResultWith<QueryStatus, CatalogPart, PagePart>;
using ScheduleResult = ResultWith<QueryStatus, SchedulesPart>;
using ScheduleListResult = ResultWith<ScheduleResult, PagePart, MissingShardsPart>;
using BatchListResult = ResultWith<QueryStatus, BatchesPart, PagePart, MissingShardsPart>;
using LaneListResult = ResultWith<QueryStatus, LanesPart, PagePart>;
using StepListResult = ResultWith<JobResult, StepsPart>;

// The result of any query, for code that passes queries on or chooses one at run time.
struct QueryResult
    : ResultWith<QueryStatus, PagePart, MissingShardsPart, JobsPart, JobPagePart, QueuesPart,
                 DefaultRetryPart, TotalsPart, ReplicasPart, ClusterRecordPart, SchedulesPart,
                 CatalogPart, GroupsPart, BatchesPart, LanesPart, StepsPart> {
  // Moves out the parts of one query's result.
  template <class... Parts>
  operator ResultWith<Parts...>() && {  // NOLINT(google-explicit-constructor)
    return {Parts(static_cast<QueryResult&&>(*this))...};
  }
};
inline QueryResult FailedQuery(absl::Status why) {
  QueryResult result;
  result.status = std::move(why);
  return result;
}
using QueryDone = absl::AnyInvocable<void(QueryResult) &&>;

// `stale`, in each query: answered from this node's replica as it is, whoever leads.
// `partial`, in lists over all shards: an unavailable shard is left out, and named in the result.

// A job by its id.
struct JobQuery {
  using Result = JobResult;
  JobId job;
  bool stale = false;
  uint32_t failures_max = 0;  // how many failure records of a job to read, from the newest
  // Also finds the record of a finished job (queue/model/history.h), unless it has expired.
  bool with_finished = false;
  bool with_note = false;
  bool with_payload = true;
  // Also finds an outbox entry, whose view has the name of its lane. In a placed cluster, an older
  // node rejects this with INVALID_ARGUMENT.
  bool with_outbox_entry = false;
};
// The job that has a dedup key, at one moment within the call. kJobNotFound also for an unknown
// queue, and for a key that an enqueue would find free. The other fields are as in JobQuery. In a
// placed cluster, the status is UNIMPLEMENTED if an older node has to answer.
struct JobKeyQuery {
  using Result = JobResult;
  std::string queue = {};
  std::string dedup_key = {};
  bool stale = false;
  uint32_t failures_max = 0;
  bool with_finished = false;
  bool with_note = false;
  bool with_payload = true;
};
// A job or its record without the payload, and its steps from the row `first` on: at most 1000 and
// about 3 MiB, but at least one if there is any. Kinship::steps tells whether more follow.
struct StepListQuery {
  using Result = StepListResult;
  JobId job = {};
  uint32_t first = 0;
  bool stale = false;
  bool with_outbox_entry = false;  // as in a JobQuery
};
// The jobs of one queue in one state, in their set's order, after `after` (exclusive).
// Default-constructed `after`: from the first.
struct JobListQuery {
  using Result = JobListResult;
  std::string queue;
  JobState state = JobState::kReady;
  SetKey after;
  uint32_t limit = 1;  // [1, 1000]
  // Stop before payloads and failure texts together exceed this; at least one job is returned.
  // 0: no payloads.
  uint64_t payload_bytes_max = 0;
  bool stale = false;
  uint32_t failures_max = 0;  // how many failure records of a job to read, from the newest
  SetOrder order = SetOrder::kAscending;  // kDescending: from the last job, or before `after`
  std::string group = {};                 // only the jobs of this group; empty: all
  // Of ready jobs, with a limit of 1: the job whose group has its turn, if any has.
  bool in_turn = false;
  // Lists the queue's records by their end, including expired ones that are not collected yet.
  // REQUIRES: the state is kBuried, and there is no group.
  bool finished = false;
  // A page's notes are bounded as its payloads are, and to 4 MiB if it has no payloads.
  bool with_notes = false;
};
// The groups of one queue in byte order of their names, after `after` (exclusive).
struct GroupListQuery {
  using Result = GroupListResult;
  static constexpr size_t kExaminedMax = 10'000;
  // With an order: the groups that are compared, and for kAge, those beyond `limit` whose next job
  // is read.
  static constexpr size_t kRankedMax = 125'000;
  static constexpr size_t kSpareCandidates = 200;

  std::string queue = {};
  std::string name = {};  // only this one; empty: any
  std::string prefix = {};
  std::string after = {};
  bool only_waiting = false;  // then a page may be empty, and still have `more`
  uint32_t limit = 100;       // [1, 1000]
  bool stale = false;
  bool only_overridden = false;  // pages are as with only_waiting
  // Unless kName, the result has the first groups by RankOfGroup, and `more` means that a limit may
  // have hidden some of them.
  GroupOrder order = GroupOrder::kName;
};
struct QueueQuery {
  using Result = QueueResult;
  std::string queue;
  bool stale = false;
};
// Queues over all shards in byte order of their names, after `after` (exclusive).
struct QueueListQuery {
  using Result = QueueListResult;
  std::string after;
  std::string prefix;
  uint32_t limit = 100;  // [1, 1000]
  bool stale = false;
  bool partial = false;
};
// Counts over all shards.
struct TotalsQuery {
  using Result = TotalsResult;
  bool stale = false;
};
// How far this node's replica of each shard is.
struct ReplicasQuery {
  using Result = ReplicasResult;
  static constexpr bool stale = true;
};
// The cluster's record (PutClusterRecordCommand).
struct ClusterRecordQuery {
  using Result = ClusterRecordResult;
  bool stale = false;
};
// A page of catalog rows or schedules ends once it has this many bytes.
inline constexpr size_t kRowPageBytesMax = 1 << 20;
// The catalog's rows (PutCatalogCommand) whose keys begin with `prefix`, in byte order.
struct CatalogQuery {
  using Result = CatalogResult;
  std::string prefix = {};
  std::string after = {};  // exclusive
  uint32_t limit = 1000;   // [0, 1000]; 0: only the stamp
  bool stale = false;
  ShardId shard = {};  // each has its own catalog
};
// One schedule, or kScheduleNotFound.
struct ScheduleQuery {
  using Result = ScheduleResult;
  std::string queue = {};
  std::string name = {};
  bool stale = false;
};
// Schedules in order of (queue, name).
struct ScheduleListQuery {
  using Result = ScheduleListResult;
  std::string queue = {};  // empty: of all queues
  ScheduleKey after = {};  // exclusive
  uint32_t limit = 100;    // [1, 1000]
  bool stale = false;
  bool partial = false;
};
// Batches in order of (queue, name).
struct BatchListQuery {
  using Result = BatchListResult;
  std::string queue = {};        // empty: of all queues
  std::string name = {};         // with a queue: only this one, or kBatchNotFound
  std::string after_queue = {};  // with after_name; exclusive
  std::string after_name = {};
  bool only_running = false;  // open or closed
  uint32_t limit = 100;       // [1, 1000]
  bool stale = false;
  bool partial = false;
};
// The outbox's lanes that have outbox entries, those that have waited longest first.
struct LaneListQuery {
  using Result = LaneListResult;
  // Empty: of all queues. kStoppingTarget: the lanes with that target, which no other list has.
  std::string source = {};
  uint32_t limit = 1000;  // [1, 1000]
  bool stale = false;
};
// Ends when the standbys have all that the shard had committed before the call, or have been
// skipped (replication/node/standby_watch.h). Only the shard's leader answers.
struct StandbyBarrierQuery {
  using Result = ResultWith<QueryStatus>;
  static constexpr bool stale = false;
  ShardId shard = {};
  bool is_urgent = false;  // a slow standby is skipped sooner
};
using Query =
    std::variant<JobQuery, JobListQuery, QueueQuery, QueueListQuery, TotalsQuery, ReplicasQuery,
                 ClusterRecordQuery, CatalogQuery, ScheduleQuery, ScheduleListQuery, GroupListQuery,
                 BatchListQuery, LaneListQuery, JobKeyQuery, StepListQuery, StandbyBarrierQuery>;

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
