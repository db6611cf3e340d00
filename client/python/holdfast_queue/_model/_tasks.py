"""Task: a bulk action on the jobs of a queue, and its progress."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._durations import time_of
from ._errors import HoldfastError
from ._states import STATES

ACTIONS = {"retry": 1, "move": 2, "delete": 3}
_ACTION_NAMES = {number: name for name, number in ACTIONS.items()}
_JOB_STATE_NAMES = {number: name for name, number in STATES.items()}
_END_NAMES = {2: "done", 3: "cancelled", 4: "failed"}


@dataclass(frozen=True)
class Task:
    """A bulk task at one moment. The server runs it, so it survives the caller and a failover.

    state: "running", "done", "cancelled" or "failed".
    action: "move", "send_back", "retry" or "delete". job_state: the state of the jobs it selects.
    target: the queue that a move fills, or None.
    total: the jobs to examine, as estimated at the start. scanned: those examined so far.
    changed: those that it has moved, retried or deleted. skipped: matching jobs that it had to
    leave, or that someone else took first. After a failover, the counts may miss one batch.
    error: why it failed or, while it runs, why it is waiting. warning: why it left jobs behind.
    creator: the identity that started it, or else the caller's address.
    """

    id: str
    state: str
    action: str
    queue: str
    job_state: str
    target: str | None
    jobs_per_second: int
    total: int
    scanned: int
    changed: int
    skipped: int
    error: str | None
    warning: str | None
    creator: str
    created_at: datetime | None
    ended_at: datetime | None


class TaskFailed(HoldfastError):
    """A bulk task has failed or was cancelled. The jobs that it has changed stay changed.

    reason: "TASK_FAILED" or "TASK_CANCELLED". task: as it ended.
    """

    task: Task


def to_task(task: Any) -> Task:
    spec = task.spec
    return Task(
        id=task.id,
        state=_END_NAMES.get(task.state, "running"),
        action="send_back" if spec.to_origin else _ACTION_NAMES.get(spec.action, "unknown"),
        queue=spec.queue,
        job_state=_JOB_STATE_NAMES.get(spec.state, "unknown"),
        target=spec.target_queue or None,
        jobs_per_second=spec.jobs_per_second,
        total=task.total_jobs,
        scanned=task.scanned_jobs,
        changed=task.changed_jobs,
        skipped=task.skipped_jobs,
        error=task.error or None,
        warning=task.warning or None,
        creator=task.creator,
        created_at=time_of(task, "create_time"),
        ended_at=time_of(task, "end_time"),
    )


def task_failed(task: Task) -> TaskFailed:
    ending = "was cancelled" if task.state == "cancelled" else "failed"
    message = f"task {task.id} on {task.queue} {ending} after it had changed {task.changed} jobs"
    if task.error:
        message += f": {task.error}"
    error = TaskFailed(message, reason=f"TASK_{task.state.upper()}", code="ABORTED")
    error.task = task
    return error
