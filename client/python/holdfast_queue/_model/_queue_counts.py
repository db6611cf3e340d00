"""The counts of a queue."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import Any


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
    groups: int = 0
    waiting_groups: int = 0  # they have ready jobs, and may not hand them out
    stopped_groups: int = 0  # those among them that wait for a buried job
    finished: int = 0  # records of finished jobs, which are in none of the other counts
    finished_bytes: int = 0
    total_expired: int = 0
    waiting_dead_letters: int = 0  # buried jobs that wait for room in the outbox
    overridden_groups: int = 0  # they have their own limits or are paused, with or without jobs
    paused_groups: int = 0
    suspended: int = 0  # delayed jobs that wait for children, timers or messages
    set_aside: int = 0  # those among the delayed jobs that need a worker with a newer library
    total_unread_messages: int = 0  # that jobs had not received when they left the queue
    pending: int = 0  # delayed jobs that wait for the end of a transaction


def counts_from_proto(counts: Any) -> QueueCounts:
    return QueueCounts(**{one.name: getattr(counts, one.name) for one in fields(QueueCounts)})
