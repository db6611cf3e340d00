"""The jobs whose Completes wait at a limit, by queue, and the events about those waits."""

from __future__ import annotations

import threading
from collections import Counter
from typing import Callable

from .._job._job import Job
from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._events import Event

_LIMITS = ("OUTBOX_FULL", "DISK_FULL", "IDENTITY_LIMIT")
_WARN_S = 60.0


class Blocked:
    """Thread-safe. Its owner limits the number of jobs.

    A queue gets at most one warning a minute, even if its waits keep ending and beginning. Only a
    wait that had a warning gets an event at its end.
    """

    def __init__(self, tell: Callable[[Event], None]) -> None:
        self._tell = tell
        self._lock = threading.Lock()
        self._jobs: dict[str, set[Job]] = {}
        self._limits: dict[str, str] = {}
        self._quiet_until: dict[str, float] = {}
        self._warned: set[str] = set()

    @property
    def is_empty(self) -> bool:
        return not self._jobs

    def has(self, job: Job) -> bool:
        with self._lock:
            return job in self._jobs.get(job.queue, ())

    def counts(self) -> Counter[str]:
        with self._lock:
            return Counter({queue: len(jobs) for queue, jobs in self._jobs.items()})

    def limits(self) -> dict[str, str]:
        """The reason of each queue's latest rejection."""
        with self._lock:
            return dict(self._limits)

    def note(self, job: Job, error: HoldfastError, what: str = "follow-ups") -> None:
        """The server has rejected the job's `what`, and they will be sent again."""
        if error.reason not in _LIMITS:
            return
        queue, now = job.queue, time.monotonic()
        with self._lock:
            self._jobs.setdefault(queue, set()).add(job)
            self._limits[queue] = error.reason
            if now < self._quiet_until.get(queue, now):
                return
            self._quiet_until[queue] = now + _WARN_S
            self._warned.add(queue)
        message = f"jobs of {queue} cannot finish until their {what} have room: {error}"
        self._tell(Event("queue_blocked", message, error=error, queue=queue))

    def forget(self, job: Job) -> None:
        queue = job.queue
        with self._lock:
            jobs = self._jobs.get(queue, set())
            if job not in jobs:
                return
            jobs.remove(job)
            if jobs:
                return
            del self._jobs[queue], self._limits[queue]
            if queue not in self._warned:
                return
            self._warned.remove(queue)
        self._tell(Event("queue_unblocked", f"no job of {queue} waits for room now", queue=queue))
