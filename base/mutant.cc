#include "base/mutant.h"

#ifdef HOLDFAST_MUTANTS
#include <array>
#include <cstddef>
#endif

namespace holdfast {

#ifdef HOLDFAST_MUTANTS
namespace {

Mutant active = Mutant::kNone;

// In the order of Mutant.
constexpr std::array kNames = std::to_array<std::string_view>({
    "None",
    "CommitOldTermByCounting",
    "AckUncheckedTail",
    "SecondVoteForTransferee",
    "CommitOnlyAtOwnLast",
    "VoteBeforeDurable",
    "ElectionByUnstoredEntries",
    "CampaignDuringWrite",
    "ConfigurationAtWrongIndex",
    "UncommittedConfigInSnapshot",
    "ConfigChangeBeforeOwnCommit",
    "CommitGoesBack",
    "CommitBeyondChecked",
    "SnapshotAckBeforeDurable",
    "SnapshotIgnoredAtHigherTerm",
    "SnapshotOverNewerEntries",
    "LeadAfterFailedWrite",
    "MemoryAheadOfFailedAppend",
    "StoredByIndexOnly",
    "ElectionTwoConfigsBehind",
    "ReadWithoutOwnCommit",
    "ReadWithoutQuorum",
    "StickinessForever",
    "ProbeOneByOne",
    "AppendUnbounded",
    "WipedDiskVotes",
    "LogCutBeyondFlushed",
    "ReplayFlushed",
    "FlushAheadOfLog",
    "LogTimeFromOwnClock",
    "LogTimeFrozen",
    "LogTimeDoubled",
    "LeaseSurvivesToken",
    "ExpiryBeforeTime",
    "OrderByWrongKey",
    "DedupForgottenAtSnapshot",
    "DeleteRepliesBeforeCommit",
    "CountersNotConserved",
    "WaiterGrantedTwice",
    "FlushMarksTooHigh",
    "DelayIgnoredAfterRestart",
    "HolderForgotten",
    "LossNotCounted",
    "RetriesTogether",
    "CompanyBuried",
    "FailuresNotFlushed",
    "BucketFilledByFailover",
    "BucketFilledByOptions",
    "UndeliveredNotCredited",
    "ReserveBeyondBucket",
    "NoWakeForToken",
    "KeyKeptAfterDelete",
    "KeyKeptAfterPurge",
    "KeyFreedByRelease",
    "ReplaceTakesReserved",
    "ColdKeyUnseen",
    "TickTwice",
    "TickWithoutJob",
    "TickBeforeTime",
    "ScheduleNextFromNow",
    "MissedOneRunsNone",
    "PartsNotFlushed",
    "PartsSurviveTheirTerm",
    "StreamOvertakes",
    "StopStrandsHandOuts",
    "RevocationCountsLoss",
    "RevokedStreamStaysOpen",
    "UndeliveredLosesKey",
    "DeliveredKeepsKey",
    "UndeliveredCountsAttempt",
    "RenewalMovesCharge",
    "ExpiredCompanyBuried",
    "TimeoutsSpared",
    "TurnNotRenewed",
    "ExpiredLeaseKeepsGroup",
    "ColdGroupForgetsLeases",
    "ColdGroupLooksEmpty",
    "UrgentJobKeepsTurn",
    "RetryPassed",
    "BuriedJobPassed",
    "RunsOverlap",
    "NoWakeForGroup",
    "EmptyGroupForgetsLimits",
    "GroupsNotReviewed",
    "ParcelGoesUnanswered",
    "ShipmentNumberedAnew",
    "RepeatAcknowledgesAll",
    "RefusalCountsAsArrival",
    "ChannelsNotInSnapshot",
    "ParcelPassesRefused",
    "BackupWithoutCut",
    "CompleteWithoutLease",
    "CompleteIgnoresFullOutbox",
    "CompleteRepeated",
    "CompleteHalfTheTargets",
    "LetterAlsoBuried",
    "LetterForgetsExpiry",
    "LetterKeepsAttempts",
    "LetterGoesInCircles",
    "FollowUpBeforeClose",
    "FollowUpTwice",
    "ExpiredLeaseEndsMember",
    "PurgedMembersHang",
    "LastMemberAddsLate",
    "RecordWithoutDelete",
    "ResultFromExpiredLease",
    "RecordHandedOut",
    "RecordsNeverExpire",
    "RecordsUnbounded",
    "RepeatKeepsNoRecord",
    "ProgressOutlivesAttempt",
    "DebounceWaitsForever",
    "NotesNotFlushed",
    "WaiterLostInFailover",
    "WaiterMissesSnapshot",
    "HandOutErasesStatuses",
    "StatusesOverwritten",
    "PushDoneBeforeAnswer",
    "MulticastEndsWithFirst",
    "PushIgnoresHold",
    "SuccessNotLoggedAtOnce",
    "AcceptedCountsAsDone",
    "PushRetriesForever",
    "FanOutRepeated",
    "NewLeaderDoesNotPush",
    "DropBeforeRowCloses",
    "TombstoneForgotten",
    "SwapInTwoChanges",
    "PlanFromStaleRows",
    "RowClosesEarly",
    "TargetAddedUnaware",
    "MoveIgnoresZones",
    "WatchNotRenewed",
    "WatchSkipsFirstCheck",
    "LeaseNoticeNotSent",
    "OwnLossUnheard",
    "LivenessFromRaftAlone",
    "MajorityOfAllMembers",
    "SeriesAnswersLateCall",
    "SeriesSkipsEmptyCall",
});
static_assert(kNames.size() == static_cast<size_t>(Mutant::kCount));

}  // namespace

void SetMutant(Mutant mutant) { active = mutant; }
bool MutantIs(Mutant mutant) { return active == mutant; }

std::string_view MutantName(Mutant mutant) { return kNames[static_cast<size_t>(mutant)]; }

std::optional<Mutant> MutantNamed(std::string_view name) {
  for (size_t i = 0; i < kNames.size(); ++i) {
    if (kNames[i] == name) return static_cast<Mutant>(i);
  }
  return std::nullopt;
}
#endif

}  // namespace holdfast
