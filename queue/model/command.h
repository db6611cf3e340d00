// Commands: everything that can change a shard's state, as the log carries it.
//
// String views point into the buffer that the command was decoded from, which must outlive
// Machine::Apply; the machine copies what it keeps. Their encoding is server/engine/codec's.
//
// Bounds (the frontends refuse more; the machine answers kInvalidArgument): 1000 jobs, leases or
// ids a command; queue name 1..200 bytes; dedup key 1..255 bytes; 1000 queues a reserve.

#ifndef HOLDFAST_QUEUE_MODEL_COMMAND_H_
#define HOLDFAST_QUEUE_MODEL_COMMAND_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/failure_record.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/job_spec.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "queue/model/pending.h"
#include "queue/model/queue_options.h"
#include "queue/model/request_ids.h"
#include "queue/model/shard_commands.h"
#include "queue/model/workflow.h"

namespace holdfast {

inline constexpr size_t kItemsPerCommandMax = 1000;
inline constexpr size_t kQueueNameBytesMax = 200;
inline constexpr size_t kDedupKeyBytesMax = 255;
inline constexpr size_t kQueuesPerReserveMax = 1000;

// 1..200 bytes of A-Z a-z 0-9 - + / ; . $ _ ( ) and not starting with '-' (beanstalkd's rule).
bool IsValidQueueName(std::string_view name);
// XXH3-64 of the name, modulo the number of shards.
ShardId ShardOfQueue(std::string_view queue, uint32_t shards);

struct LeaseRef {
  JobId job;
  LeaseToken token;
};
using LeaseRefs = absl::InlinedVector<LeaseRef, 1>;

// Which leases a delete, release, touch or bury accepts.
enum class LeaseRule : uint8_t {
  kValid = 0,
  // Also a *late* one: it has ended in any way, but its job is ready or delayed, and has been
  // neither delivered again nor kicked out of buried (IsLatestToken).
  kLatest = 1,
  // Only for a delete; other commands take it for kValid. Any token that the job has had, whatever
  // its state. Another's lease ends as by a delete by id, but at once, and the job is done. A
  // cancelled job is left to its holder, and is not found.
  kIssued = 2,
};

// The batch that the jobs of an enqueue join. It is opened if there is none of that name.
struct BatchChange {
  std::string_view name = {};
  bool close = false;  // ignored if a job is refused
  // The bytes of an AddressedJob, at most kBatchFollowUpBytesMax. Empty: unchanged.
  std::string_view on_success = {};
  std::string_view on_end = {};
  LogDuration keep = {};  // at most kBatchKeepMax; 0: unchanged
  bool strict = false;    // false: unchanged

  bool has_follow_up() const { return !on_success.empty() || !on_end.empty(); }
};

enum class Existence : uint8_t { kRequire = 0, kCreate = 1 };

// Names a queue together with its options (RevisionOf). A command that has one is refused with
// kQueueChanged unless its queue exists and has that revision. This refusal is not remembered under
// a request id, and a request that is remembered is answered whatever its revision. 0: any.
using QueueRevision = StrongInt<struct QueueRevisionTag, uint64_t>;

// Jobs get ids in the order given. All of one command are for one queue. Each job is accepted or
// refused on its own (caps, guards, invalid fields), unless Rejections::is_whole.
//
// With a batch, the outcome's number is its BatchState afterwards. Codes: kTooManyBatches, and
// kBatchClosed unless the command only closes a closed batch again. Item code: kInOtherBatch.
struct EnqueueCommand {
  std::string_view queue;
  absl::InlinedVector<JobSpec, 1> jobs;
  std::optional<BatchChange> batch = std::nullopt;
  Existence existence = Existence::kCreate;  // kRequire: else kQueueNotFound, without items
  bool has_typed_payloads = false;  // only raises the command's level; EnqueueEncoder sets it
  QueueRevision revision = {};      // tested before `existence`
  // Not with a batch, and no job may be buried or have a past. The outcome's number is the token.
  PendingTerms pending = {};
  JobId edits = {};  // not 0: see queue/commands/edit.h. Not with a batch or pending terms
};

// Leases up to `max` jobs, smallest (priority, id) first over all `queues` that are not paused
// and have room (hand_out_limits.h). None there: kNothingReady. From kLevelOfReserveBytes on, it
// stops before the first job that exceeds the ReserveBudget. Within a queue that has groups, they
// take turns (group_rules.h).
struct ReserveCommand {
  absl::InlinedVector<std::string_view, 1> queues;
  uint32_t max = 1;
  Holder holder;
  LogDuration lease;            // 0: each job's own
  QueueRevision revision = {};  // of each of the queues, so there should be only one
  bool notes_start = false;     // sets Job::started, and Job::first_started if that is 0
  // Not 0, and one of the queues has groups: at equal priorities, the n queues that offer a job
  // take turns. They do so in the order of their ids, from number `turn` mod n on, counted from 0.
  uint32_t turn = 0;
  bool knows_waits = false;  // it may lease jobs with FlowMarks::needs_waits (workflow.h)
  // Its jobs become dead letters only at a later reserve (IsDeferredLetter). Set by SQS.
  bool defers_letters = false;
};

// The payloads of one reserve. They fit into a gRPC client's default message limit of 4 MiB.
inline constexpr uint64_t kReserveBytesMax = 3 << 20;

// Counts the payloads of one reserve, in the order of its jobs. The first job always fits.
class ReserveBudget {
 public:
  // False if this job does not fit. The reserve then ends: no later job may pass it.
  bool Take(uint64_t payload_bytes) {
    bytes_ += payload_bytes;
    return jobs_++ == 0 || bytes_ <= kReserveBytesMax;
  }

 private:
  uint64_t bytes_ = 0;
  size_t jobs_ = 0;
};

// Leases one job by id: ready, delayed or buried, in any queue, paused or not. The job of a paused
// group is refused with kRateLimited, and one with FlowMarks::needs_waits with kJobNotFound.
struct ReserveJobCommand {
  JobId job;
  Holder holder;
  LogDuration lease;
};

// Results and the worker's name are stored only for jobs that keep a record (history.h).
struct DeleteCommand {
  LeaseRefs leases;
  std::vector<ResultView> results = {};  // none, or one for each lease
  std::string_view worker = {};          // at most kWorkerNameBytesMax
  LeaseRule rule = LeaseRule::kValid;
  // Also accepts a lease that IsLapsedLease. A release, a bury or a Complete that fails or buries
  // takes that right away, even if it is refused. A buried job counts in its batch as if it had
  // been kicked first. Ignored with the rule kIssued.
  bool accepts_lapsed = false;
};

enum class ReservedJobs : uint8_t { kRefuse = 0, kCancel = 1 };

// Deletes by id without a lease. A reserved job is refused (kReserved) or its lease cancelled.
// If its CancelMode waits, it is only marked, and its item has is_cancelled. Any settlement of that
// job but a touch then finishes it as cancelled, and has the item code kJobNotFound.
struct DeleteJobCommand {
  absl::InlinedVector<JobId, 1> jobs;
  ReservedJobs reserved = ReservedJobs::kRefuse;
  uint32_t keep_seconds = 0;  // raises that of the deleted jobs to this; at most kKeepFinishedMax
  // The jobs are done, with this result. REQUIRES: kRefuse, and no keep_seconds.
  std::optional<ResultView> result = std::nullopt;
};

enum class ReleaseMode : uint8_t {
  kReturn = 0,  // no failure: ready after `delay` (0 if none given)
  kFail = 1,    // counts a failure: the retry policy decides, `delay` overrides its backoff
};

struct ReleaseCommand {
  LeaseRefs leases;
  ReleaseMode mode = ReleaseMode::kReturn;
  std::optional<uint32_t> priority;  // none: unchanged
  std::optional<LogDuration> delay;
  FailureText failure = {};  // recorded with kFail only
  // The queues of the valid leases hand out nothing for this long; [0, kHoldMax]. Never shortens a
  // hold, and leaves a pause alone.
  LogDuration hold = {};
  // The same for the groups of the valid leases. A job without a group waits that long itself.
  LogDuration hold_group = {};
  // A late release counts and records no failure. With kFail and no delay, the job keeps its time.
  LeaseRule rule = LeaseRule::kValid;
  // With kReturn and no delay: if n of a reserved job's attempts, this one included, have counted
  // neither a failure nor a loss, and n > kFreeReleases, the job waits as after its
  // (n - kFreeReleases)-th failure, but without the spread. It still counts none.
  bool backs_off = false;
};
inline constexpr uint32_t kFreeReleases = 2;
inline constexpr LogDuration kHoldMax = LogDuration::Seconds(60 * 60);

// The lease starts anew at this entry's log time, for `lease` (0: as long as it was granted for).
struct TouchCommand {
  LeaseRefs leases;
  LogDuration lease;
  // Becomes each job's note, until its next hand-out or its end. Without a length, it never
  // shortens a lease.
  std::optional<ProgressView> progress = std::nullopt;
  // Each job's token and its `reserves` rise by one, so the old lease is no longer valid.
  // REQUIRES: there is no progress.
  bool new_token = false;
  // A late touch resumes the attempt, with its token and without a holder; a `lease` of 0 is the
  // job's own. That is no hand-out, so pauses, holds and rates do not apply. If all attempts have
  // counted against the job, one failure is taken back. Item codes: kReservedCap, and kLeaseInvalid
  // after an undelivered hand-out, or if the job's group has runs.
  LeaseRule rule = LeaseRule::kValid;
};

struct BuryCommand {
  LeaseRefs leases;
  std::optional<uint32_t> priority;
  FailureText failure = {};  // empty: no record
  LeaseRule rule = LeaseRule::kValid;
  // The job has failed its worker's last attempt. It ends as after its queue's last one, so it can
  // become a dead letter. A reserved job counts and records a failure.
  bool is_exhausted = false;
};

// Undoes a grant that could not be delivered: its attempt, its rate token and the end of its
// waiting key. Only the lease token stays raised.
struct ReturnUndeliveredCommand {
  LeaseRefs leases;
};

enum class KickFrom : uint8_t {
  kBuriedElseDelayed = 0,  // beanstalkd: only buried ones if there are any, else delayed
  kBuried = 1,
  kDelayed = 2,
};

// Makes up to `bound` (capped at kKickMax a command; the outcome's number tells) jobs ready,
// oldest buried or soonest due first. It takes no job that is suspended or set aside. From
// kLevelOfWaits on it skips sleeping ones too, and stops after kSkippedSleepersMax.
struct KickCommand {
  std::string_view queue;
  uint32_t bound = 0;
  KickFrom from = KickFrom::kBuriedElseDelayed;
  bool takes_sleepers = false;
  // Skips a buried job that has a rival (buried_keys.h), or whose key an earlier job of this kick
  // has. It stops after kSkippedDoublesMax.
  bool skips_doubles = false;
};
inline constexpr uint32_t kSkippedSleepersMax = 10'000;
inline constexpr uint32_t kSkippedDoublesMax = 1000;
inline constexpr uint32_t kKickMax = 1000;

struct KickJobsCommand {
  absl::InlinedVector<JobId, 1> jobs;
  // Encoded, and appended to each kicked job. With them, a job is kNotKickable unless it still has
  // this token and has room for them.
  std::vector<std::string_view> steps = {};
  LeaseToken token = {};
  // A buried job that has a rival (buried_keys.h) stays. Its item has kWarningRejected, and the
  // newest rival as its job.
  bool skips_doubles = false;
};

// Nothing is handed out of the queue until `duration` has passed (Max(): until resumed).
// Duration 0 resumes, and ends the holds of the queue and its groups, but no group's pause.
struct PauseQueueCommand {
  std::string_view queue;
  LogDuration duration;
  Existence existence = Existence::kRequire;
  std::string_view reason = {};  // for people; kept while the pause lasts
  bool ends_only_holds = false;  // with the duration 0: the queue's pause stays
};
inline constexpr size_t kPauseReasonBytesMax = 255;

// Ends every job in the given states (bit n = JobState n) at once; the jobs are collected later.
// A lease on a purged job is invalid from here on, and the job leaves no record.
inline constexpr uint8_t kPurgeFinished = 1 << kJobStates;  // a further bit: the queue's records
struct PurgeQueueCommand {
  std::string_view queue;
  uint8_t states = 0xf;
  // Also ends every dedup window of the queue. Unique keys still end only with their jobs.
  bool forgets_keys = false;
  // If CancelsMayAwaitLeases, the reserved jobs are cancelled as by a DeleteJobCommand instead.
  // Code: kReserved if there are more than kPurgedLeasesMax of them.
  bool awaits_leases = false;
  // Code: kWarningRejected if the states include kDelayed, and a delayed job is pending, suspended
  // or set aside.
  bool rejects_waiting = false;
};
inline constexpr uint64_t kPurgedLeasesMax = 10'000;

// Creates the queue if need be and sets the options named by `fields` (option_table.h).
struct PutQueueOptionsCommand {
  std::string_view queue;
  QueueOptions options;
  uint32_t fields = kAllQueueOptionFields;
};

// Purges all states and the records, and forgets options, counters, schedules and batches. Jobs
// that have left the queue still arrive. The outcome's number leaves out the records.
struct DeleteQueueCommand {
  std::string_view queue;
};

enum class HolderEnd : uint8_t {
  kOrderly = 0,  // or caused by the server
  kLost = 1,     // its client vanished: each of its jobs counts a loss (lost_jobs.h)
  // Its connection has ended, but its leases continue. This closes nothing: the holder only notes
  // how many of its jobs are on their last try (lost_jobs.h).
  kLeft = 2,
};

// The holder is gone: its leases end at once, without a failure, timeout or release counted; its
// jobs become ready, in order, as they are collected. A later reserve for it is refused while it
// is among the last kClosedHoldersMax closed ones, which is long after any that was on its way.
struct CloseHolderCommand {
  Holder holder;
  HolderEnd end = HolderEnd::kOrderly;
};
inline constexpr size_t kClosedHoldersMax = 4096;

// Closes every holder of the node's incarnations up to and including `incarnation`.
// REQUIRES: incarnation < kNeverLost, else kInvalidArgument.
struct NodeLostCommand {
  NodeId node;
  uint64_t incarnation = 0;
};

// Which of the queues that are due come first. With kNewestFirst, a queue whose deadline has just
// come does not wait for another queue's backlog.
enum class DueOrder : uint8_t { kOldestFirst = 0, kNewestFirst = 1 };

// Ends what is due by this entry's log time, and collects what purges, deletes and lost holders
// left: at most `max` jobs or entries in all. The outcome's number tells how many; `more` in it
// whether there is more to do at once.
struct ExpireCommand {
  uint32_t max = 1000;
  DueOrder order = DueOrder::kOldestFirst;
};

inline constexpr size_t kScheduleNameBytesMax = 200;
inline constexpr size_t kScheduleSpecBytesMax = 96 << 10;

// Creates or changes a schedule (ScheduleRow), and creates its queue. Keeps the counters. The
// outcome's number is the new version. Codes: kRecordChanged, kTooManySchedules, kTooManyQueues.
struct PutScheduleCommand {
  std::string_view queue = {};
  std::string_view name = {};
  std::string_view spec = {};
  LogTime next = {};
  LogDuration shift = {};
  uint64_t expected_version = 0;  // 0: the schedule must not exist
  LogTime expected_next = {};     // compared if it exists
};

struct DeleteScheduleCommand {
  std::string_view queue = {};
  std::string_view name = {};
};

// Enqueues a schedule's job and advances the schedule in one step, so a tick happens exactly once.
// With a job, the outcome has its item; a deduplicated job counts as skipped. The schedule stays
// unchanged on kScheduleNotFound, kRecordChanged, kTickNotDue, and if the queue refuses the job.
struct TickCommand {
  std::string_view queue = {};
  std::string_view name = {};
  uint64_t version = 0;
  LogTime expected = {};  // the schedule's `next`, which log time must have reached
  LogTime next = {};      // later than `expected`
  LogDuration shift = {};
  uint64_t missed = 0;                        // ticks that this command passes over
  LogTime tick = {};                          // stored as last_tick if the job is enqueued
  std::optional<JobSpec> job = std::nullopt;  // EncodeCommand sets its payload size and digest
  std::string_view payload = {};              // encoded; the machine does not read it
};

inline constexpr size_t kFollowUpsMax = 10'000;
// Below kLevelOfFollowUpLists, and in commands other than a Complete.
inline constexpr size_t kFewFollowUpsMax = 100;

enum class CompleteMode : uint8_t {
  kDelete = 0,
  kFail = 1,
  kBury = 2,
  // The follow-ups are the job's children, at most kChildrenMax, and become its open ones. It is
  // suspended, or without any delayed for `delay`. Its attempts, failures and losses become 0. If
  // it does not have exactly `seen_steps`, it becomes ready and nothing is added: the children then
  // count as deduplicated. A SuspensionWait changes these rules.
  kSuspend = 3,
  // The lease stays as it is. The follow-ups are new children, and then cancels. From
  // kLevelOfWaits on, the outcome's number counts the job's rows.
  kContinue = 4,
};

// Ends a suspension at the first of several events. The follow-ups are children that are sent
// again, then new ones, then cancels. If the job has more than `seen_steps`, the further rows count
// as events, and only the children that are sent again are dropped.
struct SuspensionWait {
  uint32_t open_children = 0;  // in the seen rows; corrects the job's count if those are all
  uint32_t resent = 0;         // of the follow-ups; at most open_children
  uint32_t wake_after = 0;     // arriving rows, at most kStepRowsMax; 0: the last child's end
  LogTime wake_at = {};        // 0: none
  std::optional<LogDuration> wake_in = std::nullopt;  // for the timers that begin now

  bool has_time() const { return wake_at != LogTime() || wake_in.has_value(); }
  bool operator==(const SuspensionWait&) const = default;
};

// The job that gets the unread messages of one that is done (workflow.h). No cap stops it. If a
// live job has its key, that one gets the steps instead, unless it lacks room for them.
struct SuccessorJob {
  AddressedJob job = {};                     // for the same queue
  std::vector<std::string_view> steps = {};  // encoded
};

// Ends a lease as a delete, a failed release or a bury does, and adds the follow-ups: all or
// nothing. The outcome's first item is the lease's, and its code is the outcome's. If that is kOk,
// an item for each follow-up comes after it. Codes without items: kOutboxFull, and
// kInvalidArgument, also for a follow-up that would join the batch from another queue.
// From kLevelOfLapsedLeases on, kDelete also accepts a lease that IsLapsedLease, unless the job has
// rows that its worker has not seen.
// Further codes of the first item, tested after the room: kTooManySteps, kChildWouldDeadlock.
struct CompleteCommand {
  LeaseRef held = {};
  CompleteMode mode = CompleteMode::kDelete;
  std::optional<LogDuration> delay = std::nullopt;  // with kFail, as in a release
  FailureText failure = {};                         // with kFail and kBury
  std::vector<AddressedJob> follow_ups = {};
  ResultView result = {};  // both count only with kDelete, as in a DeleteCommand
  std::string_view worker = {};
  std::vector<std::string_view> steps = {};  // encoded, and appended first. Not with kDelete
  uint32_t seen_steps = 0;
  std::optional<SuspensionWait> wait = std::nullopt;    // only with kSuspend, and without `delay`
  std::optional<ProgressView> progress = std::nullopt;  // counts only with kSuspend
  // With kSuspend and kDelete: the unread messages among the `seen_steps`. With it, a kDelete of a
  // job with more steps makes that ready instead, and all items count as deduplicated.
  std::optional<uint32_t> unread = std::nullopt;
  std::optional<SuccessorJob> successor = std::nullopt;  // only with kDelete; adds a last item
  // Not logged: the service turns these into steps (server/engine/unread_messages.h).
  std::vector<uint32_t> unread_rows = {};
  bool is_exhausted = false;  // with kBury, as in a BuryCommand
};
// A restart has no wait and no children. Its item code is kInvalidArgument while a child is open.
inline bool IsRestart(const CompleteCommand& command) {
  return command.mode == CompleteMode::kSuspend && !command.steps.empty() &&
         KindOfStep(command.steps.front()) == StepKind::kRestart;
}

// Turns jobs of one queue into outbox entries, in the order given. Item codes: kJobNotFound unless
// the job is in that queue and state and in no workflow, and kOutboxFull for the first job without
// room and all after it. The first job with a stale revision and all after it get kRecordChanged.
// REQUIRES: the state is not kReserved, and each target is a valid name; else kInvalidArgument.
struct MoveCommand {
  struct Move {
    JobId job;
    std::string_view target;
    // Of a pushed job (push.h). With them, it moves only if it still has this revision. A stale
    // letter is not found.
    std::string_view statuses = {};
    uint32_t revision = 0;  // as in SettlePushCommand
  };
  std::string_view queue = {};
  JobState state = JobState::kReady;
  std::vector<Move> moves = {};
  bool renews = false;  // the jobs get their target's ttl, and lose their origin
  Existence existence = Existence::kCreate;  // of the targets; outbox.h explains kRequire
  // Sends jobs with Job::awaits_outbox as the dead letters that they are; others are not found. The
  // queue's options decide instead of the targets, which may be empty, and the last two fields.
  // Without a dead letter queue, the jobs stop waiting and stay buried.
  // Item code: kReserved while a letter waits for its turn in its group (letter_order.h).
  bool as_letters = false;
};

// Names an outbox entry in its shard. Its departure keeps it apart from a job that reuses the id
// after a forced recovery.
struct OutboxEntryRef {
  JobId job = {};
  LogTime departure = {};
};

// An outbox entry as its target gets it.
struct Arrival {
  OutboxEntryRef entry = {};
  AddressedJob job = {};
  BatchId batch = {};  // joins it, even if it is closed. Only within one shard
  bool is_letter = false;
  std::vector<FailureRecord> failures = {};  // a job's kept records, oldest first
  Existence existence = Existence::kCreate;  // kRequire: else kQueueNotFound
  bool is_retry = false;  // it counts as handed out once, so that WaitsForRetry stays true
  uint32_t depth = 0;     // of a child: 1 to kDepthMax
  // Not 0: a child's end, in place of a job. The step is appended to this job, which becomes ready
  // if it is suspended and that was its last open child. It is never refused, but dropped if the
  // job has left its queue, or has neither steps nor open children.
  JobId parent = {};
  std::string_view step = {};  // encoded
  // Set if `step` ends with the child's steps: their size. A parent without room drops them.
  std::optional<uint32_t> kept_bytes = std::nullopt;
  std::vector<StepRow> inherited = {};  // the first steps of a repeated child
  bool awaits_descendants = false;      // the child begins with that mark (FlowMarks)
};

// Enqueues a transfer from the shard `from`, unless this shard has had one with that number or a
// higher one. Either way, the outcome describes the latest transfer: it has that number, and
// each outbox entry that it tried has an item with its code, id and departure (`due`). After a
// refusal, the later outbox entries for that queue are not tried, unless the queue is missing.
// Codes without items: kOutboxPaused, kInvalidArgument.
struct DeliverCommand {
  ShardId from = {};
  ShardId to = {};
  uint64_t transfer = 0;  // at least 1
  std::vector<Arrival> arrivals = {};
};

// Logs the outcome of a DeliverCommand at its source, and removes the outbox entries that have
// arrived. Codes: kOutboxPaused, and kRecordChanged unless `transfer` is the next one for that
// shard.
struct AcknowledgeCommand {
  struct Receipt {
    OutboxEntryRef entry;
    OutcomeCode code = OutcomeCode::kOk;
  };
  ShardId to = {};
  uint64_t transfer = 0;  // that was sent
  uint64_t answered = 0;  // that the outcome described; higher only after a forced recovery
  std::vector<Receipt> receipts = {};
};

inline constexpr LogDuration kLaneHold = LogDuration::Seconds(10);
// Deletes outbox entries from the lane between two queues, once no transfer can bring them to the
// target.
//
// The command holds the lane for kLaneHold, and the dispatcher leaves a held lane alone. The
// transfer that was next when the hold began may still carry outbox entries. Until that is
// acknowledged, nothing is deleted and the code is kOutboxPaused. Without jobs, the command only
// ends the hold. Either way OutboxRow::last_departure rises by 1 us, so that the dispatcher
// notices. Code: kQueueNotFound if there is no such lane. Item code: kJobNotFound.
struct DiscardCommand {
  std::string_view queue = {};  // the source
  std::string_view target = {};
  absl::InlinedVector<JobId, 1> jobs = {};
};

inline constexpr LogDuration kOutboxPauseMax = LogDuration::Seconds(60);

struct PutOutboxCommand {
  // For this long, the shard refuses deliveries and acknowledgements, so that a backup finds a
  // consistent cut. 0 ends a pause. nullopt: unchanged.
  std::optional<LogDuration> pause = std::nullopt;
  uint64_t jobs_max = 0;  // see OutboxRow. 0: unchanged
  uint64_t bytes_max = 0;
};

// Closes a batch, and leaves its members to be cancelled by expire commands. A batch that has
// ended stays as it is. Code: kBatchNotFound.
struct CancelBatchCommand {
  std::string_view queue = {};
  std::string_view name = {};
};

// Adds the follow-ups of a batch that has ended, exactly once. The leader has put the counts into
// their payloads. The outcome has an item for each. Codes without items: kOutboxFull, and
// kRecordChanged unless the batch's state is kEnded.
struct FinishBatchCommand {
  BatchId batch = {};
  std::vector<AddressedJob> follow_ups = {};
};

enum class Presence : uint8_t { kAny = 0, kPresent = 1, kAbsent = 2 };

// The delay with which senders enqueue a queue's jobs. Neither is negative.
struct DelayChange {
  LogDuration before = {};
  LogDuration after = {};

  bool operator==(const DelayChange&) const = default;
};

// A PutQueueOptionsCommand with conditions, which can also change the push settings: all or
// nothing. The outcome's number is the version of the push settings afterwards, or 0 without any.
// Codes: kQueueNotFound with kPresent; kRecordChanged with kAbsent, and for another version;
// kTooManyQueues, also beyond kPushQueuesMax.
struct ConfigureQueueCommand {
  std::string_view queue = {};
  Presence presence = Presence::kAny;
  QueueOptions options = {};
  uint32_t fields = 0;
  uint64_t push_version = kAnyVersion;  // that the settings must have; 0: there must be none
  // At most kPushSettingsBytesMax. nullopt: unchanged. Empty: the queue no longer pushes.
  std::optional<std::string_view> push = std::nullopt;
  QueueRevision revision = {};  // tested after `presence`
  // The next two also change the jobs that the queue has (retiming.h).
  // Each job without its own ttl expires at `created` plus the queue's ttl after this command.
  bool retimes_ttl = false;
  // Each job that is still in its first delay becomes ready at `created` plus `after`, unless that
  // delay is longer than both values. Ready jobs stay ready.
  std::optional<DelayChange> delay_change = std::nullopt;
  // If the command makes the ttl longer or removes it, this acts as `retimes_ttl`, but shortens no
  // job's life (Retiming::only_extends).
  bool extends_ttl = false;
};

// The numbers are logged. kAwait, kRetry and kGiveUp need a valid lease, and the others do not.
enum class PushStep : uint8_t {
  // The job keeps its state. From level 8, a delayed job is due within `delay`, unless that is 0.
  kNote = 0,
  // It stays reserved for `delay`, without a holder. If that lease expires, the job is ready again,
  // and no failure is counted.
  kAwait = 1,
  kRetry = 2,   // it is ready again after `delay`, whatever its failures
  kGiveUp = 3,  // it is buried, or becomes a dead letter, because its attempts are exhausted
  kDone = 4,
  kDiscard = 5,  // it ends as a dead letter for `target`, but only the follow-ups go there
};

// Replaces the statuses of a pushed job, takes one step and adds the follow-ups: all or nothing.
// The job's `releases` rise by one, and so serve as the revision of its statuses. The outcome is as
// that of a CompleteCommand. Codes of the first item: kJobNotFound, kLeaseInvalid, and
// kRecordChanged if the job has the token but another revision.
struct SettlePushCommand {
  LeaseRef held = {};
  uint32_t revision = 0;
  PushStep step = PushStep::kNote;
  LogDuration delay = {};
  std::string_view statuses = {};  // 1 to kPushStatusesBytesMax bytes
  FailureText failure = {};        // not empty: it is recorded and counts as a failure
  ResultView result = {};          // with kDone
  // For the record. With kDone the worker's name, and with kDiscard a valid queue name.
  std::string_view target = {};
  std::vector<AddressedJob> follow_ups = {};  // none joins a batch
  // With kAwait and kRetry: this hand-out reached no subscriber, so it is refunded as a
  // ReturnUndeliveredCommand would do it.
  // From level 8, a job that its group must wait for keeps one of its `reserves`.
  bool is_unsent = false;
  // If the step succeeds and this lease is valid, that job's revision rises too. So a step that
  // expects the higher revision can be sent at once, and succeeds only after this one. Job 0: none.
  LeaseRef next = {};
};

// Sets the overrides that `fields` names to those of `overrides`, and so removes those that are
// unset there. They apply from the next hand-out on, and existing leases stay valid. A pause that
// continues keeps its paused_since. A new rate keeps the number of tokens that are missing.
//
// A group that gets its first override uses up one job id, which becomes its id if it is new. Only
// then is a missing queue created, and only then are there the codes kTooManyOverrides and
// kTooManyQueues. So a removal always succeeds.
struct UpdateGroupCommand {
  std::string_view queue = {};
  std::string_view group = {};  // 1 to kGroupNameBytesMax bytes
  uint8_t fields = 0;           // OverrideField bits
  GroupOverrides overrides = {};
  uint64_t groups_max = kOverriddenGroupsMax;  // of the queue that have overrides
  // The code is kQueueChanged if this sets a max_reserved other than 1 while IsOrderedByLimit.
  bool keeps_order = false;
};

// Sends the cancels for parents that have ended (Travel::kEnding), whatever the outbox's limits.
// The `parents` then go on as other jobs that end. The outcome has an item for each follow-up.
// Codes: kRecordChanged unless all parents are still waiting for this, and kInvalidArgument.
struct CancelChildrenCommand {
  // A parent that waits for the ends of the children that are open in its first `seen_steps`.
  struct Wait {
    JobId parent = {};
    uint32_t seen_steps = 0;
    uint32_t open_children = 0;

    bool operator==(const Wait&) const = default;
  };
  std::vector<JobId> parents = {};  // distinct, also from those in `waits`
  // Cancels, and from level 8 the plain jobs of StepKind::kOnAbort. At most kFollowUpsMax.
  std::vector<AddressedJob> follow_ups = {};
  std::vector<Wait> waits = {};
};

// Appends a message to the steps of a job. The outcome has that job's item, which counts as
// deduplicated unless the job is new. Item codes: kJobNotFound, also for a cancelled job,
// kTooManyMessages, and those of an enqueue.
struct SendCommand {
  JobId job = {};  // 0: the newest job of `queue` that has the dedup key `key`
  std::string_view queue = {};
  std::string_view key = {};
  std::string_view step = {};  // encoded
  // At most one, with that queue and key. It is enqueued if the key is free.
  std::vector<AddressedJob> follow_ups = {};
  bool rejects_missing = false;  // without such a job, the outcome is only kWarningRejected
};

enum class PendingAction : uint8_t { kRenew = 0, kRelease = 1, kCancel = 2 };

// The items are as those of an enqueue. Item code: kJobNotFound unless the job is pending
// (pending.h) with this token. It stays so after its timeout, until an expire releases it.
struct SettlePendingCommand {
  LeaseRefs leases;
  PendingAction action = PendingAction::kRenew;
};

// The worker of these leases has left, perhaps without having seen their jobs. Each lease lasts at
// most `grace` from now, and its expiry counts as a loss (lost_jobs.h). A repeat changes nothing.
// The items have only codes: also kLeaseInvalid for a lease without a holder.
struct AbandonCommand {
  LeaseRefs leases;
  LogDuration grace = {};  // not negative
  // Not none(): each lease lasts exactly `grace`, even if it was shorter, and is kLeaseInvalid
  // unless this is the Original() of its holder. This and the next need kLevelOfTakeovers.
  Holder holder = {};
  bool has_arrived = false;  // the worker has these jobs, so their first loss can bury them
};

// Each lease moves to `holder` with its token, and ends `run` after its hand-out, or now if that
// time has passed. This undoes an abandonment. The Original() of a holder that loses a lease hears
// EndedLease::Why::kHolderClosed. A valid lease is kLeaseInvalid unless its holder has slots.
//
// A lease that IsLapsedLease is resumed if its job is ready or delayed and its run time has not
// passed. That takes back one failure or loss. The items are as those of a late touch, and all are
// kLeaseInvalid if `holder` is closed. A repeat changes nothing.
// REQUIRES: `holder` has slots and is its own Original(), else kInvalidArgument.
struct AdoptCommand {
  LeaseRefs leases;
  Holder holder = {};
  LogDuration run = {};   // positive
  bool or_lease = false;  // a lease that was granted for longer than `run` keeps that length
  bool only_own = false;  // the valid leases of other holders are kLeaseInvalid
};

// Changes nothing, but carries a notice from the node that settles a lease to the node of its
// holder. Every item is kOk, so it reveals no job.
struct NotifyHolderCommand {
  LeaseRefs leases;
  // Gets EndedLease::Why::kSettledLate for each lease that is not its job's current one. With
  // none(), the holder of each valid lease gets Why::kLast instead.
  Holder holder = {};
};

inline constexpr size_t kReportedLeasesMax = 50'000;

// The holder's worker has received only these leases. They move to Holder::Kept, and stay as they
// are. The holder closes, and its other jobs return as undelivered when they are collected. A
// repeat changes nothing. REQUIRES: holder.is_reportable(), else kInvalidArgument. From
// kLevelOfTakeovers on, it may also be a basic call (Holder::can_be_taken_over). Its abandoned
// leases then count as its own, and the named ones stay abandoned and get Job::has_arrived.
struct ReportCommand {
  std::string_view queue = {};  // any queue of the shard; only for routing
  Holder holder = {};
  std::vector<LeaseRef> received = {};  // those of other holders are ignored
};

// Each of them has a row in command_traits.h.
using CommandBody =
    std::variant<EnqueueCommand, ReserveCommand, ReserveJobCommand, DeleteCommand, DeleteJobCommand,
                 ReleaseCommand, TouchCommand, BuryCommand, ReturnUndeliveredCommand, KickCommand,
                 KickJobsCommand, PauseQueueCommand, PurgeQueueCommand, PutQueueOptionsCommand,
                 DeleteQueueCommand, CloseHolderCommand, NodeLostCommand, ExpireCommand,
                 OpenSessionCommand, CloseSessionCommand, PutSettingsCommand,
                 PutClusterRecordCommand, RaiseLevelCommand, MarkStateCommand,
                 PutDefaultRetryCommand, PutCatalogCommand, PutScheduleCommand,
                 DeleteScheduleCommand, TickCommand, CompleteCommand, MoveCommand, DeliverCommand,
                 AcknowledgeCommand, PutOutboxCommand, CancelBatchCommand, FinishBatchCommand,
                 ConfigureQueueCommand, SettlePushCommand, DiscardCommand, UpdateGroupCommand,
                 CancelChildrenCommand, SendCommand, SettlePendingCommand, AbandonCommand,
                 NotifyHolderCommand, ReportCommand, AdoptCommand>;

inline constexpr size_t kScopeBytesMax = 2048;
// A scope is a comma-separated list of queue names and prefixes, such as "mail.*,audit". The empty
// scope includes every queue, and "," includes none.
bool IsInScope(std::string_view queue, std::string_view scope);

struct Command {
  RequestIdentity request;
  CommandBody body;
  // Jobs that the command names by id or lease answer kJobNotFound unless their queue is in scope.
  // Ignored by other commands.
  std::string_view scope = {};
  Rejections rejects = {};  // only for an enqueue, a kick or a delete by id
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_COMMAND_H_
