// The machine's durable records other than jobs, as plain data.
//
// server/engine/codec/row_codec.h has their stored form.

#ifndef HOLDFAST_QUEUE_MODEL_RECORDS_H_
#define HOLDFAST_QUEUE_MODEL_RECORDS_H_

#include <cstdint>
#include <string>
#include <variant>

#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/push.h"
#include "queue/model/queue_options.h"
#include "queue/model/sparse.h"

namespace holdfast {

// The token bucket of a queue with a rate limit (hand_out_limits.h).
struct RateBucket {
  uint64_t level = 0;  // as of `time`
  LogTime time = {};   // of the last hand-out or change of the limit
  LogTime wake = {};   // when waiting reserves are woken next; 0: not planned

  bool operator==(const RateBucket&) const = default;
};

// What a lane of the outbox (outbox.h) has beyond a queue's record.
struct LaneState {
  LogTime waiting_since = {};  // since when it has had outbox entries without any arriving
  LogTime arrived = {};        // the departure of the last outbox entry that has arrived
  OutcomeCode refusal = OutcomeCode::kOk;  // of the last outbox entry that was tried

  bool operator==(const LaneState&) const = default;
};

// The records of a queue's finished jobs (history.h).
struct HistoryTotals {
  uint64_t jobs = 0;
  uint64_t bytes = 0;

  bool operator==(const HistoryTotals&) const = default;
};

// What few queues need, from kLevelOfDraining on.
struct QueueFlow {
  uint64_t total_expired = 0;
  uint64_t waiting_letters = 0;  // live jobs with Job::awaits_outbox
  uint64_t oversized_bytes = 0;  // the part of QueueRecord::bytes from jobs with Job::is_oversized
  // Of a lane that is held: the last transfer that may carry its outbox entries (DiscardCommand).
  uint64_t fence = 0;
  uint64_t suspended = 0;  // live jobs that IsSuspended
  // From kLevelOfWaits on.
  uint64_t timed = 0;                  // those of them that HasWakeTime
  uint64_t set_aside = 0;              // live jobs that IsSetAside
  uint64_t total_unread_messages = 0;  // of the jobs that have ended, unless by a purge
  // From kLevelOfPending on. Stored and hashed only while the queue has such jobs.
  uint64_t pending = 0;                      // live jobs that IsPending
  LogTime pending_check = LogTime::Never();  // none of them times out earlier

  // False if the counts of level 8 are 0. They are then not stored or hashed.
  bool has_wait_counts() const {
    return (timed | set_aside | total_unread_messages | pending) != 0;
  }
  bool operator==(const QueueFlow&) const = default;
};

// The jobs that a retiming visits, in this order. The numbers are stored.
enum class RetimingStage : uint8_t {
  kReserved = 0,  // first, because a restore makes them ready without rewriting them
  kBuried = 1,
  kDelayed = 2,
  kReady = 3,    // after kDelayed, because a job may become ready at its old time until then
  kOverdue = 4,  // none: a new delay waits until the jobs that are due have become ready
};

// A new retention or delay that has not reached all jobs of its queue yet (retiming.h).
struct Retiming {
  JobId ttl_end = {};    // `ttl` applies to the jobs with lower ids. 0: to none
  LogDuration ttl = {};  // 0: none
  // The queue's ttl option was `known_ttl` from `known_since` until the change.
  LogDuration known_ttl = {};
  LogTime known_since = {};
  JobId delay_end = {};  // the same for `delay`
  LogDuration delay = {};
  LogDuration earlier_delay = {};  // the longest that the queue may have given these jobs
  LogTime delay_changed = {};      // the first change of the delay in this pass
  LogTime last_due = {};           // jobs created up to then were due at a change, and stay so
  RetimingStage stage = RetimingStage::kReserved;
  SetKey next = {};           // where the pass continues in that stage's set
  LogTime served = {};        // the last step of the pass
  bool only_extends = false;  // `ttl` shortens no job's life

  bool operator==(const Retiming&) const = default;
};

// `stage` and `only_extends`, as they are stored.
inline uint8_t PackedStageOf(const Retiming& rule) {
  return static_cast<uint8_t>(static_cast<int>(rule.stage) | (rule.only_extends ? 0x80 : 0));
}
// False if there is no such stage.
inline bool SetPackedStage(uint8_t packed, Retiming* rule) {
  rule->stage = static_cast<RetimingStage>(packed & 0x7f);
  rule->only_extends = (packed & 0x80) != 0;
  return rule->stage <= RetimingStage::kOverdue;
}

struct QueueRecord {
  QueueId id;
  std::string name;
  QueueOptions options;
  bool has_options = false;  // options were put: the queue stays although empty
  LogTime created;
  LogTime paused_until;  // 0: not paused; Never(): until resumed
  LogDuration pause;     // as asked for
  LogTime idle_since;    // when it became empty; unset while it holds jobs
  // Lower bound of the earliest due, expiry or dedup end in any of its sets; Never() if none.
  LogTime deadline = LogTime::Never();
  uint32_t epochs[5] = {};           // by SetKind kReady..kTtl; a purge raises them
  uint64_t counts[kJobStates] = {};  // live jobs by state
  uint64_t urgent = 0;               // ready with priority < 1024
  uint64_t ttl_count = 0;            // members of kTtl
  uint64_t dedup_count = 0;          // entries of kDedup
  uint64_t bytes = 0;                // payloads and failure texts of live jobs
  uint64_t hash_by_state[kJobStates] = {};
  // Totals since the queue came to be.
  uint64_t total_enqueued = 0;
  uint64_t total_deleted = 0;
  uint64_t total_timeouts = 0;
  uint64_t total_pauses = 0;
  // From feature level 5 on.
  uint64_t total_failed = 0;  // releases as failed; expired leases are in total_timeouts
  uint64_t total_buried = 0;  // for any reason
  LogTime held_until = {};    // 0: no hold
  RateBucket bucket = {};
  uint64_t schedule_bytes = 0;  // as ScheduleTable::BytesOf counts; 0: it has no schedules
  LogTime paused_since = {};    // 0: not paused, or not known
  std::string pause_reason = {};
  Sparse<GroupTotals> groups = {};  // empty if and only if it has none
  Sparse<LaneState> lane = {};      // empty unless this is a lane, which users never see
  SharedPushRow push = nullptr;     // nullptr unless this is a push queue
  // Set only in the answers of queries, from the queue's history. Neither stored nor hashed.
  Sparse<HistoryTotals> finished = {};
  // The last change of its options; rises with each. 0: none since its creation, or since the shard
  // reached kLevelOfRevisions.
  LogTime changed = {};
  JobId keys_from = {};  // a purge has ended the dedup windows of all jobs with lower ids
  Sparse<QueueFlow> flow = {};
  Sparse<Retiming> retiming = {};  // empty unless one is under way
};
// False if its flow is all 0. That is then not stored or hashed.
inline bool HasFlow(const QueueRecord& queue) {
  return !queue.flow.empty() && *queue.flow != QueueFlow();
}

// False if `changed` and `keys_from` are 0. They are then not stored or hashed.
inline bool HasChangeMarks(const QueueRecord& queue) {
  return (queue.changed.micros() | queue.keys_from.value()) != 0;
}

// A digest of the queue's identity, its options and the time of their last change. So an earlier
// revision does not come back with earlier options, a new queue of that name, or a restore.
// Not 0, and below 2^53. Revisions have no order.
QueueRevision RevisionOf(const QueueRecord& queue);
inline LogTime ChangeTimeOf(const QueueRecord& queue) {
  return queue.changed == LogTime() ? queue.created : queue.changed;
}
// Whether a command that asks for `revision` may run. `queue` is nullptr if it is missing.
inline bool MeetsRevision(const QueueRecord* queue, QueueRevision revision) {
  return revision == QueueRevision() || (queue != nullptr && RevisionOf(*queue) == revision);
}

// True if a purge has ended this dedup entry. It stays stored until it expires.
inline bool IsForgottenKey(const QueueRecord& queue, JobId job, LogTime expires) {
  return job < queue.keys_from && expires != LogTime::Never();
}

// False if all fields of feature level 5 have their defaults. They are then not stored or hashed.
inline bool HasLevel5Fields(const QueueRecord& queue) {
  return (queue.total_failed | queue.total_buried | queue.schedule_bytes) != 0 ||
         queue.held_until != LogTime() || !queue.options.max_rate.none() ||
         queue.options.alert_age != LogDuration() || queue.paused_since != LogTime();
}

// What the entry of a naming key knows about its job, from kLevelOfLiveKeys on (naming_keys.h). All
// 0 for other entries, and then not stored.
struct KeyNote {
  static constexpr uint64_t ContentBitsOf(uint64_t content) { return content >> 3; }

  // ContentBitsOf its job, while that holds the entry. With `left_unfinished`, it is instead the id
  // of the last batch that has counted the job, or 0.
  uint64_t content : 61 = 0;
  uint64_t outlasts_window : 1 = 0;  // it stops equal jobs for as long as its job has not started
  uint64_t was_cancelled : 1 = 0;    // its job had started, and was then removed without finishing
  uint64_t left_unfinished : 1 = 0;  // its job has left the queue, and was not done

  void SetUnfinished(BatchId counted_by) {
    content = counted_by.value();
    left_unfinished = 1;
  }
  // True if a duplicate in this strict batch counts as a failed job.
  bool FailsBatch(BatchId batch) const { return left_unfinished != 0 && content != batch.value(); }

  // As it is stored.
  uint64_t Pack() const {
    return uint64_t{content} << 3 | uint64_t{left_unfinished} << 2 |
           uint64_t{outlasts_window} << 1 | uint64_t{was_cancelled};
  }
  static KeyNote Unpack(uint64_t bits) {
    return {bits >> 3, (bits >> 1) & 1, bits & 1, (bits >> 2) & 1};
  }
  bool operator==(const KeyNote&) const = default;
};

struct DedupRecord {
  QueueId queue;
  std::string key;
  JobId job;
  LogTime expires;  // Never(): its job holds it, and frees it
  // Not 0: the job holds it with DedupScope::kNaming, and it stops duplicates only until then.
  LogTime window_end = {};
  KeyNote note = {};
};
struct DedupRef {
  QueueId queue;
  std::string key;
};

// Small rows: one per thing, all in memory.
struct GlobalsKey {};
struct HolderKey {
  Holder holder;
};
struct NodeFloorKey {
  NodeId node;
};
// In the order in which they end: what is new is stored behind all others, and what has ended is a
// run at the front.
struct RequestKey {
  LogTime expires;
  uint64_t digest_high = 0;
  uint64_t digest_low = 0;

  auto operator<=>(const RequestKey&) const = default;
};
struct SessionKey {
  SessionId session;
};
struct SessionOutcomeKey {
  SessionId session;
  uint64_t sequence = 0;
};
// A set whose members all ended at once and wait to be collected.
struct GraveKey {
  SetRef set;
};
struct ClusterRecordKey {};
struct CatalogKey {
  std::string key;
};
struct ScheduleKey {
  std::string queue = {};
  std::string name = {};

  auto operator<=>(const ScheduleKey&) const = default;
};
struct OutboxKey {};
// Between this shard and `peer`, which may be this one.
struct ChannelKey {
  ShardId peer;
};
struct BatchKey {
  BatchId batch;
};
using SmallRowKey = std::variant<GlobalsKey, HolderKey, NodeFloorKey, RequestKey, SessionKey,
                                 SessionOutcomeKey, GraveKey, ClusterRecordKey, CatalogKey,
                                 ScheduleKey, OutboxKey, ChannelKey, BatchKey>;

struct GlobalsRow {
  uint32_t machine_version = 1;  // the shard's feature level (feature_level.h)
  uint64_t next_sequence = 1;
  uint64_t next_queue = 1;
  uint64_t next_session = 1;
  LogTime now;
  Settings settings;
  RetryPolicy default_retry = {};  // of queues that have none; RetryPolicy(): no limit, no wait
  uint64_t last_version = 0;       // drawn for a catalog row or a schedule
  // A lost cluster may have issued the tokens up to this one. They name no lease, and each hand-out
  // gets a higher one. Only a recovery sets it, in the stored row.
  LeaseToken token_floor = {};
};
struct HolderRow {
  uint64_t closed = 0;  // 0: open; else its turn among the closed ones, later ones being larger
  uint64_t held = 0;    // members of its kHeld set
  // Of these, the ones on their last try. Once it is closed or has left, how many there were at
  // that moment. 0 if it was closed in an orderly way.
  uint64_t last_tries = 0;
  // It still holds jobs after HolderEnd::kLost, or, if it is open, after HolderEnd::kLeft.
  bool lost = false;
};
struct NodeFloorRow {
  uint64_t lost_incarnation = 0;  // holders of this and earlier incarnations are closed
};
// Whose requests count together (request_share.h). 0: nobody's, below kLevelOfRequestShares.
using RequestShare = StrongInt<struct RequestShareTag, uint64_t>;
struct RequestRow {
  Outcome outcome;
  RequestShare share = {};
  uint64_t sequence = 0;  // the highest number of a series or slot; 0: a single request
  bool is_slot = false;
  uint64_t content = 0;  // see RequestContentOf; 0: not compared. Only without a sequence

  bool is_series() const { return sequence != 0 && !is_slot; }
};
struct SessionRow {
  LogDuration idle_limit;
  LogTime expires;
  uint64_t floor = 0;
};
struct SessionOutcomeRow {
  Outcome outcome;
};
struct GraveRow {
  uint64_t members = 0;  // left to collect
};
struct ClusterRecordRow {
  uint64_t version = 0;  // how often it was changed
  std::string record;
};
struct CatalogRow {
  uint64_t version = 0;  // rises with each write; never reused, even after a delete
  std::string value = {};

  bool operator==(const CatalogRow&) const = default;
};
struct ScheduleRow {
  uint64_t version = 0;    // rises with each put; unique in the shard and never reused
  std::string spec = {};   // opaque: when to tick, and which job to enqueue
  LogTime next = {};       // of the next tick; Never(): paused
  LogDuration shift = {};  // opaque: next + shift is the time of day
  LogTime last_tick = {};  // of last_job
  JobId last_job = {};
  uint64_t runs = 0;
  uint64_t missed = 0;
  uint64_t skipped = 0;  // ticks whose job was deduplicated

  bool operator==(const ScheduleRow&) const = default;
};
// A shard that has never used its outbox has no such row.
struct OutboxRow {
  // Outbox entries, and the bytes of their payloads and failure records (Outbox::HasRoom).
  uint64_t jobs_max = 100'000;
  uint64_t bytes_max = uint64_t{1} << 30;
  LogTime last_departure = {};
  LogTime paused_until = {};
  uint64_t traffic = 0;  // deliveries and acknowledgements that have changed this shard

  bool operator==(const OutboxRow&) const = default;
};
struct ChannelRow {
  uint64_t acknowledged = 0;  // the last transfer to the peer whose outcome is logged here
  Outcome received = {};      // of the last transfer from the peer (DeliverCommand)
};
using SmallRow = std::variant<GlobalsRow, HolderRow, NodeFloorRow, RequestRow, SessionRow,
                              SessionOutcomeRow, GraveRow, ClusterRecordRow, CatalogRow,
                              ScheduleRow, OutboxRow, ChannelRow, BatchRow>;

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_RECORDS_H_
