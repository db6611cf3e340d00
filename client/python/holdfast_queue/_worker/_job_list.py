"""One call of a handler for many jobs: its jobs, and their way through middleware and handler."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from typing import Any, NoReturn

from .._job._job import Job
from .._job._outcomes import Bury, Skip, Snooze
from .._job._results import encode_result, lost_result
from ._chain import Chain, Step

_numbers = itertools.count(1)


class _CancelAll(threading.Event):
    def __init__(self, jobs: list[Job]) -> None:
        super().__init__()
        self._jobs = jobs

    def set(self) -> None:
        super().set()
        for job in self._jobs:
            job.cancelled.set()


class JobList(Job):
    """Stands for its jobs wherever the worker runs, times or interrupts one job. It has no lease.

    decodes: jobs whose bodies the codec cannot read stay away from the handler.
    waits: by a job's earlier failures, the seconds from the call's failure to its retry.
    """

    def __init__(self, jobs: list[Job], decodes: bool) -> None:
        first = jobs[0]
        super().__init__(first.id, first.queue, b"", attempt=first.attempt, failures=first.failures)
        self.jobs = jobs
        self.decodes = decodes
        self.waits: dict[int, float] = {}
        self.cancelled = _CancelAll(jobs)
        self._key = (0, next(_numbers))
        for job in jobs:
            job._in_list = True

    def __repr__(self) -> str:
        if len(self.jobs) == 1:
            return repr(self.jobs[0])
        return f"<{len(self.jobs)} jobs of {self.queue}, the first is {self.id}>"

    def left_out(self) -> Iterator[Job]:
        """The jobs behind a failed one of their group, even if that was lost or of another run."""
        stopped: set[str | None] = set()
        for job in self.jobs:
            if job._follows and job.group in stopped:
                yield job
            elif job._failure is not None and not isinstance(job._failure, Skip):
                stopped.add(job.group)


def jobs_of(job: Job) -> list[Job]:
    return job.jobs if isinstance(job, JobList) else [job]


def is_cancelled_alone(job: Job, call: Job) -> bool:
    """A cancelled call sets its own event first, and then those of its jobs."""
    return job.cancelled.is_set() and not call.cancelled.is_set()


def _results(value: Any, jobs: list[Job]) -> list[Any] | None:
    """A value for each job. None: the handler has returned something else."""
    if isinstance(value, Mapping):
        names = {name for job in jobs for name in (job, job.id)}
        if all(name in names for name in value):
            return [value.get(job, value.get(job.id)) for job in jobs]
    elif isinstance(value, Collection) and not isinstance(value, (str, bytes, bytearray, Set)):
        # A DataFrame counts its rows, but iterates over the names of its columns.
        values = list(value) if len(value) == len(jobs) else []
        return values if len(values) == len(jobs) else None
    return None


class ListChain(Chain):
    """A Chain whose steps get a list of jobs."""

    def __init__(self, steps: Sequence[Step], call: JobList, *means: Any) -> None:
        super().__init__(steps, call, *means)
        self._list = call
        self._follow_ups_before: dict[int, list[int]] = {}  # by step, for each job

    def run(self) -> None:
        if self._prepare():
            super().run()

    async def run_async(self) -> None:
        if self._prepare():
            await super().run_async()

    def _prepare(self) -> bool:
        """Decodes here, where the timeout covers the codec. Returns whether any job is left."""
        jobs: list[Job] = []
        broken: set[str | None] = set()
        for job in self._list.jobs:
            self._steps[-1].declare_types(job)
            try:
                if is_cancelled_alone(job, self._list) or (job._follows and job.group in broken):
                    raise Snooze()
                if self._list.decodes:
                    _ = job.data
            except Exception as error:
                job._failure = error
                broken.add(job.group)
            else:
                jobs.append(job)
        self._argument = jobs
        return bool(jobs)

    def _begin(self, index: int) -> int:
        self._follow_ups_before[index] = [len(job._follow_ups) for job in self._list.jobs]
        return super()._begin(index)

    def _raise(self, index: int, error: BaseException, follow_ups_before: int) -> NoReturn:
        try:
            super()._raise(index, error, follow_ups_before)
        finally:
            if not self._skipped:
                for job, count in zip(self._list.jobs, self._follow_ups_before[index]):
                    job._follow_ups.keep_first(count)

    def _succeed(self) -> None:
        if self._raised and all(job._failure is not None for job in self._list.jobs):
            self._raised = ""  # Middleware has passed the error on with job.fail.
        super()._succeed()

    def _keep_result(self) -> None:
        value, self._result = self._result, None
        if self._skipped and len(self._list.jobs) > 1:
            # It may be meant for one job. After a Bury, the worker runs each job alone.
            raise Bury("Skip was raised for several jobs; to skip one, call job.fail(Skip())")
        if value is None or not any(job._needs_result for job in self._list.jobs):
            return
        # The handler may have sorted its list, or taken jobs from it.
        jobs = self._list.jobs if isinstance(value, Mapping) else self._argument
        try:
            values = _results(value, jobs)
        except Exception:  # from the value's own methods
            values = None
        if values is None:
            why = f"the handler returned a {type(value).__name__} without one result for each job"
            for job in self._list.jobs:
                job._result = lost_result(why)
            return
        for job, one in zip(jobs, values):
            if isinstance(job, Job) and job._needs_result:
                converts = bool(job.parent_id) or job._is_typed
                job._result = encode_result(job._codec, one, converts=converts)
