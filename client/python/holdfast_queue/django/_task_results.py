"""Describes a job as one of Django's TaskResults."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django.conf import settings
from django.utils.timezone import make_naive

from .._job._failures import FailureRecord
from .._job._job_info import JobInfo
from ._framework import Status, base
from ._message import Message

_STATUSES = {"ready": Status.READY, "delayed": Status.READY, "reserved": Status.RUNNING}
# For endings without an exception of the task, such as an expired lease.
_OTHER_ERROR = "holdfast_queue.JobFailed"
_LOST_ERROR = "holdfast_queue.ResultLost"


def update(result: Any, **fields: Any) -> None:
    """A TaskResult is frozen, and Django's own backends change it in this way too."""
    for name, value in fields.items():
        object.__setattr__(result, name, value)


def local(time: datetime | str | None) -> datetime | None:
    """The time as the setting USE_TZ asks for it."""
    if not time:
        return None
    aware = datetime.fromisoformat(time) if isinstance(time, str) else time
    return aware if settings.USE_TZ else make_naive(aware)


def new_result(task: Any, alias: str, message: Message, job_id: int) -> Any:
    return base.TaskResult(
        task=task.using(
            priority=message.priority,
            queue_name=message.queue_name,
            run_after=local(message.run_after),
            backend=alias,
        ),
        id=message.result_id(job_id),
        status=Status.READY,
        enqueued_at=local(message.enqueued_at),
        started_at=None,
        finished_at=None,
        last_attempted_at=None,
        args=message.args,
        kwargs=message.kwargs,
        backend=alias,
        errors=[],
        worker_ids=[],
    )


def _to_error(record: FailureRecord) -> Any:
    return base.TaskError(
        exception_class_path=record.type if "." in record.type else _OTHER_ERROR,
        traceback=record.stack or record.message or record.cause,
    )


def apply_job(result: Any, job: JobInfo) -> None:
    """Adds what the cluster knows. It does not know the worker of every attempt."""
    records = job.failure_records
    workers = {record.attempt: record.worker for record in records}
    if job.worker:
        workers[job.attempts] = job.worker
    ended = Status.SUCCESSFUL if job.outcome == "done" else Status.FAILED
    update(
        result,
        status=_STATUSES.get(job.state, ended),
        started_at=local(job.first_started_at or job.started_at),
        last_attempted_at=local(job.started_at),
        finished_at=local(job.finished_at),
        errors=[_to_error(record) for record in records],
        worker_ids=[workers.get(attempt, "") for attempt in range(1, job.attempts + 1)],
        _return_value=job.result,
    )
    if result.status == Status.FAILED and (why := _reason_of_cluster(job)):
        fail(result, f"the job did not run to its end: {why}")
    if job.result_lost:
        lost = f"the return value is lost: {job.result_lost}"
        result.errors.append(base.TaskError(exception_class_path=_LOST_ERROR, traceback=lost))


def _reason_of_cluster(job: JobInfo) -> str | None:
    """Why a job has ended, unless its last failure says it."""
    why = job.outcome or job.buried_reason
    return None if job.failure_records and why in ("worker", "attempts", "dead_letter") else why


def fail(result: Any, why: str) -> None:
    """For an ending without an exception of the task."""
    update(result, status=Status.FAILED)
    result.errors.append(base.TaskError(exception_class_path=_OTHER_ERROR, traceback=why))
