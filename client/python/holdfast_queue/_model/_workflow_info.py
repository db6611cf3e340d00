"""What the server says about batches and dead letters."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._durations import time_of
from ._protocol import BATCH_ENDED, BATCH_OPEN

BURIED_REASONS = {1: "worker", 2: "attempts", 3: "expired"}
_BATCH_STATES = {BATCH_OPEN: "open", BATCH_ENDED: "ended"}


@dataclass(frozen=True)
class BatchInfo:
    """A batch and its progress: total = pending + done + failed + cancelled.

    state: "open", "closed" or "ended". failed: jobs that were buried, expired or became dead
    letters. cancelled: jobs that were cancelled, deleted by id, replaced, moved or purged.
    strict: see Client.batch. It is always False in job.ended_batch.
    """

    queue: str
    name: str
    state: str
    cancel_requested: bool
    total: int
    pending: int
    done: int
    failed: int
    cancelled: int
    created_at: datetime | None
    ended_at: datetime | None
    strict: bool = False


@dataclass(frozen=True)
class JobOrigin:
    """What a dead letter was before it left its queue. reason: "attempts" or "expired"."""

    queue: str
    job_id: int
    reason: str
    attempts: int
    failures: int
    created_at: datetime | None
    left_at: datetime | None


def to_batch_info(batch: Any) -> BatchInfo:
    return BatchInfo(
        queue=batch.queue,
        name=batch.name,
        state=_BATCH_STATES.get(batch.state, "closed"),
        cancel_requested=batch.cancel_requested,
        total=batch.total,
        pending=batch.pending,
        done=batch.done,
        failed=batch.failed,
        cancelled=batch.cancelled,
        created_at=time_of(batch, "create_time"),
        ended_at=time_of(batch, "end_time"),
        strict=batch.strict,
    )


def ended_batch_of(job: Any) -> BatchInfo | None:
    return to_batch_info(job.ended_batch) if job.HasField("ended_batch") else None


def origin_of(job: Any) -> JobOrigin | None:
    if not job.HasField("origin"):
        return None
    origin = job.origin
    return JobOrigin(
        queue=origin.queue,
        job_id=origin.job_id,
        reason=BURIED_REASONS.get(origin.reason, "unknown"),
        attempts=origin.attempts,
        failures=origin.failures,
        created_at=time_of(origin, "create_time"),
        left_at=time_of(origin, "leave_time"),
    )
