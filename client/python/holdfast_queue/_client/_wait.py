"""Wait: follows one job until it ends, or until it has new progress."""

from __future__ import annotations

import inspect
from typing import Any, Callable, Protocol

from .._job._handler_watch import note_wait
from .._job._job_info import JobInfo, to_info
from .._job._progress import Progress
from .._model._checks import wrong_type
from .._model._codecs import Codec
from .._model._durations import Duration, seconds
from .._model._errors import HoldfastError, add_history_hint
from .._model._protocol import OUTCOME_UNKNOWN, STATE_FINISHED, messages
from .._model._steps import Step, Steps
from ._wait_errors import job_failed, result_lost, wait_timeout

OnProgress = Callable[[Progress], object]
_UNCLEAR = ("replaced", "unknown")


class Watcher(Protocol):
    """The view of waits on a cluster, or on the fake."""

    def now(self) -> float:
        """The clock of deadlines, in seconds."""

    def next(self, wait: Wait) -> Steps[Any]:
        """Returns the job when it has changed, or after a while. None: no answer came in time."""

    def close(self) -> None:
        """Ends all waits."""


def _tell(on_progress: OnProgress, progress: Progress) -> Step:
    async def suspend() -> None:
        result = on_progress(progress)
        if inspect.isawaitable(result):
            await result

    return Step(lambda: on_progress(progress), suspend)


class Wait:
    """Its time runs from its creation. Use it once.

    job_id: the job, or the last one that has replaced it; 0: its key has not been looked up yet.
    seen: that job is known to have existed.
    key: set while the watcher has to look up this JobKey in place of job_id, without waiting.
    known_progress: the version of the last progress; 0: none; None: progress is of no interest.
    memo: for the watcher. It is None until the watcher sets it.
    """

    def __init__(
        self,
        watcher: Watcher,
        codec: Codec,
        timeout: Duration | None,
        on_progress: OnProgress | None = None,
    ) -> None:
        if on_progress is not None and not callable(on_progress):
            raise wrong_type("on_progress", on_progress, "a function")
        self._watcher = watcher
        self._codec = codec
        self._on_progress = on_progress
        self.timeout = float("inf") if timeout is None else seconds(timeout, "timeout")
        self.deadline = watcher.now() + self.timeout
        self.job_id = 0
        self.key: dict[str, str] | None = None
        self.seen = False
        self.known_progress = None if on_progress is None else 0
        self.memo: Any = None

    @property
    def subject(self) -> str:
        """The job, for messages."""
        if self.job_id or self.key is None:
            return f"job {self.job_id}"
        if "step" in self.key:
            return f"the step {self.key['step']!r} of job {self.key['parent_id']}"
        return f"the job with the key {self.key['dedup_key']!r} in {self.key['queue']}"

    def for_result(self, name: dict[str, Any], *, enqueued: bool = False) -> Steps[Any]:
        """name: from name_job."""
        self.seen = enqueued
        job = yield from self._follow(name)
        if job.outcome not in ("done", "unknown"):
            raise job_failed(job)
        if job.outcome != "done" or job.kept_until is None or job.result_lost is not None:
            raise result_lost(job)
        return job.result

    def for_progress(self, name: dict[str, Any], after: Progress | None) -> Steps[Progress | None]:
        if after is not None and not isinstance(after, Progress):
            raise wrong_type("after", after, "a Progress")
        self.seen, self.known_progress = after is not None, after.version if after else 0
        job = yield from self._follow(name)
        return None if job.state == "buried" else job.progress

    def _follow(self, name: dict[str, Any]) -> Steps[JobInfo]:
        self.job_id, self.key = name.get("job_id", 0), name.get("key")
        looked_up = 0
        try:
            while True:
                job = yield from self._next()
                if job.successor_id is not None:
                    self.job_id = job.successor_id
                    continue
                if "key" in name and job.outcome in _UNCLEAR and job.id != looked_up:
                    # A replacement may have taken the key while no node answered.
                    self.key, looked_up = name["key"], job.id
                    continue
                if job.state in ("finished", "buried"):
                    return job
                if job.progress and self.known_progress not in (None, job.progress.version):
                    if self._on_progress is None:
                        return job
                    self.known_progress = job.progress.version
                    yield _tell(self._on_progress, job.progress)
                if self._watcher.now() >= self.deadline:
                    raise wait_timeout(self.subject, self.timeout)
                if job.state != "reserved":  # A running job has its slot.
                    note_wait(job.queue)
        except HoldfastError as error:
            error.job_id = self.job_id or None
            error.__traceback__ = None  # A cycle through its frames would keep the caller's too.
            raise error

    def _next(self) -> Steps[JobInfo]:
        try:
            message = yield from self._watcher.next(self)
        except HoldfastError as error:
            if error.reason != "JOB_NOT_FOUND" or not self.seen:
                add_history_hint(error)
                raise
            # It was there and is gone, so it has finished without a record.
            end = {"outcome": OUTCOME_UNKNOWN}
            message = messages.Job(id=self.job_id, state=STATE_FINISHED, end=end)
        if message is None:
            raise wait_timeout(self.subject, self.timeout)
        if self.key is not None:  # The job may free its key, so the wait goes on by id.
            self.job_id, self.key = message.id, None
        self.seen = True
        return to_info(message, self._codec)
