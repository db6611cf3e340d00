"""The calls for bulk tasks, which move, retry or delete all jobs that match a filter."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Iterable, Mapping
from typing import Any, TypedDict

from .._job._job_filters import to_filter
from .._model import _real_time as time
from .._model import _steps
from .._model._checks import UINT64_MAX, Group, flag, known, one_of, several, text, whole
from .._model._durations import Duration, describe, seconds
from .._model._states import STATES
from .._model._tasks import ACTIONS, Task, task_failed, to_task
from ._interfaces import Caller
from ._polls import LATE_S
from ._wait_errors import WaitTimeout

_PAUSE_MIN_S = 0.02
_PAUSE_MAX_S = 0.5
_JOBS_PER_SECOND_MAX = 100_000


class TaskOptions(TypedDict, total=False):
    """Client.move_jobs describes them."""

    group: Group
    attributes: Mapping[str, str]
    body_contains: str
    error_contains: str
    batch: Group
    suspended: bool
    ids: Iterable[int]
    jobs_per_second: int | None


def _selection(options: TaskOptions) -> dict[str, Any]:
    """Returns fields of a TaskSpec. The server takes an empty filter for all jobs."""
    known(options, list(TaskOptions.__annotations__), "option")
    filters: dict[str, Any] = dict(options)
    fields: dict[str, Any] = {}
    if (rate := filters.pop("jobs_per_second", None)) is not None:
        fields["jobs_per_second"] = whole(rate, "jobs_per_second", 1, _JOBS_PER_SECOND_MAX)
    if filters.get("ids") is not None:
        ids = several(filters["ids"], "ids")
        filters["ids"] = [whole(one, "each of the ids", 1, UINT64_MAX) for one in ids]
    for name, value in filters.items():
        if value is None or (isinstance(value, (str, bytes, list, Mapping)) and not value):
            raise ValueError(
                f"{name} is {'None' if value is None else 'empty'}, which would select all jobs; "
                "give it a value, or leave it out"
            )
    if not flag(filters.get("suspended", True), "suspended"):
        raise ValueError("suspended=False would also select suspended jobs; leave it out")
    job_ids = filters.pop("ids", [])
    return {**fields, "job_ids": job_ids, "filter": to_filter(filters)}


def id_of(task: Task | str) -> str:
    return task.id if isinstance(task, Task) else text(task, "the task's id").strip()


def start_task(
    client: Caller, action: str, queue: str, state: str, options: TaskOptions, **fields: Any
) -> Task:
    states = ("buried", "delayed") if action == "retry" else ("buried", "delayed", "ready")
    one_of(state, "state", states)
    spec = {"action": ACTIONS[action], "queue": text(queue, "queue"), "state": STATES[state]}
    return to_task(client.call("StartTask", spec={**spec, **fields, **_selection(options)}))


def wait_for_task(client: Caller, task: Task | str, timeout: Duration | None) -> _steps.Steps[Task]:
    task_id, pause = id_of(task), _PAUSE_MIN_S
    length = float("inf") if timeout is None else seconds(timeout, "timeout")
    deadline = time.monotonic() + length
    while True:
        limit = min(client.timeout, max(deadline - time.monotonic(), 0) + LATE_S)
        read = functools.partial(client.call, "GetTask", id=task_id, timeout=limit)
        task = to_task((yield _steps.Step(read, functools.partial(asyncio.to_thread, read))))
        if task.state == "done":
            return task
        if task.state != "running":
            raise task_failed(task)
        if (left := deadline - time.monotonic()) <= 0:
            raise WaitTimeout(
                f"the wait for task {task_id} timed out after {describe(length)}; the task "
                + (f"is waiting: {task.error}" if task.error else "goes on"),
                reason="WAIT_TIMEOUT",
                code="DEADLINE_EXCEEDED",
            )
        yield _steps.Alarm().sleep(min(pause, left))
        pause = min(2 * pause, _PAUSE_MAX_S)
