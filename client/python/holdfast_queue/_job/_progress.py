"""The progress of jobs: what handlers report, its way to the server, and what producers read."""

from __future__ import annotations

import contextlib
import threading
from collections import deque
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Callable, Generic, NamedTuple, TypeVar

from .._model import _real_time as time
from .._model._checks import wrong_type
from .._model._durations import time_of, to_proto
from .._model._errors import HoldfastError, from_status
from .._model._limits import PROGRESS_TEXT_BYTES_MAX
from .._model._protocol import messages
from .._transport._calls import Calls

if TYPE_CHECKING:
    from ._job import Job

_ROUNDING = 1e-6  # Sums such as ten times 0.1 miss their goal by less.
_SENDERS_MAX = 16
_FAILURES_MAX = 20
_CALL_S = 6.0

_Report = TypeVar("_Report")


@dataclass(frozen=True)
class Progress:
    """How far a worker has come with a job.

    fraction: 0 to 1; None: there is only a text. version: differs for each new progress of the job.
    """

    fraction: float | None
    text: str
    time: datetime | None
    version: int


def progress_of(job: Any) -> Progress | None:
    if not job.HasField("progress"):
        return None
    one = job.progress
    fraction = one.fraction if one.HasField("fraction") else None
    return Progress(fraction, one.text, time_of(one, "time"), one.version)


class Reported(NamedTuple):
    fraction: float | None
    text: str


def to_reported(fraction: Any, text: object) -> Reported:
    if text is not None and not isinstance(text, str):
        raise wrong_type("the text of a progress", text, "a string")
    if fraction is not None or text is None:
        if isinstance(fraction, (bool, complex)) or not hasattr(fraction, "__float__"):
            raise wrong_type("progress", fraction, "a number from 0 to 1, or None with a text")
        if not -_ROUNDING <= float(fraction) <= 1 + _ROUNDING:
            raise ValueError(f"progress must be 0 to 1, not {fraction}; write 0.4 for 40 %")
        fraction = min(max(float(fraction), 0.0), 1.0)
    kept = (text or "")[:PROGRESS_TEXT_BYTES_MAX].encode(errors="replace")[:PROGRESS_TEXT_BYTES_MAX]
    return Reported(fraction, kept.decode(errors="ignore"))


def touch_with_progress(calls: Calls, job: Job, progress: Reported) -> bool:
    return _touch_with(calls, job, progress=progress._asdict())


def touch_with_log(calls: Calls, job: Job, log: str) -> bool:
    return _touch_with(calls, job, log=log)


def _touch_with(calls: Calls, job: Job, **fields: Any) -> bool:
    """Returns False if a repeat may help. Keeps a lease that Client.touch has made longer."""
    with job._touching:
        left = job._extended_until - time.monotonic()
        request = messages.TouchRequest(
            leases=[{"job_id": job.key[0], "token": job.key[1]}],
            lease=to_proto(left) if left > job._lease else None,
            **fields,
        )
        try:
            (result,) = calls.call("Touch", request, calls.patience(_CALL_S)).results
        except HoldfastError as error:
            return not error.retryable
    return not (result.HasField("error") and from_status(result.error).retryable)


class Pacer(Generic[_Report]):
    """Sends the latest progress or log of each job, with a pause between two of one job.

    Thread-safe. Its threads are daemons and end when there is nothing to do.
    """

    def __init__(self, send: Callable[[Job, _Report], bool], interval: float = 1.0) -> None:
        """send: returns False if a repeat may help."""
        self._send = send
        self._interval = interval
        self._changed = threading.Condition()
        # A job is here from a report until an interval has passed without a further one.
        self._pending: dict[Job, _Report | None] = {}
        self._turns: deque[tuple[float, Job, int]] = deque()  # by time, with failures in a row
        self._senders = 0
        self._idle = 0

    def report(self, job: Job, progress: _Report) -> None:
        """Does not block."""
        with self._changed:
            is_new = job not in self._pending
            self._pending[job] = progress
            if is_new:
                self._turns.appendleft((0.0, job, 0))
                self._wake()

    def _wake(self) -> None:
        if self._idle > 0:
            self._changed.notify()
        elif self._senders < _SENDERS_MAX:
            with contextlib.suppress(RuntimeError):  # The system has no thread left.
                threading.Thread(target=self._run, name="holdfast-progress", daemon=True).start()
                self._senders += 1

    def _run(self) -> None:
        while (turn := self._take()) is not None:
            job, progress, failures = turn
            failures = 0 if self._send(job, progress) else (failures + 1) % _FAILURES_MAX
            with self._changed:
                if failures and self._pending[job] is None:
                    self._pending[job] = progress
                self._turns.append((time.monotonic() + self._interval, job, failures))

    def _take(self) -> tuple[Job, _Report, int] | None:
        with self._changed:
            while self._turns:
                wait = self._turns[0][0] - time.monotonic()
                if wait > 0:
                    self._idle += 1
                    self._changed.wait(wait)
                    self._idle -= 1
                    continue
                _, job, failures = self._turns.popleft()
                progress = self._pending.pop(job)
                if progress is not None and not job._ended:
                    self._pending[job] = None
                    if self._turns:
                        self._wake()
                    return job, progress, failures
            self._senders -= 1
            return None
