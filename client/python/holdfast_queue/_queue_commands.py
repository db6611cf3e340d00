"""The calls for queues: their options, counts and pauses."""

from __future__ import annotations

import abc
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypedDict

from ._durations import Duration, from_proto, seconds, time_of, to_proto

if TYPE_CHECKING:
    from typing_extensions import Unpack

STATES = {"ready": 1, "delayed": 2, "reserved": 3, "buried": 4}
_EXPIRY = {"bury": 1, "delete": 2}
_PAGE = 1000


@dataclass(frozen=True)
class RetryPolicy:
    """What happens when a job of a queue fails.

    max_attempts: failures after which it is buried; 0: no limit. backoff_min: the wait after the
    first failure; it is multiplied by `multiplier` after each further one, up to backoff_max.
    """

    max_attempts: int = 0
    backoff_min: Duration = 0
    backoff_max: Duration = 0
    multiplier: float = 2.0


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


def _to_field(name: str, value: Any) -> Any:
    if name == "retry_policy":
        return {
            "max_attempts": value.max_attempts,
            "backoff_min": to_proto(seconds(value.backoff_min)),
            "backoff_max": to_proto(seconds(value.backoff_max)),
            "multiplier_percent": round(value.multiplier * 100),
        }
    if name == "max_rate":
        period = to_proto(seconds(value.period))
        return {"jobs": value.jobs, "period": period, "burst": value.burst} if value.jobs else {}
    if name == "expiry_action":
        return _EXPIRY[value]
    return value if name.startswith("max_") else to_proto(seconds(value))


def _to_info(queue: Any) -> QueueInfo:
    counts = {field.name: getattr(queue.counts, field.name) for field in _fields(queue.counts)}
    policy, rate = queue.retry_policy, queue.max_rate
    limit = RateLimit(rate.jobs, from_proto(rate.period) or 1, rate.burst or 1)
    return QueueInfo(
        name=queue.name,
        paused=queue.paused,
        counts=QueueCounts(**counts),
        default_lease=from_proto(queue.default_lease),
        retry_policy=RetryPolicy(
            policy.max_attempts,
            from_proto(policy.backoff_min),
            from_proto(policy.backoff_max),
            (policy.multiplier_percent or 200) / 100,
        ),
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
        return _to_info(self.call("GetQueue", name=name))

    def update_queue(self, name: str, **options: Unpack[QueueOptions]) -> QueueInfo:
        """Sets the given options and leaves the others. Creates the queue if necessary."""
        queue = {key: _to_field(key, value) for key, value in options.items()}
        mask = {"paths": list(options)}
        return _to_info(self.call("UpdateQueue", queue={"name": name, **queue}, update_mask=mask))

    def list_queues(self, prefix: str = "") -> Iterator[QueueInfo]:
        """All queues by name, or those whose names begin with `prefix`."""
        token = ""
        while True:
            page = self.call("ListQueues", prefix=prefix, page_token=token, page_size=_PAGE)
            yield from map(_to_info, page.queues)
            token = page.next_page_token
            if not token:
                return

    def delete_queue(self, name: str) -> int:
        """Deletes the queue, its options and all its jobs. Returns how many jobs there were."""
        return int(self.call("DeleteQueue", name=name).deleted_jobs)

    def purge_queue(self, queue: str, *states: str) -> int:
        """Deletes all jobs, or those in the states, such as "buried". Returns how many."""
        wanted = [STATES[state] for state in states]
        return int(self.call("PurgeQueue", queue=queue, states=wanted).deleted_jobs)

    def pause_queue(self, queue: str, duration: Duration | None = None) -> None:
        """Stops handing out jobs of the queue, for `duration` or until resume_queue."""
        limit: dict[str, Any] = (
            {} if duration is None else {"duration": to_proto(seconds(duration))}
        )
        self.call("PauseQueue", queue=queue, allow_missing=True, **limit)

    def resume_queue(self, queue: str) -> None:
        self.call("ResumeQueue", queue=queue)
