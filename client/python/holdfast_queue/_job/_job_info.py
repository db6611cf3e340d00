"""JobInfo: a job as it is in its queue, or the record of a finished one."""

from __future__ import annotations

from dataclasses import InitVar, dataclass, field
from datetime import datetime
from typing import Any

from .._model._attributes import JobEnvelope, TypedAttribute, envelope_of, typed_attributes_of
from .._model._checks import one_of
from .._model._codecs import PLAIN_JSON, Codec
from .._model._durations import time_of
from .._model._protocol import OUTCOME_FAILED
from .._model._states import STATES
from .._model._workflow_info import BURIED_REASONS, BatchInfo, JobOrigin, ended_batch_of, origin_of
from ._failures import FailureRecord, to_record
from ._progress import Progress, progress_of
from ._results import decode_result

_OUTCOMES = ("done", "cancelled", "expired", "dead_letter", "moved", "replaced")
_OUTCOME_NAMES = {**dict(enumerate((*_OUTCOMES, "purged"), 1)), OUTCOME_FAILED: "failed"}
_STATE_NAMES = {number: name for name, number in STATES.items()}


@dataclass(frozen=True)
class JobInfo:
    """A job as it is in its queue, or the record of a finished one.

    state: "ready", "delayed", "reserved", "buried" or "finished".
    ready_at: when a delayed job becomes ready.
    buried_reason: "worker", "attempts" or "expired".
    failure_records: why it failed: the first record and the last four, oldest first.
    batch, origin, ended_batch, typed_attributes, envelope: see Job.
    progress: the latest of its latest attempt, until it has finished.
    first_started_at, started_at: its first and its last hand-out, if it keeps a record.
    cancel_requested: it was cancelled under cancel_mode="wait", and ends with its lease.
    parent_id, step_name: see Job. step_count: its rows in Client.list_steps.
    open_children: those that have not ended. suspended_at: since when it has been suspended. Such
    a job is delayed until wake_at, which is its next timer, or else for 20 years.
    unread_messages: those that it has not received. set_aside: it needs a newer worker.
    pending_until: when a pending job is released, unless it is renewed. Such a job is delayed.
    log, log_received_at: the last lines of Job.log, from Client.get_job with with_log.

    Only a finished job has the other fields.
    outcome: "done", "cancelled", "expired", "dead_letter", "moved", "replaced", or "failed" for a
    child that would otherwise be buried. A wait can also end with "purged" or "unknown".
    kept_until: when the record expires. worker: the name of the one that did it.
    result: what its handler returned. result_lost: why that could not be kept or read.
    target_queue: where a dead letter or a moved job went. successor_id: the job that replaced it.
    """

    id: int
    queue: str
    state: str
    priority: int
    attempts: int
    failures: int
    dedup_key: str
    created_at: datetime | None
    ready_at: datetime | None
    lease_expires_at: datetime | None
    buried_reason: str | None
    attributes: dict[str, str]
    body: bytes = field(repr=False)
    failure_records: tuple[FailureRecord, ...] = ()
    _codec: InitVar[Codec] = PLAIN_JSON
    group: str | None = None
    batch: str | None = None
    origin: JobOrigin | None = None
    ended_batch: BatchInfo | None = None
    progress: Progress | None = None
    first_started_at: datetime | None = None
    started_at: datetime | None = None
    outcome: str | None = None
    finished_at: datetime | None = None
    kept_until: datetime | None = None
    worker: str | None = None
    result: Any = field(default=None, repr=False)
    result_lost: str | None = None
    target_queue: str | None = None
    successor_id: int | None = None
    typed_attributes: dict[str, TypedAttribute] = field(default_factory=dict, repr=False)
    envelope: JobEnvelope | None = None
    cancel_requested: bool = False
    parent_id: int | None = None
    step_name: str | None = None
    step_count: int = 0
    open_children: int = 0
    suspended_at: datetime | None = None
    wake_at: datetime | None = None
    unread_messages: int = 0
    set_aside: bool = False
    pending_until: datetime | None = None
    log: str | None = field(default=None, repr=False)
    log_received_at: datetime | None = None

    def __post_init__(self, _codec: Codec) -> None:
        vars(self)["_codec"] = _codec  # not a field, so that asdict() and == leave it out

    @property
    def data(self) -> Any:
        """The body as the client's codec reads it. Raises an error if it cannot."""
        return vars(self)["_codec"].decode(self.body)


def outcome_number(outcome: object, name: str) -> int:
    """For the outcomes that a record can have."""
    number = one_of(outcome, name, (*_OUTCOMES, "failed"))
    return OUTCOME_FAILED if outcome == "failed" else number


def _end_fields(end: Any, codec: Codec) -> dict[str, Any]:
    result, lost = decode_result(codec, end)
    return {
        "outcome": _OUTCOME_NAMES.get(end.outcome, "unknown"),
        "finished_at": time_of(end, "time"),
        "kept_until": time_of(end, "expire_time"),
        "worker": end.worker or None,
        "result": result,
        "result_lost": lost,
        "target_queue": end.target_queue or None,
        "successor_id": end.successor_job_id or None,
    }


def _log_fields(log: Any) -> dict[str, Any]:
    return {"log": log.text, "log_received_at": time_of(log, "time")}


def to_info(job: Any, codec: Codec) -> JobInfo:
    return JobInfo(
        id=job.id,
        queue=job.queue,
        state=_STATE_NAMES.get(job.state, "unknown"),
        priority=job.priority,
        attempts=job.attempts,
        failures=job.failures,
        dedup_key=job.dedup_key,
        created_at=time_of(job, "create_time"),
        ready_at=time_of(job, "ready_time"),
        lease_expires_at=time_of(job, "lease_expire_time"),
        buried_reason=BURIED_REASONS.get(job.buried_reason),
        attributes=dict(job.attributes),
        typed_attributes=typed_attributes_of(job),
        envelope=envelope_of(job),
        cancel_requested=job.cancel_requested,
        parent_id=job.parent_id or None,
        step_name=job.step or None,
        step_count=job.step_count,
        open_children=job.open_children,
        suspended_at=time_of(job, "suspend_time"),
        wake_at=time_of(job, "wake_time"),
        unread_messages=job.unread_messages,
        set_aside=job.set_aside,
        pending_until=time_of(job, "pending_until"),
        body=job.body,
        failure_records=tuple(map(to_record, job.failure_records)),
        _codec=codec,
        group=job.group or None,
        batch=job.batch or None,
        origin=origin_of(job),
        ended_batch=ended_batch_of(job),
        progress=progress_of(job),
        first_started_at=time_of(job, "first_start_time"),
        started_at=time_of(job, "start_time"),
        **(_log_fields(job.log) if job.HasField("log") else {}),
        **(_end_fields(job.end, codec) if job.HasField("end") else {}),
    )
