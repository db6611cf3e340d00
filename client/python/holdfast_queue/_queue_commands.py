"""The calls for queues: their options, counts and pauses."""

from __future__ import annotations

import abc
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypedDict

from ._checks import UINT64_MAX, known, one_of, optional_text, text, whole, wrong_type
from ._durations import Duration, from_proto, span, time_of
from ._errors import HoldfastError
from ._retry_policy import (
    NEW_CLUSTER_POLICY,
    RetryPolicy,
    complete,
    given_parts,
    policy_from_proto,
    policy_to_proto,
)

if TYPE_CHECKING:
    from typing_extensions import Unpack

STATES = {"ready": 1, "delayed": 2, "reserved": 3, "buried": 4}
_EXPIRY = {"bury": 1, "delete": 2}
_PAGE = 1000


@dataclass(frozen=True)
class RateLimit:
    """Hand-outs per period, across all workers and including retries. jobs=0: no limit.

    period: a second to a day. burst: how many jobs may be handed out at once after a quiet time.
    """

    jobs: int
    period: Duration = 1
    burst: int = 1


@dataclass(frozen=True)
class QueueCounts:
    """Exact counts from the same moment. The totals count since the queue was created."""

    ready: int
    delayed: int
    reserved: int
    buried: int
    urgent: int
    bytes: int
    total_enqueued: int
    total_deleted: int
    total_timeouts: int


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


class QueueOptions(TypedDict, total=False):
    """The options of a queue, which docs/queue-options.md describes. 0 means the default.

    expiry_action: "bury" or "delete".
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


def state_number(state: str) -> int:
    return one_of(state, "state", tuple(STATES))


def _rate(rate: object, name: str) -> dict[str, Any]:
    if not isinstance(rate, RateLimit):
        raise wrong_type(name, rate, "a RateLimit")
    jobs = 0 if rate.jobs is None else whole(rate.jobs, "jobs")
    period, burst = span(rate.period, "period"), whole(rate.burst, "burst")
    return {"jobs": jobs, "period": period, "burst": burst} if jobs else {}


def _limit(value: object, name: str) -> int:
    return 0 if value is None else whole(value, name, 0, UINT64_MAX)


_OPTIONS: dict[str, Any] = {
    "default_lease": span,
    "retry_policy": policy_to_proto,
    "ttl": span,
    "expiry_action": lambda value, name: one_of(value, name, tuple(_EXPIRY)),
    "max_jobs": _limit,
    "max_bytes": _limit,
    "max_reserved": _limit,
    "dedup_window": span,
    "max_rate": _rate,
    "alert_age": span,
}


def _to_info(queue: Any) -> QueueInfo:
    counts = {field.name: getattr(queue.counts, field.name) for field in _fields(queue.counts)}
    rate = queue.max_rate
    limit = RateLimit(rate.jobs, from_proto(rate.period) or 1, rate.burst or 1)
    return QueueInfo(
        name=queue.name,
        paused=queue.paused,
        counts=QueueCounts(**counts),
        default_lease=from_proto(queue.default_lease),
        retry_policy=policy_from_proto(queue.retry_policy),
        ttl=from_proto(queue.ttl),
        expiry_action="delete" if queue.expiry_action == _EXPIRY["delete"] else "bury",
        max_jobs=queue.max_jobs,
        max_bytes=queue.max_bytes,
        max_reserved=queue.max_reserved,
        dedup_window=from_proto(queue.dedup_window),
        max_rate=limit if rate.jobs else None,
        alert_age=from_proto(queue.alert_age),
        held_until=time_of(queue, "hold_end_time"),
    )


def _fields(counts: Any) -> list[Any]:
    """Those that this version knows: a newer protocol may have more."""
    return [one for one in counts.DESCRIPTOR.fields if one.name in QueueCounts.__annotations__]


class QueueCommands(abc.ABC):
    """A part of Client."""

    @abc.abstractmethod
    def call(self, method: str, /, *, timeout: Duration | None = None, **fields: Any) -> Any:
        """Makes a call of the server."""

    def get_queue(self, name: str) -> QueueInfo:
        return _to_info(self.call("GetQueue", name=text(name, "name")))

    def update_queue(self, name: str, **options: Unpack[QueueOptions]) -> QueueInfo:
        """Sets the given options and leaves the others. Creates the queue if necessary."""
        name = text(name, "name")
        known(options, _OPTIONS, "queue option")
        queue = {key: _OPTIONS[key](value, key) for key, value in options.items()}
        policy = options.get("retry_policy")
        if policy is not None and 0 < len(given_parts(policy)) < len(vars(policy)):
            queue["retry_policy"] = policy_to_proto(complete(policy, self._followed_policy(name)))
        mask = {"paths": list(options)}
        return _to_info(self.call("UpdateQueue", queue={"name": name, **queue}, update_mask=mask))

    def _followed_policy(self, queue: str) -> RetryPolicy:
        lookups: dict[str, Any] = {"GetQueue": {"name": queue}, "GetQueueDefaults": {}}
        for method, fields in lookups.items():
            try:
                return policy_from_proto(self.call(method, **fields).retry_policy)
            except HoldfastError as error:
                if error.code not in ("NOT_FOUND", "PERMISSION_DENIED", "UNIMPLEMENTED"):
                    raise
        return NEW_CLUSTER_POLICY

    def list_queues(self, prefix: str = "") -> Iterator[QueueInfo]:
        """All queues by name, or those whose names begin with `prefix`."""
        prefix, token = optional_text(prefix, "prefix"), ""
        while True:
            page = self.call("ListQueues", prefix=prefix, page_token=token, page_size=_PAGE)
            yield from map(_to_info, page.queues)
            token = page.next_page_token
            if not token:
                return

    def delete_queue(self, name: str) -> int:
        """Deletes the queue, its options and all its jobs. Returns how many jobs there were."""
        return int(self.call("DeleteQueue", name=text(name, "name")).deleted_jobs)

    def purge_queue(self, queue: str, *states: str) -> int:
        """Deletes all jobs, or those in the states, such as "buried". Returns how many."""
        wanted = [state_number(state) for state in states]
        return int(self.call("PurgeQueue", queue=text(queue, "queue"), states=wanted).deleted_jobs)

    def pause_queue(self, queue: str, duration: Duration | None = None) -> None:
        """Stops handing out jobs of the queue, for `duration` or until resume_queue."""
        limit: dict[str, Any] = {} if duration is None else {"duration": span(duration, "duration")}
        self.call("PauseQueue", queue=text(queue, "queue"), allow_missing=True, **limit)

    def resume_queue(self, queue: str) -> None:
        self.call("ResumeQueue", queue=text(queue, "queue"))
