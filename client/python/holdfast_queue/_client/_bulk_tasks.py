"""The calls for bulk tasks, which move, retry or delete all jobs that match a filter."""

from __future__ import annotations

import asyncio
import functools
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, TypedDict

from .._job._job_filters import to_filter
from .._model import _steps
from .._model._checks import UINT64_MAX, Group, flag, known, one_of, several, text, whole
from .._model._durations import Duration, describe, seconds
from .._model._tasks import ACTIONS, Task, task_failed, to_task
from ._polls import LATE_S
from ._queues import STATES, QueueCommands
from ._wait_errors import WaitTimeout

if TYPE_CHECKING:
    from typing_extensions import Unpack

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


def _id_of(task: Task | str) -> str:
    return task.id if isinstance(task, Task) else text(task, "the task's id").strip()


class TaskCommands(QueueCommands):
    """A part of Client."""

    if TYPE_CHECKING:
        timeout: float

    def move_jobs(
        self, queue: str, target: str, state: str = "buried", **options: Unpack[TaskOptions]
    ) -> Task:
        """Starts a task that moves jobs to another queue, and returns at once.

            hf.wait_for_task(hf.move_jobs("mail", "mail.slow", "ready", group="tenant-7"))

        Each job arrives exactly once, with a new id and no failures. A buried job arrives ready.
        The task skips jobs that a worker has, and those of workflows.

        state: "buried", "delayed" or "ready".
        group, attributes, body_contains, error_contains, batch, suspended: as for list_jobs.
        ids: only these jobs, at most 1000.
        jobs_per_second: 1 to 100,000; default: 5000.

        A job must match all filters. A filter that is None or empty raises a ValueError, so that a
        missing value never selects all jobs. The task leaves jobs that arrive after its start.
        """
        return self._start_task("move", queue, state, options, target_queue=text(target, "target"))

    def send_back_jobs(
        self, queue: str, state: str = "ready", **options: Unpack[TaskOptions]
    ) -> Task:
        """Starts a task that moves dead letters back to their queues, and skips other jobs.

        queue: the dead-letter queue. Its letters arrive ready. See move_jobs for the options.
        """
        return self._start_task("move", queue, state, options, to_origin=True)

    def retry_jobs(self, queue: str, state: str = "buried", **options: Unpack[TaskOptions]) -> Task:
        """Starts a task that makes "buried" or "delayed" jobs ready. See move_jobs for the options.

        It skips suspended jobs, unless you pass suspended=True.
        """
        return self._start_task("retry", queue, state, options)

    def delete_matching_jobs(self, queue: str, state: str, **options: Unpack[TaskOptions]) -> Task:
        """Starts a task that deletes jobs. See move_jobs for the state and the options."""
        return self._start_task("delete", queue, state, options)

    def _start_task(
        self, action: str, queue: str, state: str, options: TaskOptions, **fields: Any
    ) -> Task:
        states = ("buried", "delayed") if action == "retry" else ("buried", "delayed", "ready")
        one_of(state, "state", states)
        spec = {"action": ACTIONS[action], "queue": text(queue, "queue"), "state": STATES[state]}
        return to_task(self.call("StartTask", spec={**spec, **fields, **_selection(options)}))

    def get_task(self, task: Task | str) -> Task:
        """Returns the current state of a task. task: a Task or its id."""
        return to_task(self.call("GetTask", id=_id_of(task)))

    def list_tasks(self) -> Iterator[Task]:
        """The latest 100 tasks, newest first."""
        yield from map(to_task, self.call("ListTasks").tasks)

    def cancel_task(self, task: Task | str) -> Task:
        """Stops a task without undoing it. A task that has ended stays as it is."""
        return to_task(self.call("CancelTask", id=_id_of(task)))

    def wait_for_task(self, task: Task | str, timeout: Duration | None = None) -> Task:
        """Returns the task when it is done. timeout: by default, none.

        Raises TaskFailed if it failed or was cancelled, and WaitTimeout after the timeout. If no
        node responds within the client's timeout, or 2 s after this one, it raises Unavailable.
        Ending the wait does not stop the task.
        """
        return _steps.run(self._wait_for_task(task, timeout))

    def _wait_for_task(self, task: Task | str, timeout: Duration | None) -> _steps.Steps[Task]:
        task_id, pause = _id_of(task), _PAUSE_MIN_S
        length = float("inf") if timeout is None else seconds(timeout, "timeout")
        deadline = time.monotonic() + length
        while True:
            limit = min(self.timeout, max(deadline - time.monotonic(), 0) + LATE_S)
            read = functools.partial(self.call, "GetTask", id=task_id, timeout=limit)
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
