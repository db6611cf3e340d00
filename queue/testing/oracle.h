// The queue state machine again, so plain that it can be believed by reading it: one map of jobs,
// one of queues, linear scans, nothing cached, nothing paged. What `Machine` answers is compared
// with what this answers.
//
// It knows no windows, graves or epochs: a purge removes jobs at once, and Expire does all that
// is due whatever its `max`. Compare after expiring until `more` is false. Before a reserve for
// which DueFor is large, expire both.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_ORACLE_H_
#define HOLDFAST_QUEUE_TESTING_ORACLE_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_news.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/pending.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "queue/testing/group_model.h"
#include "queue/testing/history_state.h"
#include "queue/testing/travel_state.h"

namespace holdfast {

class Oracle {
 public:
  // Ids are `sequence * shards + shard`.
  Oracle(ShardId shard, uint32_t shards) : shard_(shard), shards_(shards) {}

  // REQUIRES: now >= the last now. Bounds of the command itself are checked as the contract says.
  //
  // The rules of groups leave the machine some choice. With its `report` of the same command, the
  // oracle follows that choice, and notes in broken_rule() if the rules forbid it.
  struct Report {
    Outcome outcome;
    std::set<std::string, std::less<>> queues_with_groups;  // before a reserve, after an expire
    // The order of one command's dead letters is open too. Never() unless the job is an outbox
    // entry.
    std::function<LogTime(JobId)> departure_of;
    // So are the ids of histories, and the exact time at which a history is trimmed or stops
    // keeping its queue. These tell of the machine after the command.
    std::function<bool(QueueId)> is_history;
    std::function<bool(JobId)> has_row;
    std::function<bool(std::string_view)> has_queue;
    // So is the order in which one command sends jobs to the back. 0 unless the job is there.
    std::function<uint64_t(JobId)> place_of;
    // So is whether an idle lane ends before a child or a parent enters it.
    std::function<bool(QueueId)> has_lane;
    // So is whether a reserve reaches a deferred letter in a queue with groups.
    std::function<bool(JobId)> is_given_up;
    // So is how far a reserve comes among the groups of a queue.
    std::function<bool(JobId)> is_set_aside;
  };
  Outcome Apply(const Command& command, LogTime now, const Report* report = nullptr);
  const std::string& broken_rule() const { return broken_rule_; }
  // The rare rules that have applied so far, so that a test can tell what its commands reach.
  const std::set<std::string_view>& used_rules() const { return used_rules_; }

  // nullptr: there is no such job.
  const Job* FindJob(JobId id) const;
  const std::map<JobId, Job>& jobs() const { return jobs_; }
  // Oldest first.
  std::vector<FailureRecord> Failures(JobId id) const;
  // The token that may still finish the job although its lease has lapsed. 0: none.
  LeaseToken LapsedTokenOf(const Job& job) const;
  // The key that the job holds, is named by, or has lost to a newer job. Empty: none.
  std::string KeyOf(const Job& job) const;
  // Jobs of the queue in one state, in the order of the state's set.
  std::vector<Job> Range(QueueId queue, JobState state) const;
  // By name, with counts and sums made by scanning; epochs and hashes stay 0.
  bool FindQueue(std::string_view name, QueueRecord* record) const;
  std::vector<std::string> QueueNames() const;
  // REQUIRES: the job is one of jobs().
  const std::string& QueueNameOf(const Job& job) const;
  // The oracle numbers groups by their names alone. 0: no group has had that name.
  GroupId GroupNamed(std::string_view name) const;
  // nullptr: the queue has never had a group.
  const GroupModel* FindGroups(QueueId queue) const;
  const std::map<ScheduleKey, ScheduleRow>& schedules() const { return schedules_; }
  const std::map<std::string, CatalogRow, std::less<>>& catalog() const { return catalog_; }
  const TravelState& travel() const { return travel_; }
  const HistoryState& history() const { return history_; }
  enum class Records : uint8_t { kAll, kOfEarlierCommands };
  HistoryTotals TotalsOfRecords(const std::string& queue, Records which = Records::kAll) const;
  ChannelRow Channel(ShardId peer) const;
  // The outbox entries for one queue, or all if `target` is empty.
  Outbox::Load LoadOf(std::string_view target) const;
  ShardId shard() const { return shard_; }
  uint32_t shards() const { return shards_; }
  LogTime now() const { return now_; }
  size_t requests() const { return requests_.size(); }
  size_t sessions() const { return sessions_.size(); }

  // Jobs that became ready, by queue name, and queues whose ready jobs became available since
  // the last call: the least that must be woken.
  std::set<std::string> TakeWakeups();
  std::vector<Machine::EndedLease> TakeEndedLeases();
  std::vector<JobNews> TakeNews() { return std::exchange(news_, {}); }
  // At least how many jobs and dedup entries of the command's queues are due at `now`. A machine's
  // reserve ends them first, but not without bound; this oracle's ends them all.
  uint64_t DueFor(const ReserveCommand& command, LogTime now) const;
  // True if the result of expiring depends on how the work is split into commands: a cancel races
  // with time, and the end of an empty lane races with its next letter. This oracle does not split.
  bool ExpireOrderShows(LogTime now) const;
  // When the next job, record, batch or pause changes by time alone; Never() if none does.
  LogTime NextJobDeadline() const;

 private:
  struct Session {
    LogDuration idle_limit;
    LogTime expires;
    uint64_t floor = 0;
    std::map<uint64_t, Outcome> outcomes;
  };
  using Share = std::pair<size_t, std::string>;  // kind of command, queue
  struct Request {
    LogTime expires;
    Outcome outcome;
    std::optional<Share> share;
    uint64_t sequence = 0;
    uint64_t weight = 1;
    std::optional<std::vector<uint64_t>> contents = std::nullopt;
  };
  // How a job enters its queue.
  struct Entry {
    enum class Caps : uint8_t { kAll, kJobsOnly, kNone };
    BatchId batch = {};  // exists or is 0
    const Arrival* arrival = nullptr;
    Caps caps = Caps::kAll;
    Kinship kin = {};  // of a child
    bool awaits_descendants = false;
    bool is_from_producer = true;  // only then does its group's cap apply
    Rejections guards = {};
    bool is_tick = false;
  };
  // What a new job finds behind its key.
  struct KeyHolder {
    JobId id = {};       // 0: the key is free
    Job* job = nullptr;  // only if the new job looks at it, and it is still in its queue
    bool is_replaced = false;
    bool was_cancelled = false;
  };
  // Its batch and its relatives wait for it until it is collected.
  struct PurgedMember {
    Job job = {};
    DedupRecord key = {};
  };

  struct HistoryTimes {
    LogTime idle_since = LogTime::Never();
    LogTime trim = LogTime::Never();  // by when it must be within its limits
    LogTime removed = {};
    bool has_garbage = false;  // it was purged since the last expire
  };

  static Outcome Just(OutcomeCode code);
  // The code of the whole follows from the codes of its items.
  static Outcome Summed(Outcome outcome);
  static ItemOutcome Refused(JobId job, OutcomeCode code);
  static ItemOutcome Done(const Job& job);
  static bool IsWellFormed(const JobSpec& spec);
  void Use(const char* rule) { used_rules_.insert(rule); }

  Outcome ApplyOnce(const Command& command);
  Outcome ApplySession(const Command& command);
  Outcome ApplyDigest(const Command& command);
  std::optional<Share> ShareOf(const CommandBody& body);
  Outcome Execute(const CommandBody& body);

  Outcome Do(const EnqueueCommand& command);
  Outcome Do(const ReserveCommand& command);
  Outcome Do(const ReserveJobCommand& command);
  Outcome Do(const DeleteCommand& command);
  Outcome Do(const DeleteJobCommand& command);
  Outcome Do(const ReleaseCommand& command);
  Outcome Do(const TouchCommand& command);
  Outcome Do(const BuryCommand& command);
  Outcome Do(const ReturnUndeliveredCommand& command);
  Outcome Do(const AbandonCommand& command);
  Outcome Do(const AdoptCommand& command);
  Outcome Do(const NotifyHolderCommand& command);
  Outcome Do(const ReportCommand& command);
  Outcome Do(const KickCommand& command);
  Outcome Do(const KickJobsCommand& command);
  Outcome Do(const PauseQueueCommand& command);
  Outcome Do(const UpdateGroupCommand& command);
  Outcome Do(const PurgeQueueCommand& command);
  Outcome Do(const PutQueueOptionsCommand& command);
  Outcome Do(const DeleteQueueCommand& command);
  Outcome Do(const CloseHolderCommand& command);
  Outcome Do(const NodeLostCommand& command);
  Outcome Do(const ExpireCommand& command);
  Outcome Do(const OpenSessionCommand& command);
  Outcome Do(const CloseSessionCommand& command);
  Outcome Do(const PutSettingsCommand& command);
  Outcome Do(const PutClusterRecordCommand& command);
  Outcome Do(const RaiseLevelCommand& command);
  Outcome Do(const MarkStateCommand&) { return Outcome(); }
  Outcome Do(const PutDefaultRetryCommand& command);
  Outcome Do(const PutCatalogCommand& command);
  Outcome Do(const PutScheduleCommand& command);
  Outcome Do(const DeleteScheduleCommand& command);
  Outcome Do(const TickCommand& command);
  Outcome Do(const CompleteCommand& command);
  Outcome Do(const MoveCommand& command);
  Outcome Do(const DeliverCommand& command);
  Outcome Do(const AcknowledgeCommand& command);
  Outcome Do(const DiscardCommand& command);
  Outcome Do(const PutOutboxCommand& command);
  Outcome Do(const CancelBatchCommand& command);
  Outcome Do(const FinishBatchCommand& command);
  Outcome Do(const ConfigureQueueCommand& command);
  Outcome Do(const SettlePushCommand& command);
  Outcome Do(const CancelChildrenCommand& command);
  Outcome Do(const SendCommand& command);
  Outcome Do(const SettlePendingCommand& command);

  // oracle_admission.cc
  std::optional<ItemOutcome> GuardNewJob(const JobSpec& spec, const QueueRecord& queue,
                                         Rejections guards);
  // `is_strict`: the command has a batch that is strict, or will be.
  std::optional<Outcome> RefuseWhole(const EnqueueCommand& command, bool is_strict);
  // True if the queue's jobs from the id `first` on exceed one of its limits.
  bool NeverFit(JobId first, const QueueRecord& queue) const;
  // For a job whose sender has moved on.
  ItemOutcome EnqueueUnguarded(const JobSpec& spec, QueueRecord* queue, const Entry& entry);
  // Looks the key up. Returns the failure text if the job repeats one that was cancelled.
  std::optional<FailureText> RepeatsCancelled(const JobSpec& spec, const QueueRecord& queue,
                                              bool is_strict);
  ItemOutcome EnqueueBuried(JobSpec spec, const FailureText& why, QueueRecord* queue,
                            const Entry& entry);

  // oracle_restores.cc
  static JobSpec ByRestoreKey(JobSpec spec);
  ItemOutcome EnqueueRestored(const JobSpec& spec, QueueRecord* queue, BatchId batch);
  // Returns the spec that the job is added with.
  JobSpec ClaimKey(JobSpec spec, const QueueRecord& queue);

  // oracle_edit.cc
  Outcome Edit(const EnqueueCommand& command);

  // oracle_pending.cc
  ItemOutcome AddPending(const JobSpec& spec, const PendingTerms& terms, QueueRecord* queue);
  enum class Commit : uint8_t { kCertain, kUnknown };
  ItemOutcome ReleasePending(JobId id, Commit commit);
  void ReleaseTimedOut();

  static bool HasRelatives(const Job& job);
  static bool IsWellFormedComplete(const CompleteCommand& command);
  // The note's result, for a job that is done with `result`.
  JobNote NoteOfResult(const Job& job, const ResultView& result, JobNote note);
  void AppendStep(Job* job, std::string_view step);
  // Buries the job if it cannot get the command's steps and children, and returns the answer.
  std::optional<Outcome> BuryAtLimit(const CompleteCommand& command, const Job& job);
  // Both REQUIRE a valid lease.
  Outcome AddSteps(const CompleteCommand& command, Job* job);
  Outcome Suspend(const CompleteCommand& command, Job* job);
  // oracle_waits.cc.
  bool IsWellFormedWait(const CompleteCommand& command) const;
  static uint32_t CountChildren(const CompleteCommand& command);
  static uint32_t OpenAfter(const CompleteCommand& command, const Job& job);
  bool HasRoomForChildren(const CompleteCommand& command);
  // Adds an item for each follow-up, and sends those from `first` on.
  void SendFrom(size_t first, const CompleteCommand& command, Job* job, Outcome* outcome);
  Outcome Continue(const CompleteCommand& command, Job* job);
  void Await(const SuspensionWait& wait, int64_t unseen, Job* job);
  // Counts an arriving row towards an explicit wake_after. True if the job must wake.
  bool CountArrivedRow(Job* job);
  // Sets aside or buries the first jobs that the reserve must not lease.
  void PassFirstJobs(const std::set<std::string_view>& names, const ReserveCommand& command);
  bool GroupAdmitsSetAside(const Job& job);
  // nullopt if the reserve finds no such jobs.
  std::optional<Outcome> ReserveSetAside(const ReserveCommand& command);
  Grant LeaseFor(const ReserveCommand& command, Job* job);
  // A child or its cancel.
  ItemOutcome SendToChildren(const AddressedJob& job, uint32_t depth);
  void ReceiveResult(const Arrival& arrival);
  // oracle_messages.cc
  Job* RecipientOf(const SendCommand& command);
  // nullopt if the command goes on as any other Complete.
  void RegainKey(JobId id);
  void AppendMessage(Job* job, std::string_view step);
  ItemOutcome StartSuccessor(const CompleteCommand& command);
  std::optional<Outcome> CheckMessages(const CompleteCommand& command, Job* job);
  // oracle_endings.cc
  void MarkEnd(Job* job, Ending ending) const;
  // Takes the entry out of its lane. Returns its source.
  const QueueRecord* LeaveLane(const Job& entry);
  void ChangeLane(JobId id, std::string_view target);
  void ReleaseParent(JobId id);
  bool KickStopping(JobId id);
  // The ended job that still has this key; nullptr if there is none.
  Job* EndedHolderOf(const JobSpec& spec, const QueueRecord& queue);
  void AppendEnd(const Arrival& arrival, Job* parent);
  // False unless the parent has ended and waits for its children.
  bool ReceiveLateResult(const Arrival& arrival);
  void Inherit(const std::vector<StepRow>& rows, Job* child);
  OutcomeCode ReceiveChildOrCancel(const Arrival& arrival);
  std::string TargetOfRelatives(const Job& job) const;
  // The job has left its queue. `source` as in LaneEnds.
  void TellRelatives(Job job, const std::string& source);
  // `id` is a buried child, or one of untold_.
  void SendEnd(JobId id);
  // True if one of untold_ has entered the machine's lane before that could end.
  bool IsKeptByUntold(const TravelState::Lane& lane) const;

  // REQUIRES: the command may take its step.
  void Refund(Job* job);
  ItemOutcome TakePushStep(const SettlePushCommand& command, Job* job);

  bool OutboxHasRoom(std::string_view target) const;
  bool IsLaneEmpty(QueueId lane) const;
  bool HasLingered(const TravelState::Lane& lane, LogTime now) const;
  void AddOutboxEntry(Job outbox_entry, const LaneEnds& ends);
  // Returns the outbox entry.
  Job& Depart(JobId id, std::string_view target, Travel travel, std::string_view statuses);
  // nullptr: it has no source, or that queue is gone.
  const QueueRecord* SourceOf(const Job& outbox_entry);
  ItemOutcome AddNewOutboxEntry(const AddressedJob& job, const LaneEnds& ends, const Entry& entry);
  void Acknowledge(Job outbox_entry, OutcomeCode code);
  void SendLetters();
  // REQUIRES: the job's queue has a dead letter queue.
  void SendLetter(JobId id, std::string_view statuses);
  OutcomeCode MoveOne(const MoveCommand& command, const MoveCommand::Move& move);
  // nullptr: there is none.
  TravelState::Lane* FindLane(const LaneEnds& ends);
  void DiscardOutboxEntry(JobId id);
  static bool CanTravel(const AddressedJob& job);
  static bool AreValidFollowUps(const std::vector<AddressedJob>& jobs, size_t most);
  // Those for the queue `exempt` need none.
  bool HasRoomForFollowUps(const std::vector<AddressedJob>& jobs,
                           std::string_view exempt = {}) const;
  // nullptr if the command's lease does not count.
  Job* CompletedJob(const CompleteCommand& command);
  Outcome EndCompletedLease(const CompleteCommand& command);
  ItemOutcome Arrive(const AddressedJob& job, const Entry& entry);
  ItemOutcome ArriveOversized(const JobSpec& spec, QueueRecord* queue, Entry entry);
  ItemOutcome FollowUp(const AddressedJob& job, std::string_view source, BatchId batch);
  // REQUIRES: the job is done, and keeps a record.
  void NoteFollowUps(const CompleteCommand& command, std::string_view source,
                     const Outcome& outcome);
  OutcomeCode Receive(const Arrival& arrival, ShardId from);

  // An empty note removes the job's.
  void PutNote(Job* job, const JobNote& note);
  uint64_t BytesOfJob(const Job& job) const;
  // Removes the failure records, the note and the steps of a job that is gone.
  void Forget(JobId id);
  // 0: the job keeps no record.
  static LogDuration TimeToKeep(const Job& job, const QueueRecord& queue);
  void StartAttempt(Job* job);
  // The job leaves its queue. If it keeps a record, it gets the ending and the note.
  Job TakeOut(JobId id, Ending ending, JobNote note);
  void Finish(JobId id, Ending ending, const JobNote& note = {});
  // Forgets the job if it has no ending, or `queue` is nullptr.
  void KeepRecord(Job job, const QueueRecord* queue);
  void PassOverIdsOfHistories();
  QueueId DrawQueueId();
  void DropRecord(const std::string& queue, JobId id);
  uint64_t PurgeRecords(const std::string& queue);
  void FollowTrim(const QueueRecord& queue);
  void ExpireRecords(const QueueRecord& queue);
  void ExpireHistories();
  bool IsKeptByHistory(const std::string& queue) const;
  // Ends each command.
  void UpdateHistoryTimes();
  LogTime NextRecordDeadline() const;

  BatchId BatchNamed(std::string_view queue, std::string_view name) const;
  BatchRow* FindBatch(BatchId id);
  bool IsForgotten(const BatchRow& batch) const;
  Outcome EnqueueInBatch(const EnqueueCommand& command, const BatchChange& change);
  // Adds the job that an enqueue has made, or that a strict batch adopts.
  ItemOutcome JoinBatch(BatchId batch, const ItemOutcome& item);
  void LeaveBatch(Job* job, MemberEnd end);
  // The job has just been buried.
  void FailInBatch(Job* job);
  // The job is about to leave the buried ones, and stays in its queue.
  void Unbury(Job* job);
  // False if the job stays until its lease ends.
  bool Cancel(Job* job);
  // True if the options make the cancel of a running job wait. `job` may be nullptr: any job.
  bool CancelWaits(const QueueOptions& options, const Job* job) const;
  // Finishes the job if it is cancelled, because its lease is over.
  bool EndIfCancelled(const Job& job);
  // As LeasedUnder, for a command that ends the lease. A cancelled job finishes, and is not found.
  Job* Settling(LeaseRule rule, const LeaseRef& lease, OutcomeCode* why);
  void NotePurgedMember(Job* job);
  bool IsStrict(BatchId id);
  void CollectPurged(PurgedMember* member);
  void CollectPurgedOwner(const JobSpec& spec, QueueId queue, bool is_strict);
  void ForgetBatches();
  // Ends the members that were purged or cancelled.
  void CollectMembers();
  // Ends those that wait for nothing. Comes before each step that depends on it.
  void EndBatches();
  void CountTies();

  // Brings the bucket's level up to now.
  void Refill(QueueRecord* queue) const;
  bool RateAllows(const QueueRecord& queue) const;
  void PutRate(const RateLimit& rate, QueueRecord* queue) const;
  void Credit(const Job& job);
  void FreeKey(Job* job);
  // A hand-out that was delivered has ended.
  void SpendKey(Job* job);
  std::vector<const Job*> HeldBy(const Holder& holder) const;
  // Counts the failure of an expired lease.
  void TimeOut(Job* job);
  // Brings the jobs that it looks at up to date. `is_strict`: the new job joins a strict batch.
  KeyHolder FindKeyHolder(const JobSpec& spec, const QueueRecord& queue, bool is_strict);
  // The answer to an enqueue whose key is taken. Else nullopt, and the job to replace, if any.
  std::optional<ItemOutcome> Repeat(const JobSpec& spec, const QueueRecord& queue,
                                    const Entry& entry, const Job** replaced);
  // True if the job of a key whose window has ended still stands for the new one.
  bool WaitsWithSameWork(const Job& job, const JobSpec& spec, const QueueRecord& queue) const;
  // The job is removed, or soon will be, without having finished its work.
  void GiveUpKey(Job* job);
  // The job leaves its queue now, and is not done. REQUIRES: it is still in its batch.
  void NoteUnfinished(const Job& job);
  // `done` was named by its key, and has just finished.
  void PassKey(const Job& done, const JobSpec& next);
  // nullptr if a kick would not double the buried job.
  const Job* RivalOf(const Job& buried);
  bool IsKeyTaken(const DedupRecord& entry, const QueueRecord& queue) const;
  // The jobs that have given way to a newer one with this key, up to date, and the oldest first.
  std::vector<Job*> EarlierNamesakes(QueueId queue, const std::string& key);
  // True of the one entry that a job holds. It may also have a restore key's.
  static bool IsHeldBy(const DedupRecord& entry, JobId job) {
    return entry.job == job && entry.expires == LogTime::Never();
  }
  // The job that holds this entry of a naming key gets an alias.
  void GiveAlias(const DedupRecord& entry);
  void TakeKey(const JobSpec& spec, const QueueRecord& queue, Job* job);
  // The job if it is in the command's scope, else no job's id.
  JobId Scoped(JobId id);

  GroupModel* GroupsOf(QueueId queue);
  // Gives the name a number, and the queue a model.
  GroupId NoteGroup(QueueId queue, std::string_view name);
  bool HasOverrides(QueueId queue) const;
  void JoinGroup(std::string_view name, Job* job);
  void UpdateGroups(const QueueRecord& queue, GroupModel::Visited visited);
  bool MachineHasGroups(std::string_view queue) const;
  // For a reserve by id. Takes nothing unless it returns kOk.
  OutcomeCode ChargeGroup(const Job& job);
  void HoldGroup(LogDuration hold, Job* job);
  // The machine's next job if the queues allow it, else the oracle's own.
  Job* ReportedChoice(const std::set<std::string_view>& names, const Outcome& so_far);
  // The queues that offer a job, in the order of their turns. Empty if they take no turns.
  std::vector<std::string_view> TurnsOf(const ReserveCommand& command);
  // Of the jobs with the best priority, the one whose queue comes first.
  Job* BestInTurn(const std::vector<std::string_view>& turns);
  // Notes in broken_rule() if it is another queue's turn, and moves the job's queue to the end.
  void TakeTurn(const Job& job, std::vector<std::string_view>* turns);
  bool ExceedsReserveBytes(const Outcome& so_far, const Job& next) const;

  ItemOutcome EnqueueOne(const JobSpec& spec, QueueRecord* queue, const Entry& entry);
  // `replaced` may be nullptr.
  OutcomeCode JudgeCaps(const JobSpec& spec, const QueueRecord& queue, const Job* replaced,
                        Entry::Caps caps) const;
  // The group's limit on jobs, if that leaves no room for one more. Otherwise 0.
  uint64_t ReachedGroupCap(std::string_view name, const QueueRecord& queue,
                           const Job* replaced) const;
  // The next job of a command whose earlier jobs had `so_far`.
  ItemOutcome EnqueueNext(const Outcome& so_far, const EnqueueCommand& command, QueueRecord* queue,
                          BatchId batch);
  // `replaced` may be nullptr.
  const Job& AddJob(JobId id, const JobSpec& spec, const Job* replaced, QueueRecord* queue);
  ItemOutcome ReleaseOne(const ReleaseCommand& command, const LeaseRef& lease);
  Grant Lease(Job* job, const Holder& holder, LogDuration lease);
  bool HolderGone(const Holder& holder) const;
  // The job if `lease` is its valid lease; otherwise nullptr and why.
  Job* Leased(const LeaseRef& lease, OutcomeCode* why);
  // The same, but with kLatest also the job of a late lease.
  Job* LeasedUnder(LeaseRule rule, const LeaseRef& lease, OutcomeCode* why);
  // The job of a delete with LeaseRule::kIssued whose lease is not valid. Ends another's lease.
  Job* IssuedTo(const LeaseRef& lease, OutcomeCode* why);
  // True if the buried job must not leave yet, because of its group's order.
  bool WaitsForItsGroup(const Job& letter) const;
  // As Leased, but also the job of a lapsed lease.
  Job* LeasedOrLapsed(const LeaseRef& lease, OutcomeCode* why);
  // Its worker has not finished the job, so the lease must not count as lapsed.
  void Disown(const LeaseRef& lease);
  // True if the job has no attempts left, and waits for a reserve to make it a dead letter.
  bool AwaitsReserve(const Job& job);
  OutcomeCode Resume(Job* job, LogDuration lease);
  // One lease of the command, which LeasedOrLapsed has accepted.
  OutcomeCode AdoptLease(const AdoptCommand& command, Job* job);
  // True if the holder is closed, and only a report does that to its kind.
  bool IsReported(const Holder& holder) const;
  void GiveBack(Job* job);
  Job* Find(JobId id);
  QueueRecord* Queue(std::string_view name);
  QueueRecord* QueueOf(const Job& job);
  RetryPolicy RetryOf(const Job& job);
  // nullptr: too many.
  QueueRecord* QueueOrNew(std::string_view name);
  uint64_t Count(QueueId queue, JobState state) const;
  uint64_t CountAll(QueueId queue) const;
  bool IsPaused(const QueueRecord& queue) const { return now_ < queue.paused_until; }
  // Ready jobs can be handed out of it.
  bool IsOpen(const QueueRecord& queue) const;
  Job* BestReady(const std::set<std::string_view>& names);
  // If the job is reserved, no earlier token counts from now on.
  void EndHandOut(Job* job);
  void MakeReadyOrDelayed(Job* job, LogDuration delay, bool may_go_back = true);
  // The job has become ready.
  void SendBack(Job* job);
  // For the jobs that the current command has sent back, from the id `first` on.
  void AdoptPlaces(uint64_t first);
  void Fail(Job* job, const std::optional<LogDuration>& delay);
  void Record(const Job& job, FailureCause cause, const FailureText& text = {});
  // Its holder is closed.
  void Return(Job* job);
  void BuryJob(Job* job, BuriedReason reason);
  void KickJob(Job* job);
  // `before` is the queue as the command found it.
  void Retime(const ConfigureQueueCommand& command, const QueueRecord& before);
  void EndLease(const Job& job, Machine::EndedLease::Why why);
  void Settled(const Job& job);
  // One step that time or a closed holder makes of a job; false if there is none.
  bool ExpireTimed(Job* job);
  bool TtlEnded(const Job& job) const;
  void ExpireTtl(Job* job);
  // Both for one queue, or all if nullptr; true if anything moved.
  bool ExpireJobs(const QueueRecord* only);
  bool ExpireTtls(const QueueRecord* only);
  // All that is due of one job, which a command names: nullptr if that ended it.
  Job* Refreshed(JobId id);
  void EndPause(QueueRecord* queue);
  // All that is due by time in the queue.
  void ExpireQueue(QueueRecord* queue);
  void ExpireRest();
  void ForgetSessions();
  void UpdateIdle();
  void CollectWakeups(const std::vector<JobId>& ready_before, const std::set<QueueId>& open_before);
  std::vector<JobId> ReadyJobs() const;
  std::set<QueueId> OpenQueues() const;

  const ShardId shard_;
  const uint32_t shards_;
  LogTime now_;
  std::string_view scope_;
  bool in_series_ = false;
  Rejections guards_;      // of the current command
  bool is_trial_ = false;  // jobs without room are added, but their items say so
  uint64_t last_version_ = 0;
  std::map<ScheduleKey, ScheduleRow> schedules_;
  std::map<std::string, CatalogRow, std::less<>> catalog_;
  Settings settings_;
  ClusterRecordRow cluster_record_;
  FeatureLevel level_ = kFirstLevel;
  RetryPolicy default_retry_;
  uint64_t next_sequence_ = 1;
  uint64_t next_queue_ = 1;
  uint64_t next_session_ = 1;
  std::map<JobId, Job> jobs_;
  std::map<JobId, JobSpec> pending_specs_;  // as enqueued
  std::map<JobId, std::vector<FailureRecord>> failures_;
  std::map<JobId, LeaseToken> lapsed_;  // kept while the next hand-out may prove undelivered
  std::map<JobId, uint64_t> contents_;  // of jobs that took a naming key at level 10
  std::set<JobId> outlasting_;          // those that may outlast their window
  std::map<std::string, QueueRecord, std::less<>> queues_;
  std::map<std::pair<QueueId, std::string>, DedupRecord> dedups_;
  std::map<std::pair<std::string, std::string>, JobId> ended_keys_;  // by queue and key
  std::vector<Holder> closed_holders_;                               // the longest closed first
  // Those whose clients were lost, and how many jobs on their last try they held then.
  std::map<Holder, uint64_t> lost_holders_;
  // The same for those that left with several such jobs. It counts while they hold any job.
  std::map<Holder, uint64_t> left_holders_;
  std::map<NodeId, uint64_t> lost_incarnations_;
  std::map<std::pair<uint64_t, uint64_t>, Request> requests_;
  std::map<SessionId, Session> sessions_;
  std::map<std::string, GroupId, std::less<>> group_ids_;
  std::map<QueueId, GroupModel> groups_;
  TravelState travel_;
  HistoryState history_;
  std::map<std::string, HistoryTimes> history_times_;  // by the name of the queue
  std::set<JobId> new_records_;                        // of the current command
  std::map<JobId, LogTime> attempt_starts_;
  std::set<JobId> awaited_;  // jobs that have had a PushStep::kAwait since their last hand-out
  JobId pushed_;             // the job whose statuses the current command has written
  BatchId completing_;       // cannot end before the current Complete has added its follow-ups
  std::vector<JobNews> news_;
  std::vector<PurgedMember> purged_members_;
  // With their sources: ended children and parents that enter their lanes at the command's end,
  // because the order in which an expire or a reserve ends jobs is open.
  std::map<JobId, std::pair<Job, std::string>> untold_;
  bool is_order_open_ = false;
  std::vector<JobId> given_up_;     // buried by this command, and due to leave
  const Report* report_ = nullptr;  // of the current command
  std::string broken_rule_;
  std::set<std::string_view> used_rules_;
  std::set<QueueId> resumed_;  // by this command, their pauses being over
  std::set<std::string> wakeups_;
  std::vector<Machine::EndedLease> ended_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_ORACLE_H_
