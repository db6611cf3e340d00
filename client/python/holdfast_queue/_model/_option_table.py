"""Generated from queue/model/option_table.h by tools/options/generate.py. Do not edit."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TypedDict

from . import _option_kinds as kinds
from ._durations import Duration
from ._option_kinds import RateLimit
from ._queue_counts import QueueCounts
from ._retry_policy import RetryPolicy

OPTIONS: dict[str, kinds.Kind] = {
    "default_lease": kinds.Span(0.001, 2592000),
    "retry_policy": kinds.Retry(),
    "ttl": kinds.Span(0.001, 315360000),
    "expiry_action": kinds.Choice(("bury", "delete"), default=0),
    "max_jobs": kinds.Count(9223372036854775807),
    "max_bytes": kinds.Count(9223372036854775807),
    "max_reserved": kinds.Count(9223372036854775807),
    "dedup_window": kinds.Span(0, 2592000),
    "max_rate": kinds.Rate(),
    "alert_age": kinds.Span(0.001, 315360000),
    "group_max_reserved": kinds.Count(9223372036854775807),
    "group_failure": kinds.Choice(("next", "wait", "stop"), default=0),
    "group_max_rate": kinds.Rate(),
    "group_runs": kinds.Switch(),
    "dead_letter_queue": kinds.Text(200, is_queue_name=True),
    "keep_finished": kinds.Span(1, 7776000),
    "keep_finished_max_jobs": kinds.Count(9223372036854775807),
    "keep_finished_max_bytes": kinds.Count(9223372036854775807),
    "labels": kinds.Labels(),
    "dead_letter_must_exist": kinds.Switch(),
    "dead_letter_chain": kinds.Switch(),
    "cancel_mode": kinds.Choice(("now", "wait", "auto"), default=2),
    "back_after_attempts": kinds.Count(9223372036854775807),
    "group_balance": kinds.Count(9223372036854775807),
    "group_max_jobs": kinds.Count(9223372036854775807),
}


class QueueOptions(TypedDict, total=False):
    """The options of a queue, which docs/queue-options.md describes. 0 means the default.

    expiry_action: "bury" or "delete".
    group_failure: "next", "wait" or "stop".
    cancel_mode: "now", "wait" or "auto".
    """

    default_lease: Duration
    retry_policy: RetryPolicy
    ttl: Duration
    expiry_action: str
    max_jobs: int
    max_bytes: int
    max_reserved: int
    dedup_window: Duration
    max_rate: RateLimit
    alert_age: Duration
    group_max_reserved: int
    group_failure: str
    group_max_rate: RateLimit
    group_runs: bool
    dead_letter_queue: str
    keep_finished: Duration
    keep_finished_max_jobs: int
    keep_finished_max_bytes: int
    labels: Mapping[str, str]
    dead_letter_must_exist: bool
    dead_letter_chain: bool
    cancel_mode: str
    back_after_attempts: int
    group_balance: int
    group_max_jobs: int


@dataclass(frozen=True)
class QueueInfo:
    """A queue. Durations are in seconds; 0 means the default, or no limit."""

    name: str
    paused: bool
    counts: QueueCounts
    default_lease: float
    retry_policy: RetryPolicy
    ttl: float
    expiry_action: str
    max_jobs: int
    max_bytes: int
    max_reserved: int
    dedup_window: float
    max_rate: RateLimit | None = None
    alert_age: float = 0
    held_until: datetime | None = None
    group_max_reserved: int = 0
    group_failure: str = "next"
    group_max_rate: RateLimit | None = None
    group_runs: bool = False
    dead_letter_queue: str = ""
    keep_finished: float = 0
    keep_finished_max_jobs: int = 0
    keep_finished_max_bytes: int = 0
    pushes: bool = False
    revision: int = field(default=0, compare=False)
    labels: dict[str, str] = field(default_factory=dict, hash=False)
    dead_letter_must_exist: bool = False
    dead_letter_chain: bool = False
    cancel_mode: str = "auto"
    back_after_attempts: int = 0
    group_balance: int = 0
    group_max_jobs: int = 0
