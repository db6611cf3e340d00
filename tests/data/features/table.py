"""The features that a recording has besides those of basics.py."""

from tests.data.features import groups, history, protocols, pushes, requests, workflows
from tests.data.features.feature import Feature

# A recording names each class that it has, so the names never change.
FEATURES: dict[str, type[Feature]] = {feature.__name__: feature for feature in (
    groups.Groups, history.History, history.Timing, protocols.IronMq, protocols.Sqs, pushes.Pushes,
    requests.Conditions, requests.HandOuts, requests.Series, workflows.Batches,
    workflows.DeadLetters, workflows.FollowUps, workflows.Moves)}
