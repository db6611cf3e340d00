// Feature levels: what every replica of a shard understands.
//
// Level 1 is the first release (commit 1b7bee6). A shard starts at it and rises only by a
// RaiseLevelCommand, which a cluster logs when all its members support the level (`holdfast cluster
// upgrade`). Until then nothing of a higher level gets into the log or the store, and no command
// does anything else than before, so the previous build can be started again.
//
// To gate a feature, name its level below (kNewestLevel, or one more than that once kNewestLevel
// has been released). Then ask for it where the feature begins, in one line each:
//
//   - a new kind of command: its row in command_traits.h
//   - a new queue option: its row in option_table.h
//   - a new field of a command: EnqueueEncoder::Needs, or the codec's command_levels.cc
//   - a new field of a row: write and hash it only if it is not at its default
//   - another outcome: `if (level() >= kLevelOf...)` in the machine
//
// server/engine/codec:golden_test fails for bytes that no level gates.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_FEATURE_LEVEL_H_
#define HOLDFAST_QUEUE_MODEL_FEATURE_LEVEL_H_

#include <cstdint>

#include "base/types.h"

namespace holdfast {

using FeatureLevel = StrongInt<struct FeatureLevelTag, uint32_t>;

inline constexpr FeatureLevel kFirstLevel(1);
// What this build understands. At most 255: a command has one byte for it.
inline constexpr FeatureLevel kNewestLevel(10);
// The previous release's level. A shard below it replays its log, but serves no client until the
// cluster has raised it (server/cluster/old_data_raise.h). So only the machine, the codec and
// the code that opens, restores or raises data may ask for a level up to this one.
inline constexpr FeatureLevel kOldestServedLevel(9);

// Replicas compare their states at marked entries (MarkStateCommand).
inline constexpr FeatureLevel kLevelOfStateMarks(2);
// A hand-out that ended with a lost connection counts against the job (lost_jobs.h).
inline constexpr FeatureLevel kLevelOfLosses(2);
// Jobs that fail together are retried at different times (retry_delay.h).
inline constexpr FeatureLevel kLevelOfRetrySpread(2);
// Queues without a retry policy follow the cluster's default (GlobalsRow::default_retry).
inline constexpr FeatureLevel kLevelOfDefaultRetry(3);
// Leaders tell the other replicas log time, and not their wall clock.
inline constexpr FeatureLevel kLevelOfToldLogTime(3);
// Jobs keep records of why they failed (failure_record.h).
inline constexpr FeatureLevel kLevelOfFailureRecords(4);
// A full table of request ids refuses only those that fill it (request_share.h).
inline constexpr FeatureLevel kLevelOfRequestShares(4);
// Queues have rate limits and holds (hand_out_limits.h), and an alert age.
inline constexpr FeatureLevel kLevelOfRates(5);
// Dedup keys can last as long as their job (DedupScope), and repeats can replace it.
inline constexpr FeatureLevel kLevelOfUniqueJobs(5);
// Queues have recurring jobs (schedule_table.h).
inline constexpr FeatureLevel kLevelOfSchedules(5);
// The cluster has a catalog (catalog.h).
inline constexpr FeatureLevel kLevelOfCatalog(5);
// A command can be confined to some queues (Command::scope).
inline constexpr FeatureLevel kLevelOfScopes(5);
// Queues count their failed and buried jobs.
inline constexpr FeatureLevel kLevelOfFailureTotals(5);
// A paused queue knows why and since when.
inline constexpr FeatureLevel kLevelOfPauseReasons(5);
// An expiry can begin with the queues that came due last (DueOrder).
inline constexpr FeatureLevel kLevelOfDueOrder(5);
// Cron expressions can have L, W, # and ranges that wrap around.
inline constexpr FeatureLevel kLevelOfExtendedCron(6);
// An undelivered job keeps its waiting key (DedupScope) and returns exactly the rate token that it
// took (Job::charged).
inline constexpr FeatureLevel kLevelOfExactReturns(6);
// A reserve leases only as many jobs as fit into an answer (ReserveBudget).
inline constexpr FeatureLevel kLevelOfReserveBytes(6);
// Jobs whose leases expire after their worker has left are not buried together (lost_jobs.h).
inline constexpr FeatureLevel kLevelOfLeftHolders(6);
// Jobs can name a group, and queues have options for groups (group_rules.h).
inline constexpr FeatureLevel kLevelOfGroups(6);
// Jobs travel through the outbox (outbox.h): moves, dead letters, Complete and batches.
inline constexpr FeatureLevel kLevelOfOutbox(6);
// Jobs have progress, and leave records with results (history.h).
inline constexpr FeatureLevel kLevelOfHistory(6);
// A job that is replaced again and again can have a longest delay (JobSpec::max_delay).
inline constexpr FeatureLevel kLevelOfMaxDelay(6);
// Queues can push their jobs (push.h).
inline constexpr FeatureLevel kLevelOfPush(6);
// An enqueue can require its queue, a touch can change the token, and a change of options can have
// conditions (ConfigureQueueCommand).
inline constexpr FeatureLevel kLevelOfConditions(6);
// Shards can be kept on some of the nodes (server/cluster/placement).
inline constexpr FeatureLevel kLevelOfPlacement(6);
// A request id can name a series of numbered requests (RequestIdentity).
inline constexpr FeatureLevel kLevelOfRequestSeries(6);
// Queues have labels (labels.h).
inline constexpr FeatureLevel kLevelOfLabels(6);
// Queues know when their options changed, and commands can require a revision (QueueRevision).
inline constexpr FeatureLevel kLevelOfRevisions(6);
// A payload can have typed attributes, and say who sent it (server/engine/codec/payload_codec.h).
inline constexpr FeatureLevel kLevelOfTypedPayloads(6);
// A delete, release or touch can be late (LeaseRule), and a reserve can note its time.
inline constexpr FeatureLevel kLevelOfLateLeases(6);
// A purge can forget dedup keys.
inline constexpr FeatureLevel kLevelOfForgottenKeys(6);
// Outbox entries can require their target, dead letters can go on, and a move can renew its jobs.
inline constexpr FeatureLevel kLevelOfLetterRules(6);
// A bulk task is stored in the shard of its queue, and not in shard 0.
inline constexpr FeatureLevel kLevelOfShardedTasks(7);
// The outbox drains at every limit (departures.h), and queues count their expired jobs.
inline constexpr FeatureLevel kLevelOfDraining(7);
// Outbox entries can be deleted (DiscardCommand).
inline constexpr FeatureLevel kLevelOfDiscards(7);
// Buried jobs stay tied to their batch (BatchTie), and a batch can be strict.
inline constexpr FeatureLevel kLevelOfBatchTies(7);
// A cancel can wait for the end of the job's lease (CancelMode).
inline constexpr FeatureLevel kLevelOfCancelModes(7);
// The queues of a reserve take turns if one of them has groups (ReserveCommand::turn).
inline constexpr FeatureLevel kLevelOfQueueTurns(7);
// A Complete can have more than 100 follow-ups, and its job's record lists them (job_note.h).
inline constexpr FeatureLevel kLevelOfFollowUpLists(7);
// A request with a large outcome counts as several (request_share.h).
inline constexpr FeatureLevel kLevelOfRequestWeights(7);
// Pushes can send attributes, stop at some statuses, and be signed for each subscriber.
inline constexpr FeatureLevel kLevelOfPushOptions(7);
// A job can go to the back of its queue, and groups with fewer reserved jobs can go first.
inline constexpr FeatureLevel kLevelOfYielding(7);
// A new retention or delay can apply to the jobs that a queue already has (retiming.h).
inline constexpr FeatureLevel kLevelOfRetiming(7);
// A delete can use any token that its job has had (LeaseRule::kIssued).
inline constexpr FeatureLevel kLevelOfIssuedTokens(7);
// With group_runs, dead letters leave in their group's order (letter_order.h).
inline constexpr FeatureLevel kLevelOfLetterOrder(7);
// A request id can replace the earlier ones of its slot (RequestSlot).
inline constexpr FeatureLevel kLevelOfRequestSlots(7);
// A group can have its own limits and a pause (GroupOverrides).
inline constexpr FeatureLevel kLevelOfGroupOverrides(7);
// A subscriber can have a filter on attributes.
inline constexpr FeatureLevel kLevelOfPushFilters(7);
// A job can have steps, and wait for its children (workflow.h).
inline constexpr FeatureLevel kLevelOfWorkflows(7);
// A member can be a standby (server/cluster/members/membership.h).
inline constexpr FeatureLevel kLevelOfStandbys(7);
// Outcomes have warnings, and a command can reject them (command_warning.h).
inline constexpr FeatureLevel kLevelOfWarnings(8);
// A dedup key without a scope names its job until that has finished (naming_keys.h).
inline constexpr FeatureLevel kLevelOfNamingKeys(8);
// A recovery raises a floor for lease tokens, and leaves the jobs alone (GlobalsRow::token_floor).
inline constexpr FeatureLevel kLevelOfTokenFloors(8);
// Nodes remember that their cluster requires tokens and TLS (server/cluster/security_keeper.h).
inline constexpr FeatureLevel kLevelOfSafeguards(8);
// A push queue can use its whole concurrency at once (PushPace).
inline constexpr FeatureLevel kLevelOfPushPace(8);
// A subscriber records the identity that chose its target.
inline constexpr FeatureLevel kLevelOfSubscriberCreators(8);
// The step of a pushed job can depend on that of another (SettlePushCommand::next).
inline constexpr FeatureLevel kLevelOfPushChains(8);
// A pushed job is put aside without losing its place in its group, and woken without a lease.
inline constexpr FeatureLevel kLevelOfPushWakes(8);
// A pushed job takes its statuses into the outbox, and a copy's ttl keeps running there (push.h).
inline constexpr FeatureLevel kLevelOfPushReceipts(8);
// A workflow can wait for its first event or a time, and has more kinds of rows (workflow.h).
inline constexpr FeatureLevel kLevelOfWaits(8);
// A job can wait for its producer's transaction (pending.h).
inline constexpr FeatureLevel kLevelOfPending(8);
// A group can have a limit on its jobs (QueueOptions::group_max_jobs).
inline constexpr FeatureLevel kLevelOfGroupCaps(8);
// An enqueue can replace a failed job (queue/commands/edit.h).
inline constexpr FeatureLevel kLevelOfEdits(8);
// For basic workers: Holder::has_slots, abandoned leases (lost_jobs.h), and a late bury.
inline constexpr FeatureLevel kLevelOfSlots(9);
// A request id remembers which jobs it has enqueued (RequestRow::content).
inline constexpr FeatureLevel kLevelOfRequestContents(9);
// A worker can report which jobs of a broken stream it has received (ReportCommand).
inline constexpr FeatureLevel kLevelOfReports(9);
// A buried workflow keeps its unique key (queue/commands/buried_keys.h).
inline constexpr FeatureLevel kLevelOfKeptKeys(9);
// Unread messages that were sent with or_enqueue start a successor (workflow.h).
inline constexpr FeatureLevel kLevelOfSuccessors(9);
// The cancel of a running job with a cleanup waits for its lease, whatever its queue's CancelMode.
inline constexpr FeatureLevel kLevelOfLateCleanups(9);
// A call that would lose or double work is rejected, and an enqueue can be all or nothing
// (queue/commands/admission.h).
inline constexpr FeatureLevel kLevelOfGuards(10);
// A dedup key without a scope stands for work that will run or has run (naming_keys.h), and a kick
// does not double a job (queue/commands/buried_keys.h).
inline constexpr FeatureLevel kLevelOfLiveKeys(10);
// Cancels, purges and dead letters keep the order of a group (CancelMode, GroupFailure).
inline constexpr FeatureLevel kLevelOfKeptOrder(10);
// A worker can finish a job after its lease has lapsed (Job::has_lapsed), mark its last attempt,
// and get a backoff for plain releases.
inline constexpr FeatureLevel kLevelOfLapsedLeases(10);
// New batches are strict (batch_record.h).
inline constexpr FeatureLevel kLevelOfStrictBatches(10);
// A node is open only on request (server/config/safeguards.h).
inline constexpr FeatureLevel kLevelOfClosedNodes(10);
// A restored job has a restore key beside its dedup key (queue/commands/restored_keys.h).
inline constexpr FeatureLevel kLevelOfRestoreKeys(10);
// The leader gives a topic's jobs to no worker (server/engine/shard/topics.h). An older follower
// would keep asking for them.
inline constexpr FeatureLevel kLevelOfClosedTopics(10);
// A command can have a switch (server/engine/codec/command_switch.h).
inline constexpr FeatureLevel kLevelOfSwitches(10);
// A basic worker's new call takes over the jobs of its old one (AdoptCommand).
inline constexpr FeatureLevel kLevelOfTakeovers(10);
// A job's dedup window can be a minimum (JobSpec::or_queue_window).
inline constexpr FeatureLevel kLevelOfLeastWindows(10);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_FEATURE_LEVEL_H_
