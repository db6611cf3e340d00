// Known defects, one at a time, switched on by tests only: the yardstick that shows that the
// simulator and the scripts can see.
//
// Each place where a defect would sit asks `MutantIs` for its mutant. Without HOLDFAST_MUTANTS
// (every build that is shipped) the answer is a constant false and the code is gone; with it
// (`bazel ... --define=mutants=on`) the process has at most one active mutant. What must catch each
// is in tests/sim/mutants.txt. Mutants with the same letter are one kind of defect that Raft
// libraries have shipped.
//
// Write a new switch as a separate `if` statement, never inside a real condition or expression.
// Cryptographic code has no switches.
//
// Pure. Thread-safety: SetMutant before any thread starts; MutantIs from any thread.

#ifndef HOLDFAST_BASE_MUTANT_H_
#define HOLDFAST_BASE_MUTANT_H_

#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast {

enum class Mutant : uint16_t {
  kNone = 0,
  // --- replication/raft
  kCommitOldTermByCounting,      // A: an old-term entry is committed by counting replicas
  kAckUncheckedTail,             // B: a follower acknowledges its whole log
  kSecondVoteForTransferee,      // C: who began a transfer votes again in the term
  kCommitOnlyAtOwnLast,          // D: commit is tried at the leader's last stored index only
  kVoteBeforeDurable,            // E: votes and terms leave before they are durable
  kElectionByUnstoredEntries,    // E: elections count entries that are not on disk
  kCampaignDuringWrite,          // F: responses of writes of an earlier term still count
  kConfigurationAtWrongIndex,    // G: a configuration survives the truncation of its entry
  kUncommittedConfigInSnapshot,  // H
  kConfigChangeBeforeOwnCommit,  // I: a new leader changes members before a commit of its term
  kCommitGoesBack,               // J: a stale append lowers the commit index
  kCommitBeyondChecked,          // K: commit = min(leader's, own last)
  kSnapshotAckBeforeDurable,     // L
  kSnapshotIgnoredAtHigherTerm,  // L
  kSnapshotOverNewerEntries,     // L
  kLeadAfterFailedWrite,         // M
  kMemoryAheadOfFailedAppend,    // N: after a failed append memory and disk differ
  kStoredByIndexOnly,            // O: ABA, stored by index without term
  kElectionTwoConfigsBehind,     // I: a candidate counts by a configuration two changes old
  kReadWithoutOwnCommit,         // P: ReadIndex before a commit in the term
  kReadWithoutQuorum,            // P: ReadIndex without confirming leadership
  kStickinessForever,            // Q
  kProbeOneByOne,                // R: probing steps back one entry per heartbeat
  kAppendUnbounded,              // R: no limit on append size and messages in flight
  // --- replication/node, server/engine/shard
  kWipedDiskVotes,       // S
  kLogCutBeyondFlushed,  // T
  kReplayFlushed,        // T: state replayed over a flushed index
  kFlushAheadOfLog,      // T: state flushed ahead of the node's own durable log
  kLogTimeFromOwnClock,  // U: an hour fast expires every lease
  kLogTimeFrozen,        // U: the successor freezes log time
  kLogTimeDoubled,       // U: log time runs at double speed
  // --- queue, server/engine/shard
  kLeaseSurvivesToken,  // a stale token still settles
  kExpiryBeforeTime,    // a lease ends early
  kOrderByWrongKey,     // by id without priority
  kDedupForgottenAtSnapshot,
  kDeleteRepliesBeforeCommit,
  kCountersNotConserved,
  kWaiterGrantedTwice,
  kFlushMarksTooHigh,  // the flush mark names a later index than was flushed
  kDelayIgnoredAfterRestart,
  kHolderForgotten,     // a late reserve of a closed holder is granted
  kLossNotCounted,      // a job that kills its workers is never buried
  kRetriesTogether,     // jobs that fail together come back in the same instant
  kCompanyBuried,       // jobs are buried with the one that killed their worker
  kFailuresNotFlushed,  // failure records never reach the store
  // --- rates, unique keys and schedules
  kBucketFilledByFailover,  // a new leader starts with full rate buckets
  kBucketFilledByOptions,   // putting options fills the bucket
  kUndeliveredNotCredited,  // a returned grant keeps its token
  kReserveBeyondBucket,     // a reserve of many checks the bucket only once
  kNoWakeForToken,          // waiting reserves sleep through the next token
  kKeyKeptAfterDelete,      // a unique key outlives its deleted job
  kKeyKeptAfterPurge,       // a unique key outlives its purged job
  kKeyFreedByRelease,       // a release frees a key of scope done
  kReplaceTakesReserved,    // a repeat replaces a running job
  kColdKeyUnseen,           // a unique key that is only on disk does not count
  kTickTwice,               // a tick's expected time is not compared
  kTickWithoutJob,          // a schedule sometimes advances without its job
  kTickBeforeTime,          // a tick runs early
  kScheduleNextFromNow,     // the next tick is counted from now
  kMissedOneRunsNone,       // "run once" runs nothing after an outage
  // --- commands that are logged in parts
  kPartsNotFlushed,        // a flush between two parts leaves out the earlier ones
  kPartsSurviveTheirTerm,  // an incomplete command outlives its leader
  // --- streams, stops and revocations
  kStreamOvertakes,         // an enqueue passes an earlier one of its stream that is retried
  kStopStrandsHandOuts,     // a stopping node keeps undelivered jobs leased
  kRevocationCountsLoss,    // the jobs of a revoked stream count a loss
  kRevokedStreamStaysOpen,  // a revocation refuses only new calls
  // --- a job pays only for its own failures
  kUndeliveredLosesKey,       // a hand-out frees a waiting key for good
  kDeliveredKeepsKey,         // a released job gets its waiting key back
  kUndeliveredCountsAttempt,  // a returned grant keeps its attempt
  kRenewalMovesCharge,        // a renewed lease returns a token that was spent
  kExpiredCompanyBuried,      // leases that expire after a crash bury the harmless jobs
  kTimeoutsSpared,            // jobs that time out at a connected worker are not buried
  // --- groups
  kTurnNotRenewed,           // a group keeps its number after a hand-out
  kExpiredLeaseKeepsGroup,   // a lease that expires still counts against its group
  kColdGroupForgetsLeases,   // a group that is loaded has no reserved jobs
  kColdGroupLooksEmpty,      // a group whose next job is cold is passed over
  kUrgentJobKeepsTurn,       // an urgent job does not move its group's turn
  kRetryPassed,              // a group does not wait for a retry
  kBuriedJobPassed,          // a group does not stop at a buried job
  kRunsOverlap,              // a group gets a turn while its run is reserved
  kNoWakeForGroup,           // a group sleeps through its next token or the end of its hold
  kEmptyGroupForgetsLimits,  // the hold and the bucket end with the last job
  kGroupsNotReviewed,        // a raised limit does not reach the groups that wait
  // --- overrides of one group
  kPausedGroupRuns,            // a paused group keeps its turns
  kOwnLimitIgnored,            // the queue's group_max_reserved applies despite an override
  kOwnRateIgnored,             // so does its group_max_rate
  kOverridesEndWithJobs,       // the overrides end with the group's last job
  kColdGroupForgetsOverrides,  // a group that is loaded has no overrides
  kReviewEndsGroupPause,       // a purge, a resume or new options end a group's pause
  kResumedGroupSleeps,         // the end of a group's pause wakes no waiting reserve
  // --- the outbox, Complete, dead letters and batches
  kOutboxEntryGoesUnanswered,  // an outbox entry goes before its outcome is logged
  kTransferNumberedAnew,       // a new leader sends its transfer under the next number
  kRepeatAcknowledgesAll,      // the answer to a repeat counts for the outbox entries that only the
                               // repeat had
  kRefusalCountsAsArrival,     // an outbox entry that a full queue refuses is dropped
  kChannelsNotInSnapshot,      // a restored shard forgets its last transfers
  kOutboxEntryPassesRefused,   // an outbox entry passes an earlier one that was refused
  kBackupWithoutCut,           // a backup ignores the traffic between its shards
  kCompleteWithoutLease,       // follow-ups are added although the lease has ended
  kCompleteIgnoresFullOutbox,  // the lease ends although its follow-ups have no room
  kCompleteRepeated,           // a repeated Complete is not recognized, and adds its jobs again
  kCompleteHalfTheTargets,     // only the follow-ups for this shard are added
  kLetterAlsoBuried,           // a dead letter is sent and stays buried
  kLetterForgetsExpiry,        // a job whose ttl has ended does not become a dead letter
  kLetterKeepsAttempts,        // a dead letter arrives with its failures counted
  kLetterGoesInCircles,        // a dead letter that fails again is sent on
  kFollowUpBeforeClose,        // an open batch ends when it has no pending job
  kFollowUpTwice,              // a finished batch accepts its follow-ups again
  kExpiredLeaseEndsMember,     // a lease that expires counts as the end of its job
  kPurgedMembersHang,          // purged jobs never leave their batch
  kLastMemberAddsLate,         // a batch does not wait for the jobs that its last member adds
  // --- records, results and waiters
  kRecordWithoutDelete,      // a job whose lease expires finishes as done
  kResultFromExpiredLease,   // a late delete replaces the result of a finished job
  kRecordHandedOut,          // a kick by id brings a finished job back
  kRecordsNeverExpire,       // records have no end
  kRecordsUnbounded,         // the limits of a history remove nothing
  kRepeatKeepsNoRecord,      // a deduplicated enqueue does not turn the record on
  kProgressOutlivesAttempt,  // a hand-out leaves the progress of the attempt before
  kDebounceWaitsForever,     // each replacement starts the longest delay again
  kNotesNotFlushed,          // a flush leaves out results and progress
  kWaiterLostInFailover,     // a change of leaders makes a replica forget its waiters
  kWaiterMissesSnapshot,     // waiters are not checked after a snapshot is installed
  // --- push
  kHandOutErasesStatuses,   // a pushed job forgets which subscribers have it
  kStatusesOverwritten,     // a step is taken although the statuses have changed
  kPushDoneBeforeAnswer,    // a push counts as done when it is sent
  kMulticastEndsWithFirst,  // a job is done when one subscriber has it
  kPushIgnoresHold,         // a subscriber that asked for a pause gets none
  kSuccessNotLoggedAtOnce,  // a success is logged only with the last answer
  kAcceptedCountsAsDone,    // a 202 finishes a job that awaits an acknowledgement
  kPushRetriesForever,      // a subscriber never runs out of attempts
  kFanOutRepeated,          // a queue that subscribes gets a copy in each round
  kNewLeaderDoesNotPush,    // a leader pushes only after the settings change
  kPaceStartsAtCeiling,     // a receiver gets all its requests at once
  kPaceIgnoresLatency,      // the limit rises with each answer, however late
  kPaceNeverRises,          // a receiver gets one request at a time for good
  kFixedPaceAdapts,         // the fixed pace starts with one request too
  kSilenceAddsNoRequest,    // a few long jobs block the quick ones
  kProbesWithTriedJobs,     // the oldest job is the probe, although it has failed before
  kResumeLeavesJobs,        // a job stays away until a hold that was ended would end
  kPushRetriesFinalStatus,  // a status that means "do not retry" is retried
  // --- topics
  kFilterIgnored,           // a subscriber gets the jobs that do not match
  kWorkQueueJobDropped,     // a former work queue drops a job that matches no subscriber
  kSkippedJobWaits,         // a job waits for a subscriber that it does not match
  kCopiesPassInGroup,       // a job that a full subscriber holds up is put aside, and overtaken
  kCopiesPassOtherHolder,   // a job is copied while an earlier one is not in the pusher's hands
  kCopiesIgnoreEarlier,     // a step of a chain succeeds although the one before it was rejected
  kHeldJobIgnoresPause,     // a job that one subscriber has got is sent to others during a pause
  kHeldJobIgnoresTtl,       // a job that waited for a slot is sent after its ttl
  kLineIgnoresPriority,     // jobs wait for a subscriber in the order of their hand-outs
  kReturningSubscriberNew,  // a job forgets a subscriber that has left, and copies to it again
  // --- placement
  kDropBeforeRowCloses,    // a node drops its replica as soon as a move begins
  kTombstoneForgotten,     // a dropped replica votes as a new one would
  kSwapInTwoChanges,       // a move adds a voter, and removes the other one later
  kPlanFromStaleRows,      // the planner writes its table without compare-and-set
  kRowClosesEarly,         // a row closes as soon as its newcomers are learners
  kTargetAddedUnaware,     // a leader adds a node that does not follow the row yet
  kMoveIgnoresZones,       // balancing may put two replicas into one zone
  kWatchNotRenewed,        // a watch is lost with its leader
  kWatchSkipsFirstCheck,   // a new watch does not look for ready jobs
  kLeaseNoticeNotSent,     // only nodes with a replica hear of ended leases
  kOwnLossUnheard,         // a node without a replica never learns that it was lost
  kLivenessFromRaftAlone,  // pings do not count as signs of life
  kMajorityOfAllMembers,   // a differing hash needs a majority of all members
  // --- the parts of a hot queue
  kLeadersIgnoreNeighbors,  // one node may lead consecutive shards
  kPartSuffixAfterFifo,     // a part of a FIFO queue no longer ends in .fifo
  kPartsDoNotWrap,          // the parts beyond the last shard stay in it
  kPartSearchFromOne,       // the search for a part's name skips 0
  // --- series of requests
  kSeriesAnswersLateCall,  // a late call gets the answer to a later one
  kSeriesSkipsEmptyCall,   // a call without jobs does not use up its number
  // --- slots of requests
  kSlotAnswersLateCall,  // a released id gets the answer to a later one
  kSlotRunsLateCall,     // a released id is executed again
  // --- revisions, late leases and rules for letters
  kRevisionIgnored,               // an enqueue runs although its queue has changed
  kRevisionComesBack,             // earlier options bring their revision back
  kChangedQueueRemembered,        // a request id remembers that the queue had changed
  kEmptyQueueSkipsRevision,       // a reserve that finds no job is not compared
  kLateLeaseIgnoresToken,         // any earlier token counts as the latest
  kUndeliveredVoidsToken,         // an undelivered hand-out counts as the latest
  kLateTouchKeepsFailure,         // a resumed attempt can fail twice
  kLateReleaseFailsAgain,         // a late release counts another failure
  kFirstStartMoves,               // each hand-out counts as the first
  kPurgeKeepsKeys,                // a purge that should forget dedup keys does not
  kOutboxEntryCreatesTarget,      // an outbox entry creates the target that it requires
  kOutboxEntryWithoutTargetLost,  // an outbox entry whose target is missing is dropped
  kChainForgetsFirstJob,          // a second dead letter names only the first letter
  kRenewedJobKeepsTtl,            // a move that renews a job keeps its ttl
  // --- faults that never heal
  kSickLeaderStays,         // a leader with a sick disk keeps its shards
  kSickNodeLeadsAgain,      // it gets them back while its disk is sick
  kSlowDisksLookSick,       // a slow disk is not compared with the others
  kSickNodeReadsItself,     // its clients wait for its own replicas
  kNoDetours,               // nodes use only their direct links
  kSilentLinkStays,         // a link that drops packets is left to time out
  kBalanceByOwnView,        // turns to lead depend on who seems to be up
  kReserveAwaitsAllShards,  // a stopped shard holds up a reserve of others
  kLeaseTimeStandsStill,    // a delay on the way does not shorten a lease
  kStuckLeaderKeepsCalls,   // a leader that cannot commit never responds
  kOwnDiskDropsResults,     // one full disk costs results
  kTasksNeedFirstShard,     // all bulk tasks are stored in shard 0
  kReadErrorIsHarmless,     // a bad sector does not stop the node
  kDamageForgotten,         // a damaged node serves again after a restart
  kRebuildNeedsNoMajority,  // damaged data is set aside at once
  // --- limits that stay reached
  kFullDiskStopsPipeline,      // a job that replaces itself is rejected on a nearly full disk
  kFullDiskStopsDeliveries,    // outbox entries wait although their source is nearly full too
  kQuotaStopsPipeline,         // a job that replaces itself is rejected at a quota
  kFanOutPassesFullDisk,       // any number of follow-ups passes a nearly full disk
  kOwnFollowUpsWait,           // a queue that feeds itself stops at a full outbox
  kAllFollowUpsPassCap,        // follow-ups for other queues ignore the caps too
  kOversizedOutboxEntryWaits,  // a job above max_bytes blocks its lane
  kLettersStayBuried,          // a dead letter that found no room is never sent
  kDispatcherMissesRoom,       // a target that was full is never tried again
  kDispatcherResendsBodies,    // a full target gets the same bodies again and again
  kDiscardSkipsFence,          // an outbox entry is deleted while it may be in a transfer
  kKickedMemberStaysFailed,    // a strict batch ignores a kick
  kDuplicateNotAdopted,        // a strict batch does not wait for a duplicate
  kCancelFreesGroupEarly,      // a cancel ignores CancelMode::kWait
  kCancelledJobComesBack,      // a cancelled job is retried when its lease expires
  kMoveForgetsRetry,           // a moved retry no longer holds its group
  kQueuesTakeNoTurns,          // the older job wins, even with groups
  kWhyMissesGroups,            // why ignores the waits of groups
  kWhyMissesCompletes,         // why ignores Completes that wait
  kWhyMissesTransit,           // why ignores jobs in transit
  // --- SQS's rules for messages
  kFailingJobStaysFirst,       // a job that keeps failing never goes to the back
  kJobGoesBackEarly,           // it goes there one hand-out too early
  kBackJobStarves,             // later jobs pass it for good
  kNoisyGroupKeepsTurn,        // no group counts as noisy
  kNoisyGroupStarves,          // a noisy group waits although no other has a job
  kRetentionSkipsWaiting,      // a longer retention leaves out the waiting jobs
  kShorterRetentionIgnored,    // a shorter one does
  kExpiryOvertakesRetention,   // a job expires before the change reaches it
  kRetentionCountsFromChange,  // the new retention starts at the change
  kQueueTtlReachesWaiting,     // any change of the ttl covers waiting jobs
  kRetentionSkipsMovingJobs,   // a job that changes its state escapes the change
  kDelaySkipsWaiting,          // a new delay leaves out the waiting jobs
  kNewJobPassesDelayed,        // a job passes one that the change has not reached
  kEarlierTokenIgnored,        // only the latest token deletes
  kAnyTokenDeletes,            // a token that the job never had deletes it
  kEarlierTokenAlwaysDeletes,  // an earlier token deletes under every rule
  kLettersLeaveByTimeout,      // a group's letters leave as their leases end
  kHeldLetterNeverLeaves,      // a letter that waited for its group is not sent
  kLetterPassesLetter,         // a waiting letter passes an earlier one of its group
  // --- the wiring that the daemon and the simulator share
  kLeaderTableNotWired,  // a change of leaders does not reach the table of leaders
  kDetourTickNotWired,   // the rounds of the leader duties do not drive the detours
  // --- workflows
  kChildAddedTwice,            // a child that is sent again ignores its key
  kResultDeliveredTwice,       // a child's end is appended twice
  kExpiredLeaseAddsStep,       // a lease that has ended can add steps
  kResultUnderWrongName,       // a result gets the name of the one before it
  kStepsNotInSnapshot,         // a flush leaves out the steps
  kWakesOneEarly,              // a parent becomes ready with one child open
  kBulkKickWakesParent,        // a kick of delayed jobs takes suspended ones
  kPurgedChildSilent,          // a purged child does not report its end
  kFailedChildSilent,          // a failed child stays buried
  kResultNeedsRoom,            // a full queue refuses its parents' results
  kChildObeysCap,              // a full queue refuses children
  kStaleSuspendAccepted,       // a suspension counts although it has missed steps
  kCancelOvertakesChild,       // a transfer has cancels before their children
  kPurgedParentKeepsChildren,  // a purged parent cancels nothing
  kStepsLeak,                  // a job's steps outlast it
  kResentChildDropped,         // a kicked parent's children are not sent again
  // --- waits, messages, restarts and cleanups of workflows
  kRowWakeLost,              // the row that a wait awaits does not wake its job
  kTimeWakeLost,             // a wait ignores its time
  kTimerWakesEarly,          // a wait ends after half its time
  kUnseenRowsIgnored,        // a stale wait does not count the rows that it has missed
  kStaleWaitDropsChildren,   // a stale wait stores its calls, but adds no children
  kWakeResendsChildren,      // a wake asks the worker to send the open children again
  kWaitCancelIgnored,        // a handler cannot cancel its child
  kWaitBitsNotStored,        // a stored job forgets how it waits
  kOldWorkerGetsWaits,       // a worker gets rows that it does not know
  kMarkedJobBlocks,          // an old worker's reserve stops at a job that needs a new one
  kSetAsideForever,          // new workers do not take the jobs that were set aside
  kKickTakesSleepers,        // a kick of a queue ends the sleeps of workflows
  kValueKeepsFailures,       // a stored value does not reset the job's failures
  kMessageStoredTwice,       // a message is appended twice
  kCompletionMissesMessage,  // a job finishes although it has not seen a message
  kStaleRestartAccepted,     // a restart drops the messages that it has not seen
  kOnAbortLost,              // an aborted job does not add its cleanup
  kOnAbortAfterSuccess,      // a job that is done adds its cleanup
  kEndOvertakesDescendants,  // an end or a cleanup does not wait for running descendants
  kRepeatedChildLosesSteps,  // a child that a kick repeats starts without steps
  // --- standbys
  kRepeatSkipsStandbys,        // a repeated transfer is acknowledged without the barrier
  kBarrierEndsOnSend,          // an entry that was only sent counts as on the standby
  kBarrierWithoutRead,         // a deposed leader answers a standby barrier
  kSkipForgotten,              // a new leader assumes that nothing was skipped
  kSkipNotRemembered,          // a leader forgets what it has skipped itself
  kStandbyNeverSkipped,        // the outbox waits for a dead standby
  kLagFromLeaderStart,         // a new leader dates older entries from its election
  kDemotionBeforePromotion,    // a voter is demoted while a promotion waits
  kCaughtUpByEntries,          // only a count of entries makes a learner caught up
  kHandOverIgnoresDistance,    // a hand-over ends after 200 ms at any distance
  kAnyRefusalFences,           // a standby of any other cluster stops this node
  kFenceNotStored,             // a fenced node can start again
  kStartIgnoresStandbys,       // a starting node campaigns at once
  kRecoveryKeepsIds,           // a recovery does not advance ids and tokens
  kChannelsComparedBackwards,  // a recovery reports repeats as losses
  // --- keys without a scope, and warnings
  kNameEndsWithWindow,   // a replace misses a waiting job whose window has ended
  kNameStopsDuplicates,  // a key without a scope drops duplicates beyond its window
  kWindowEndsWithJob,    // its window ends when its job finishes
  kReplaceDropsNewest,   // a replace that comes too late counts as a duplicate
  kEarlierJobLosesName,  // a key forgets its job when a newer one takes it
  kRejectedCommandRuns,  // a command runs although it rejects one of its warnings
  // --- the floor of lease tokens
  kHandOutIgnoresFloor,   // a job continues from its own token after a recovery
  kLeaseBelowFloor,       // a lease that a recovery could not read stays valid
  kLateLeaseBelowFloor,   // an expired lease can be used late after a recovery
  kFloorForgetsRestores,  // the floor ignores what earlier advances added to tokens
  kFloorInWholeSteps,     // the floor is rounded down to a multiple of 2^32
  kRestoreIgnoresFloor,   // a restore only adds to the token that a job has stored
  kFloorAtOldLevel,       // a recovery stores a floor below its feature level
  // Dead letters and copies of pushed jobs.
  kLetterForgetsRecipients,     // a letter that is sent back goes to all subscribers again
  kReturnedLetterGetsNewId,     // a letter that is sent back is pushed under its new id
  kExpiredLetterLosesStatuses,  // a letter leaves without its statuses unless a push buries it
  kCopyForgetsTtl,              // a copy lacks its job's own ttl
  kCopyTakesQueueTtl,           // a copy gets the ttl of its topic
  // Pending jobs.
  kPendingRenewalIgnored,   // a renewal leaves the timeout as it is
  kPendingNeverTimesOut,    // the job of a dead producer stays pending
  kPendingTokenIgnored,     // any token settles a pending job
  kCancelReleasesPending,   // a job runs after its rollback
  kReleaseIgnoresKey,       // a released job neither takes its key nor is a duplicate
  kKickTakesPending,        // a kick runs a job before its commit
  kReleasedJobPassesGroup,  // a released job keeps the place of its id in its group
  // Edits.
  kEditKeepsOldJob,  // an edit leaves two jobs
  // The limit on a group's jobs.
  kOwnCapIgnored,        // the queue's group_max_jobs applies despite an override
  kFullGroupBlocksLane,  // an outbox entry waits for room in its group
  // Abandoned leases.
  kAbandonedJobBuried,  // a worker that leaves buries a job that it may never have seen
  kAbandonLengthens,    // an abandoned lease gets the whole grace, even if it had less left
  // Reports of leases.
  kReportTakesBackReceived,  // a job that its worker has goes to another worker
  kReportLeavesHolderOpen,   // the lost jobs wait for their leases, and more can follow
  kReportCountsAttempt,      // a job that never arrived keeps its attempt
  kReportDropsAbandoned,     // a lease that its worker names is returned if it was abandoned
  // Adopted leases.
  kAdoptionRestartsRunTime,   // an adopted job gets its whole run time again
  kAdoptionKeepsAbandonment,  // an adopted lease still counts as abandoned
  kAdoptionRevivesOldToken,   // a lease is adopted although its job has been handed out again
  kAbandonIgnoresHolder,      // a call that ends abandons a lease that another call has adopted
  // --- the keys and messages of workflows
  kBuriedWorkflowLosesKey,  // the next message starts a second workflow
  kKickLeavesKeyParked,     // a kicked workflow does not take its free key back
  kSuccessorNotStarted,     // a job drops messages that were sent with or_enqueue
  kSuccessorNeedsRoom,      // it does so if its queue is full
  kSuccessorForgetsIds,     // a repeated message is received by a job and by its successor
  kSuccessorsNeverEnd,      // a message that is never received starts job after job
  kRestartDropsNamedRow,    // a restart loses a message that its worker has named
  kCleanupOvertakesStep,    // a cancel starts the cleanup while the job's own handler runs
  // --- safe defaults
  kCancelledKeySwallowsJob,   // a job that is cancelled before its start keeps its window
  kStartedJobFreesKey,        // a job that is cancelled after its start frees its key
  kFollowUpLosesOwnKey,       // a follow-up is dropped as a duplicate of the job that adds it
  kCancelFreesOrderedGroup,   // by default, a cancel ends a running job of an ordered group at once
  kLetterLeavesStoppedGroup,  // a dead letter leaves although its group should stop
  kLapsedLeaseRefused,        // a late delete fails although nobody else has had the job
  kLetterLeavesBeforeReceive,  // an SQS message becomes a dead letter when its last lease ends
  kFailedLeaseLapses,          // a late delete finishes a job that its worker has failed
  // --- old data
  kServesOldLevel,  // a shard below kOldestServedLevel serves clients and does its work
  kCount,
};

#ifdef HOLDFAST_MUTANTS
void SetMutant(Mutant mutant);
bool MutantIs(Mutant mutant);
// The name without its k: "CommitOldTermByCounting".
std::string_view MutantName(Mutant mutant);
std::optional<Mutant> MutantNamed(std::string_view name);
#else
constexpr bool MutantIs(Mutant) { return false; }
#endif

}  // namespace holdfast

#endif  // HOLDFAST_BASE_MUTANT_H_
