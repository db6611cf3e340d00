"""Why a wait for a job has no result."""

from __future__ import annotations

from .._job._failures import FailureRecord
from .._job._job_info import JobInfo
from .._model._durations import describe
from .._model._errors import HoldfastError

_ENDINGS = {
    "buried": "is buried",
    "dead_letter": "became a dead letter",
    "failed": "has failed",
    "cancelled": "was cancelled",
    "expired": "has expired",
    "moved": "was moved",
    "purged": "was purged",
}


class JobFailed(HoldfastError):
    """The job was not done: it is buried, or has left its queue in another way.

    outcome: "buried", "dead_letter", "cancelled", "expired", "moved", "purged", or "failed" for a
    child in a workflow.
    failure: its last failure, without the stack; None: none is known.
    job: as it ended, without its body and attributes.
    """

    outcome: str
    failure: FailureRecord | None
    job: JobInfo


class ResultLost(HoldfastError):
    """The job has finished, but its result could not be kept or read, or it has no record.

    outcome: "done", or "unknown" if nothing says how it ended.
    """

    outcome: str


class WaitTimeout(HoldfastError, TimeoutError):
    """The time for a wait is over. The job goes on: pass `job_id` to wait_for_job.

    It is also a TimeoutError.
    """


def job_failed(job: JobInfo) -> JobFailed:
    outcome = job.outcome or "buried"
    failure = job.failure_records[-1] if job.failure_records else None
    message = f"job {job.id} of {job.queue} {_ENDINGS.get(outcome, outcome)}"
    if job.target_queue:
        message += f" (now in {job.target_queue})"
    if job.buried_reason == "expired":
        message += ", because its ttl has ended"
    if failure is not None and outcome in ("buried", "dead_letter", "failed"):
        message = ": ".join(filter(None, (message, failure.type, failure.message)))
    error = JobFailed(message, reason=f"JOB_{outcome.upper()}", code="ABORTED", outcome_known=True)
    error.job_id, error.outcome, error.failure, error.job = job.id, outcome, failure, job
    return error


def result_lost(job: JobInfo) -> ResultLost:
    what = f"job {job.id} {'is done' if job.outcome == 'done' else 'has finished'}"
    why = job.result_lost or "it has no record; set keep_finished on the job or its queue"
    reason = "RESULT_LOST" if job.result_lost else "NO_RECORD"
    error = ResultLost(f"{what}, but {why}", reason=reason, code="DATA_LOSS")
    error.job_id, error.outcome = job.id, job.outcome or "unknown"
    return error


def wait_timeout(subject: str, timeout: float) -> WaitTimeout:
    message = f"the wait for {subject} timed out after {describe(timeout)}; the job goes on"
    return WaitTimeout(message, reason="WAIT_TIMEOUT", code="DEADLINE_EXCEEDED")
