"""The features that a recording has besides those of basics.py."""

from tests.data.features import (
    edits,
    groups,
    history,
    holders,
    keys,
    limits,
    overrides,
    pending,
    protocols,
    pushes,
    rejections,
    requests,
    steps,
    ties,
    topics,
    waits,
    workflows,
    yielding,
)
from tests.data.features.feature import Feature

# A recording names each class that it has, so the names never change.
FEATURES: dict[str, type[Feature]] = {feature.__name__: feature for feature in (
    groups.Groups, history.History, history.Timing, protocols.IronMq, protocols.Sqs, pushes.Pushes,
    requests.Conditions, requests.HandOuts, requests.Series, workflows.Batches,
    workflows.DeadLetters, workflows.FollowUps, workflows.Moves,
    requests.LargeRequests, requests.QueueTurns, ties.FailedMembers, ties.FollowUpLists,
    ties.StrictBatches, ties.WaitingCancels, limits.Limits, yielding.Yielding, requests.Slots,
    overrides.GroupOverrides, protocols.EarlierHandles, protocols.Retiming, pushes.PushOptions,
    steps.Workflows, workflows.OrderedLetters, keys.NamingKeys, waits.Waits, waits.Cleanups,
    pending.Pending, edits.Edits, keys.ScheduledKeys, overrides.GroupCaps, rejections.Rejections,
    topics.FixedPace, topics.HeldPushes, topics.OrderedCopies, topics.PushReceipts,
    topics.SubscriberCreators, waits.Interventions, holders.BasicWorkers, holders.Reports,
    requests.RequestContents, waits.KeptKeys, waits.LateCleanups, waits.Successors)}

# Unfinished work that level 6 can store too.
BACKLOG = ("Batches", "DeadLetters", "FailedMembers", "FollowUps", "LargeRequests")
