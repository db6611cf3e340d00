// The job record and the words it is made of: what the machine knows of a job.
//
// The machine never sees a body: body, attributes and dedup key travel as an opaque *payload*
// under the job's id; the record carries only the payload's length and digest.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_H_
#define HOLDFAST_QUEUE_MODEL_JOB_H_

#include <bit>
#include <cstdint>

#include "base/types.h"
#include "queue/model/failure_record.h"

namespace holdfast {

enum class JobState : uint8_t {
  kReady = 0,     // may be handed out; ordered by (priority, PlaceOf)
  kDelayed = 1,   // becomes ready at `due`; ordered by (due, id)
  kReserved = 2,  // leased until `due`; ordered by (due, id)
  kBuried = 3,    // set aside at `due`; ordered by (due, id), but see letter_order.h
};
inline constexpr int kJobStates = 4;
// Outbox entries and finished jobs are stored, counted and listed in this state, in hidden queues.
inline constexpr JobState kHiddenState = JobState::kBuried;

enum class BuriedReason : uint8_t {
  kNone = 0,
  kByWorker = 1,           // a worker said bury
  kAttemptsExhausted = 2,  // the queue's retry policy ran out
  kExpired = 3,            // its ttl ended and the queue keeps expired jobs
};

// How long a dedup key counts. A job that has lost its key never gets it back.
//
// From kLevelOfExactReturns on, a reserved job keeps a kWaiting key *in reserve*, in case the
// hand-out is undone. Such a key stops no enqueue: the next job with that key takes it. It ends
// with the lease, unless the job returns undelivered.
enum class DedupScope : uint8_t {
  kWindow = 0,   // for the dedup window, whatever happens to the job
  kWaiting = 1,  // until the job is first handed out, buried or gone
  kDone = 2,     // while the job is ready, delayed or reserved
  kNaming = 3,   // as kWindow, but it names the job until that leaves its queue (naming_keys.h)
};

// A node can lose only the incarnations below this one.
inline constexpr uint64_t kNeverLost = uint64_t{1} << 62;

// Who holds a lease on behalf of whom: one connection or stream of one run of a node.
// Never reused. node 0: no holder (a unary reserve; the lease ends by settling or expiry only).
struct Holder {
  NodeId node;
  uint64_t incarnation = 0;  // rises with each start of the node, and when it was judged lost
  uint64_t n = 0;            // distinct within an incarnation. Its high bits are flags

  bool none() const { return node == NodeId(); }
  auto operator<=>(const Holder&) const = default;

  // True if it is notified of each end of its leases (Machine::EndedLease), even by settling.
  bool hears_all_ends() const { return n >= kHearsAllEnds; }
  void HearAllEnds() { n |= kHearsAllEnds; }

  // True for a basic worker. It hears the notices of a NotifyHolderCommand, and runs its jobs side
  // by side, so it gets one job of a run at a time (group_rules.h).
  bool has_slots() const { return (n & (kReportable | kHasSlots)) == kHasSlots; }
  void GiveSlots() { n |= kHasSlots | kHearsAllEnds; }

  // The holder that takes over this one's abandoned leases (lost_jobs.h). Nobody listens to it.
  Holder Abandoned() const { return {node, incarnation, n | kAbandoned}; }
  bool is_abandoned() const { return (n & kAbandoned) != 0; }

  // The number of a holder whose worker may report its leases (ReportCommand). It comes from the
  // digest of the stream's secret, so that any node can check a report.
  static constexpr uint64_t ReportableNumber(uint64_t digest) {
    return kReportable | digest % kReportable;
  }
  bool is_reportable() const {
    return outlives_node() && (n & (kAbandoned | kKept | kReportable)) == kReportable;
  }
  // The same for a holder with slots, before GiveSlots. Never 0.
  static constexpr uint64_t NumberWithSlots(uint64_t digest) {
    return digest % kHasSlots == 0 ? 1 : digest % kHasSlots;
  }
  // True if a report can close it from kLevelOfTakeovers on: a basic call, or its Abandoned().
  bool can_be_taken_over() const { return outlives_node() && has_slots() && (n & kKept) == 0; }
  // The holder that takes over this one's reported leases. Nobody listens to it.
  Holder Kept() const { return {node, incarnation, n | kKept}; }
  // Undoes Abandoned and Kept.
  Holder Original() const { return {node, incarnation, n & ~(kAbandoned | kKept)}; }

  // True if its leases continue when its node is lost.
  bool outlives_node() const { return incarnation >= kNeverLost; }
  // The incarnation of such holders. `start` counts the node's starts.
  static constexpr uint64_t OutlivingIncarnation(uint64_t start) { return kNeverLost + start; }

 private:
  static constexpr uint64_t kHearsAllEnds = uint64_t{1} << 62;
  static constexpr uint64_t kAbandoned = uint64_t{1} << 61;
  static constexpr uint64_t kKept = uint64_t{1} << 60;
  static constexpr uint64_t kReportable = uint64_t{1} << 59;
  static constexpr uint64_t kHasSlots = uint64_t{1} << 58;
};
// A node, and which incarnation of it.
struct NodeRun {
  NodeId node;
  uint64_t incarnation = 0;
  auto operator<=>(const NodeRun&) const = default;
};

// Names a group (group_record.h) within its shard. Never reused. 0: none.
using GroupId = StrongInt<struct GroupIdTag, uint64_t>;

// Names a batch (batch_record.h) within its shard. Never reused. 0: none.
using BatchId = StrongInt<struct BatchIdTag, uint64_t>;

// A job's batch, or a child's parent. They share one stored number, because a child has no batch.
// Kinship::depth says which it is: for a job of unknown kind, use BatchOf or ParentOf.
class BatchOrParent {
 public:
  constexpr BatchOrParent() = default;

  static BatchOrParent OfBatch(BatchId batch) { return BatchOrParent(batch.value()); }
  BatchId batch() const { return BatchId(id_); }

  static BatchOrParent OfParent(JobId parent) { return BatchOrParent(parent.value()); }
  JobId parent() const { return JobId(id_); }

  // Only for the codec and the state hash.
  static BatchOrParent FromStored(uint64_t stored) { return BatchOrParent(stored); }
  uint64_t stored() const { return id_; }

  bool none() const { return id_ == 0; }
  bool operator==(const BatchOrParent&) const = default;

 private:
  explicit BatchOrParent(uint64_t id) : id_(id) {}

  uint64_t id_ = 0;
};

// Why a job is an outbox entry (outbox.h). The numbers are stored.
enum class Travel : uint8_t {
  kNone = 0,      // it is in a queue
  kFollowUp = 1,  // it has never been in one. Its payload is an encoded AddressedJob
  kMove = 2,      // a job from another queue
  kLetter = 3,    // a dead letter
  kResult = 4,    // a child that has ended, on its way to its parent (workflow.h)
  kEnding = 5,    // a parent that has ended, until its children's cancels are sent
};

// How a job left its queue. The numbers are stored.
enum class Ending : uint8_t {
  kNone = 0,
  kDone = 1,
  kCancelled = 2,  // deleted by id, or with its batch
  kExpired = 3,
  kLetter = 4,
  kMoved = 5,
  kReplaced = 6,
  // These two leave no record.
  kPurged = 7,   // or its queue was deleted
  kUnknown = 8,  // a waiter has found the job gone
  kFailed = 9,   // a child, in place of a burial
};

// How a job belongs to its batch. The numbers are stored. A *member* is in the batch's set, so a
// cancel of the batch deletes it.
enum class BatchTie : uint8_t {
  kPending = 0,  // a member that the batch waits for
  kFailed = 1,   // a member that has counted as failed: buried in a strict batch, or kicked
  kNamed = 2,    // it has counted as failed, and only names the batch
  // The batch waits for it, but does not cancel it. It is cancelled already (Job::is_cancelled), or
  // was adopted by a batch that is strict by default.
  kStopping = 3,
};

// A job's part in a workflow (workflow.h). All 0 for most jobs, and then not stored or hashed.
struct Kinship {
  uint32_t steps : 16 = 0;  // rows
  uint32_t open_children : 10 = 0;
  uint32_t depth : 4 = 0;         // below its root; 0: it is no child
  uint32_t has_strays : 1 = 0;    // children may exist that open_children does not count
  uint32_t stays_buried : 1 = 0;  // a child that does not end when it fails
  uint32_t step_bytes = 0;

  bool empty() const { return std::bit_cast<uint64_t>(*this) == 0; }
  bool operator==(const Kinship&) const = default;
};
// As it is stored and hashed.
inline uint64_t PackKinship(const Kinship& kin) {
  return uint64_t{kin.steps} | uint64_t{kin.open_children} << 16 | uint64_t{kin.depth} << 26 |
         uint64_t{kin.has_strays} << 30 | uint64_t{kin.stays_buried} << 31 |
         uint64_t{kin.step_bytes} << 32;
}
inline Kinship UnpackKinship(uint64_t bits) {
  const auto low = static_cast<uint32_t>(bits);
  return {.steps = low & 0xffff,
          .open_children = (low >> 16) & 0x3ff,
          .depth = (low >> 26) & 0xf,
          .has_strays = (low >> 30) & 1,
          .stays_buried = low >> 31,
          .step_bytes = static_cast<uint32_t>(bits >> 32)};
}

// More of that, from kLevelOfWaits on. All 0 for most jobs, and then not stored or hashed.
struct FlowMarks {
  uint16_t is_suspended : 1 = 0;      // by a Wait; use IsSuspended
  uint16_t needs_waits : 1 = 0;       // only a reserve with knows_waits may lease it
  uint16_t resends_children : 1 = 0;  // it was kicked with open children, which may be lost
  uint16_t has_on_abort : 1 = 0;
  uint16_t awaits_descendants : 1 = 0;  // its end is reported only after they have stopped
  uint16_t has_kept_steps : 1 = 0;      // of failed children
  uint16_t unread_messages : 10 = 0;

  bool empty() const { return std::bit_cast<uint16_t>(*this) == 0; }
  bool operator==(const FlowMarks&) const = default;
};
// As they are stored and hashed.
inline uint32_t PackFlowMarks(FlowMarks marks) {
  return static_cast<uint32_t>(marks.is_suspended | marks.needs_waits << 1 |
                               marks.resends_children << 2 | marks.has_on_abort << 3 |
                               marks.awaits_descendants << 4 | marks.has_kept_steps << 5 |
                               marks.unread_messages << 6);
}
inline FlowMarks UnpackFlowMarks(uint32_t bits) {
  const auto bit = [bits](int place) { return static_cast<uint16_t>((bits >> place) & 1); };
  return {
      bit(0), bit(1), bit(2), bit(3), bit(4), bit(5), static_cast<uint16_t>((bits >> 6) & 0x3ff)};
}

// Plain data, trivially copyable; its stored form is server/engine/codec/row_codec.h.
// The comments describe a job in its queue. job_views.h has the other meanings of the fields.
struct Job {
  JobId id;
  QueueId queue;
  JobState state = JobState::kReady;
  BuriedReason buried_reason : 2 = BuriedReason::kNone;
  bool last_try : 1 = false;  // use AsReserved
  // Not kWindow: the job holds a dedup entry that expires Never().
  DedupScope key_scope : 2 = DedupScope::kWindow;
  bool defers_letter : 1 = false;  // its last hand-out had ReserveCommand::defers_letters
  bool has_arrived : 1 = false;    // reserved, and its worker is known to have it (lost_jobs.h)
  FlowMarks flow = {};
  uint32_t priority = 0;
  // The purge epoch of its state's set when it entered the set: an older epoch than the
  // queue's is a job that a purge has ended and that only waits to be collected.
  uint32_t epoch = 0;
  uint32_t losses = 0;    // hand-outs that ended with a lost connection, since the same moment as
                          // `attempts`
  LogTime due;            // meaning by state, above; when ready, see PlaceOf
  LogTime created;        // log time of its enqueue
  LogTime expires;        // end of its ttl; Never() without one
  LogDuration lease;      // how long a reserve leases it unless the reserve says otherwise
  LogDuration delay;      // the delay last asked for
  LeaseToken token;       // hand-outs, never reset
  uint32_t attempts = 0;  // hand-outs since enqueue or the last kick out of buried
  uint32_t failures = 0;  // failed releases and lease expiries since then
  // beanstalkd's five counters.
  uint32_t reserves = 0;
  uint32_t timeouts = 0;
  uint32_t releases = 0;
  uint32_t buries = 0;
  uint32_t kicks = 0;
  uint32_t payload_size_bytes = 0;
  uint64_t payload_digest = 0;
  Holder holder;              // of the current lease
  LogDuration current_lease;  // length of the current lease; what a touch renews
  [[no_unique_address]] FailureTally failure_records = {};  // the next two fill its padding
  Travel travel = Travel::kNone;
  bool is_letter : 1 = false;  // it arrived as a dead letter, so only a chain makes it one again
  bool awaits_outbox : 1 = false;  // buried, and becomes a dead letter when the outbox has room
  bool is_oversized : 1 = false;  // it arrived above its queue's max_bytes, and is exempt from that
  bool is_cancelled : 1 = false;  // reserved, and finishes with its lease (CancelMode::kWait)
  BatchTie tie : 2 = BatchTie::kPending;
  bool has_own_ttl : 1 = false;  // no new retention of its queue applies to it (retiming.h)
  // Its last delivered lease ended by expiry or with its holder, and its worker has not settled it
  // since. Set from kLevelOfLapsedLeases on. Use IsLapsedLease.
  bool has_lapsed : 1 = false;
  // When the current lease took a rate token, of its queue or its group. 0: it took none, or began
  // below kLevelOfExactReturns.
  LogTime charged = {};
  GroupId group = {};
  // See `tie`. The batch may be gone, unless it waits for the job. An outbox entry joins it on
  // arrival.
  BatchOrParent part_of = {};
  // See history.h for most of the rest. ReserveCommand::notes_start also sets the two times.
  uint32_t keep_seconds : 24 = 0;  // that the job itself asks for
  // Of a finished job, and of an outbox entry that becomes one when it has arrived.
  Ending ending : 4 = Ending::kNone;
  // Undelivered hand-outs since a delivered one last ended, up to kUndeliveredMax.
  uint8_t undelivered : 3 = 0;
  bool needs_target : 1 = false;  // of an outbox entry (outbox.h)
  uint32_t note_bytes = 0;        // BytesOf its note (job_note.h); 0: it has none
  LogTime first_started = {};     // its first hand-out, if it kept a record then; else 0
  // Its last hand-out, if it kept a record then, or that lease was renewed, or a holder with slots
  // has let it lapse; else 0.
  LogTime started = {};
  Kinship kin = {};
};

inline constexpr uint8_t kUndeliveredMax = 7;

// True if this is the token of the job's last delivered hand-out, and that attempt still counts.
inline bool IsLatestToken(const Job& job, LeaseToken token) {
  if (job.state == JobState::kReserved) return job.token == token;
  return job.attempts > 0 && job.undelivered < kUndeliveredMax &&
         job.token.value() - job.undelivered == token.value();
}

// True if the worker with this token may still finish the job: its lease has lapsed, and the job
// has not been delivered again. The job may be buried, or may have been kicked.
inline bool IsLapsedLease(const Job& job, LeaseToken token) {
  return job.has_lapsed && job.state != JobState::kReserved && job.undelivered < kUndeliveredMax &&
         job.token.value() - job.undelivered == token.value();
}

// The three small bit-fields, as they are stored and hashed.
inline uint8_t EndingByteOf(const Job& job) {
  return static_cast<uint8_t>(static_cast<int>(job.ending) | job.undelivered << 4 |
                              static_cast<int>(job.needs_target) << 7);
}
inline void SetEndingByte(uint8_t byte, Job* job) {
  job->ending = static_cast<Ending>(byte & 0xf);
  job->undelivered = (byte >> 4) & kUndeliveredMax;
  job->needs_target = (byte >> 7) != 0;
}

// The bit-fields from `is_letter` to `tie`, as they are stored and hashed. They take six bits.
inline uint8_t MarksOf(const Job& job) {
  return static_cast<uint8_t>(
      static_cast<int>(job.is_letter) | static_cast<int>(job.awaits_outbox) << 1 |
      static_cast<int>(job.is_oversized) << 2 | static_cast<int>(job.is_cancelled) << 3 |
      static_cast<int>(job.tie) << 4);
}
inline constexpr uint8_t kMarksMax = 63;
inline void SetMarks(uint8_t marks, Job* job) {
  job->is_letter = (marks & 1) != 0;
  job->awaits_outbox = (marks & 2) != 0;
  job->is_oversized = (marks & 4) != 0;
  job->is_cancelled = (marks & 8) != 0;
  job->tie = static_cast<BatchTie>((marks >> 4) & 3);
}

inline bool HasGroup(const Job& job) { return job.group != GroupId(); }
inline bool IsOutboxEntry(const Job& job) { return job.travel != Travel::kNone; }
// True of the record of a finished job.
inline bool IsFinished(const Job& job) {
  return job.ending != Ending::kNone && !IsOutboxEntry(job);
}
// True of outbox entries and finished jobs, which no command can name.
inline bool IsHidden(const Job& job) { return IsOutboxEntry(job) || job.ending != Ending::kNone; }
inline bool IsBuried(const Job& job) { return job.state == JobState::kBuried && !IsHidden(job); }
// False if the fields from `keep_seconds` on are all 0. They are then not stored or hashed.
inline bool HasHistoryFields(const Job& job) {
  // Compilers turn these tests of adjacent bit-fields into one.
  return job.keep_seconds != 0 || job.ending != Ending::kNone || job.undelivered != 0 ||
         job.needs_target ||
         (job.note_bytes | job.first_started.micros() | job.started.micros()) != 0;
}
// When its lease began. REQUIRES: it is reserved.
inline LogTime StartOfLease(const Job& job) {
  return job.started != LogTime() ? job.started : job.due + (LogDuration() - job.current_lease);
}
// 0 for a child.
inline BatchId BatchOf(const Job& job) {
  return job.kin.depth == 0 ? job.part_of.batch() : BatchId();
}
inline bool IsInBatch(const Job& job) {
  return !job.part_of.none() && !IsOutboxEntry(job) && job.kin.depth == 0;
}

inline bool IsBatchMember(const Job& job) { return IsInBatch(job) && job.tie <= BatchTie::kFailed; }
inline bool IsAwaitedByBatch(const Job& job) {
  return IsInBatch(job) && (job.tie == BatchTie::kPending || job.tie == BatchTie::kStopping);
}
// See workflow.h.
inline bool IsSetAside(const Job& job) {
  return job.flow.needs_waits != 0 && job.state == JobState::kDelayed &&
         job.due == LogTime::Never();
}
// True of a job that was given back with a delay or set aside, but not if its sender delayed it.
inline bool WaitsForRetry(const Job& job) {
  return job.state == JobState::kDelayed && (job.reserves > 0 || IsSetAside(job));
}

inline bool HoldsKey(const Job& job) { return job.key_scope != DedupScope::kWindow; }

inline bool IsNamedByKey(const Job& job) { return job.key_scope == DedupScope::kNaming; }

inline bool HoldsKeyInReserve(const Job& job) {
  return job.key_scope == DedupScope::kWaiting && job.state == JobState::kReserved;
}

// What the job adds to its queue's bytes.
inline uint64_t CountedBytesOf(const Job& job) {
  return uint64_t{job.payload_size_bytes} + job.failure_records.bytes() + job.note_bytes +
         job.kin.step_bytes;
}

// A place in one of the machine's ordered sets: sorts by (key, id).
struct SetKey {
  uint64_t key = 0;  // priority, or a LogTime's micros, by the kind of set
  uint64_t id = 0;   // the job's id; in a set of ready jobs, PlaceOf(job)

  auto operator<=>(const SetKey&) const = default;
  static constexpr SetKey Min() { return {}; }
  static constexpr SetKey Max() { return {UINT64_MAX, UINT64_MAX}; }
};

// A job that goes to the back (back_places.h) draws a job id, which no job ever gets, and stands
// there. It keeps that number in `due` for as long as it is ready.
inline bool IsAtBack(const Job& job) {
  return job.state == JobState::kReady && job.due != LogTime();
}
inline void SendToBack(uint64_t place, Job* job) { job->due = LogTime::FromMicros(place); }
// What orders the ready jobs of one priority.
inline uint64_t PlaceOf(const Job& job) {
  return IsAtBack(job) ? job.due.micros() : job.id.value();
}

// In a queue's ready set, the keys of jobs that have a group are their priorities plus this. So the
// others come first, and a queue with a backlog needs no conversion when it gets its first group.
inline constexpr uint64_t kGroupedReadyKeys = uint64_t{1} << 32;
// The place that the job has while it is ready.
SetKey ReadyKeyOf(const Job& job);
// Its place in a list of its state, where ready jobs stand by (priority, PlaceOf).
SetKey ListKeyOf(const Job& job);

// The place of a job's unique key in its queue's kDedup set.
constexpr SetKey KeyPlaceOf(JobId job) { return {LogTime::Never().micros(), job.value()}; }

enum class SetOrder : uint8_t { kAscending, kDescending };

enum class SetKind : uint8_t {
  kReady = 0,  // the four states, same numbers as JobState
  kDelayed = 1,
  kReserved = 2,
  kBuried = 3,
  kTtl = 4,    // ready and delayed jobs that have a ttl, and finished ones, by (expires, id)
  kHeld = 5,   // jobs reserved by one holder, by (0, id)
  kDedup = 6,  // dedup entries of one queue, by (expires, id of the job that made it)
  // The jobs of one group, under the keys that they have in their state's set.
  kGroupReady = 7,
  kGroupDelayed = 8,
  kGroupReserved = 9,
  kGroupBuried = 10,
  kGroupRetries = 11,  // those of kGroupDelayed that wait for a retry
  // The members of these are the groups of one queue.
  kGroups = 12,      // all, by (review, group)
  kTurns = 13,       // those that have a turn, by (priority, rank)
  kGroupWakes = 14,  // those that wait for a time, by (time, group)
  kBatch = 15,       // the members of one batch (BatchTie), by (0, id)
};
inline constexpr int kSetKinds = 16;

constexpr SetKind GroupSetKindOf(JobState state) {
  return static_cast<SetKind>(static_cast<int>(SetKind::kGroupReady) + static_cast<int>(state));
}
constexpr bool HasJobsOfGroup(SetKind kind) {
  return kind >= SetKind::kGroupReady && kind <= SetKind::kGroupRetries;
}
constexpr bool HasGroups(SetKind kind) {
  return kind >= SetKind::kGroups && kind <= SetKind::kGroupWakes;
}
// The state whose purge ends the members of a set. REQUIRES: a state's set, a group's, or kTurns.
constexpr JobState StateOfSet(SetKind kind) {
  if (kind == SetKind::kGroupRetries) return JobState::kDelayed;
  if (kind == SetKind::kTurns) return JobState::kReady;
  const int first = HasJobsOfGroup(kind) ? static_cast<int>(SetKind::kGroupReady) : 0;
  return static_cast<JobState>(static_cast<int>(kind) - first);
}
constexpr bool HasEpoch(SetKind kind) {
  return kind <= SetKind::kBuried || HasJobsOfGroup(kind) || kind == SetKind::kTurns;
}

// Names one ordered set. Which fields count depends on the kind; the others are zero.
struct SetRef {
  SetKind kind = SetKind::kReady;
  QueueId queue = {};  // every kind but kHeld and kBatch
  uint32_t epoch = 0;  // HasEpoch(kind): that of StateOfSet(kind)
  Holder holder = {};  // kHeld
  GroupId group = {};  // HasJobsOfGroup(kind)
  BatchId batch = {};  // kBatch

  auto operator<=>(const SetRef&) const = default;
};

// Everything that a job's places in the ordered sets follow from.
struct JobPlaces {
  QueueId queue;
  JobState state = JobState::kReady;
  bool is_retry = false;  // it has a group, and a kGroupRetries place
  uint32_t epoch = 0;
  SetKey state_key;
  LogTime expires;  // of the kTtl place; Never(): not in that set
  Holder holder;    // of the kHeld place; none(): not in such a set
  GroupId group = {};
  BatchId batch = {};  // of the kBatch place; 0: not in such a set

  auto operator<=>(const JobPlaces&) const = default;
};
JobPlaces PlacesOf(const Job& job);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_H_
