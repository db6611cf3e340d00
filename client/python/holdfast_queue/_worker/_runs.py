"""Keeps the order of a run: the jobs of one group that a queue with group_runs hands out together.

The jobs of a group stand in a line. The first one may start, and the next one follows when the
server has deleted it. If a job ends in any other way, the rest of its run goes back unrun.

Queues without group_runs need no lines. The worker reads that option only when a second job joins a
line, and keeps the order until it knows.
"""

from __future__ import annotations

import logging
import threading
from collections import Counter
from typing import Any, Callable, NamedTuple

from .._job._job import Job
from .._model import _real_time as time
from .._model._durations import from_proto
from .._model._errors import HoldfastError
from .._model._protocol import messages
from .._transport._calls import Calls

log = logging.getLogger("holdfast_queue")

_KNOWN_S = 1.0  # so that a worker follows a change of the option within a second
_RETRY_S = 1.0
_REFUSED_S = 60.0
# The jobs of a run have one hand-out time. The node converts it again for each message.
_TOGETHER_S = 0.001
_BROKEN_MAX = 1000


def granted_at(message: Any) -> float:
    """When the job was handed out, by the node's clock."""
    return from_proto(message.lease_expire_time) - from_proto(message.lease_remaining)


class _Member(NamedTuple):
    job: Job
    granted: float  # when it was handed out, by the node's clock


class Runs:
    """The owner holds `lock` in every call."""

    def __init__(
        self,
        calls: Calls,
        lock: threading.Condition,
        on_free: Callable[[list[Job]], None],
        go_on: Callable[[], None],
    ) -> None:
        """on_free: gets jobs that need not wait after all. go_on: follows, without the lock."""
        self._calls = calls
        self._lock = lock
        self._on_free = on_free
        self._go_on = go_on
        self._lines: dict[tuple[str, str], list[_Member]] = {}
        # The hand-out time of a group's last broken run. A large run arrives in several messages.
        self._broken: dict[tuple[str, str], float] = {}
        self._has_runs: dict[str, bool] = {}
        self._known_until: dict[str, float] = {}
        self._refused: set[str] = set()
        self.waiting = 0  # jobs that stand behind another one

    def add(self, job: Job, message: Any) -> str:
        """Returns what to do with a job that has arrived: "start", "wait" or "return"."""
        if job.group is None:
            return "start"
        known = time.monotonic() < self._known_until.get(job.queue, 0.0)
        if known and not self._has_runs.get(job.queue, True):
            return "start"
        key = (job.queue, job.group)
        granted = granted_at(message)
        if abs(granted - self._broken.get(key, float("inf"))) <= _TOGETHER_S:
            return "return"
        line = self._lines.setdefault(key, [])
        line.append(_Member(job, granted))
        if len(line) == 1:
            return "start"
        self.waiting += 1
        if not known:
            self._has_runs.pop(job.queue, None)
            self._known_until[job.queue] = float("inf")  # One question at a time.
            threading.Thread(target=self._ask, args=(job.queue,), daemon=True).start()
        return "wait"

    def end(self, job: Job, deleted: bool) -> tuple[Job | None, list[Job]]:
        """The job is settled or lost. Returns the job that may start, and those to give back."""
        key = (job.queue, job.group or "")
        line = self._lines.get(key, [])
        place = next((i for i, one in enumerate(line) if one.job is job), None)
        if place is None:
            return None, []
        self.waiting -= len(line) - 1
        granted = line.pop(place).granted
        rest = []
        if not deleted and (line or self._has_runs.get(job.queue, True)):
            rest = [one for one in line[place:] if abs(one.granted - granted) <= _TOGETHER_S]
            line[:] = [one for one in line if one not in rest]
            self._broken.pop(key, None)
            self._broken[key] = granted
            if len(self._broken) > _BROKEN_MAX:
                del self._broken[next(iter(self._broken))]
        if line:
            self.waiting += len(line) - 1
        else:
            del self._lines[key]
        return line[0].job if line and place == 0 else None, [one.job for one in rest]

    def ahead(self) -> dict[Job, Job]:
        """For each job that stands behind another one, the job directly ahead of it."""
        lines = self._lines.values() if self.waiting else ()
        return {one.job: before.job for line in lines for before, one in zip(line, line[1:])}

    def are_certain(self, queue: str) -> bool:
        """Whether the queue's lines stay. Otherwise, they may only wait for the question."""
        return self._has_runs.get(queue, False)

    def replace(self, old: Job, new: Job) -> None:
        line = self._lines.get((old.queue, old.group or ""), [])
        line[:] = [one._replace(job=new) if one.job is old else one for one in line]

    def behind(self, matches: Callable[[Job], bool]) -> Counter[str]:
        """By queue: how many jobs stand behind one that matches."""
        counts: Counter[str] = Counter()
        for (queue, _), line in self._lines.items() if self.waiting else ():
            if matches(line[0].job):
                counts[queue] += len(line) - 1
        return counts

    def clear(self, queue: str | None = None) -> list[Job]:
        """Ends the lines of one queue, or of all. Returns the jobs that waited in them."""
        keys = [key for key in self._lines if queue in (None, key[0])]
        jobs = [one.job for key in keys for one in self._lines.pop(key)[1:]]
        self.waiting -= len(jobs)
        return jobs

    def _ask(self, queue: str) -> None:
        has_runs, known_s = True, _KNOWN_S
        try:
            request = messages.GetQueueRequest(name=queue)
            has_runs = self._calls.call("GetQueue", request, self._calls.patience(5.0)).group_runs
        except HoldfastError as error:
            if error.reason != "NOT_PERMITTED":
                timer = threading.Timer(_RETRY_S, self._ask_again, (queue,))
                timer.daemon = True
                timer.start()
                return
            known_s = _REFUSED_S
            self._warn_once(queue)
        with self._lock:
            self._has_runs[queue] = has_runs
            self._known_until[queue] = time.monotonic() + known_s
            if not has_runs:
                self._on_free(self.clear(queue))
        self._go_on()

    def _ask_again(self, queue: str) -> None:
        with self._lock:
            if not any(key[0] == queue and len(line) > 1 for key, line in self._lines.items()):
                del self._known_until[queue]
                return
        self._ask(queue)

    def _warn_once(self, queue: str) -> None:
        if queue not in self._refused:
            self._refused.add(queue)
            log.warning(
                "this worker runs one job of each group of %s at a time, because its token "
                "cannot see whether the queue has group_runs; give it the permission inspect",
                queue,
            )
