"""Renews the leases of jobs in hand, on a thread of its own, whatever the handlers do.

Each lease is renewed when a third of it has passed, or sooner if the cluster is slow. All that are
due share one call. That goes on until the job is settled, so also while a worker stops. It ends
when the handler has taken longer than its timeout.
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from dataclasses import dataclass
from typing import Any, Callable

from .._job._job import Job
from .._model import _real_time as time
from .._model._durations import from_proto
from .._model._errors import HoldfastError, from_status
from .._model._limits import ITEMS_MAX
from .._model._protocol import messages
from .._transport._calls import Calls

_IDLE_S = 3600.0
_RETRY_S = 0.2
_DROPPED_S = 600.0  # A renewal may be in flight, and an outage may extend a lease.
_ATTEMPT_MIN_S = 0.25
_ATTEMPT_MAX_S = 3.0


@dataclass
class _Held:
    job: Job
    lease: float  # its length
    renew_at: float
    ends_at: float
    settling: bool = False  # the answer to that tells whether the lease still held
    was_overdue: bool = False


class Leases:
    """Thread-safe. Times are those of time.monotonic."""

    def __init__(
        self, calls: Calls, on_lost: Callable[[Job], None], on_cancel: Callable[[Job], None]
    ) -> None:
        self._calls = calls
        self._on_lost = on_lost
        self._on_cancel = on_cancel
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._held: dict[tuple[int, int], _Held] = {}
        self._dropped: OrderedDict[tuple[int, int], float] = OrderedDict()  # with their latest end
        self._timers: dict[object, tuple[float, Callable[[], None]]] = {}
        self._thread: threading.Thread | None = None
        self._awake_at = 0.0  # until when the thread sleeps
        self._closed = False

    def add(self, job: Job, message: Any) -> None:
        """message: the job as it has just come from the server."""
        now = time.monotonic()
        left = from_proto(message.lease_remaining) or from_proto(message.lease_duration)
        lease = from_proto(message.lease_duration) or left
        renew_at = now + self._renewal_delay(left)
        with self._lock:
            self._held[job.key] = _Held(job, lease, renew_at, now + left)
            self._wake(renew_at)

    def settling(self, job: Job) -> None:
        """The handler has returned. The lease is kept until the server knows the outcome."""
        with self._lock:
            if job.key in self._held:
                self._held[job.key].settling = True

    def remove(self, job: Job) -> None:
        """The lease has certainly ended."""
        with self._lock:
            self._held.pop(job.key, None)

    def drop(self, job: Job) -> None:
        """The settlement has failed. The lease is no longer renewed, but it may still be valid."""
        now = time.monotonic()
        with self._lock:
            while self._dropped and next(iter(self._dropped.values())) < now:
                self._dropped.popitem(last=False)
            if (held := self._held.pop(job.key, None)) is not None:
                end = max(now + held.lease, job._extended_until)
                self._dropped[job.key] = end + _DROPPED_S

    def unended(self) -> list[tuple[int, int]]:
        """The keys of all leases that are not known to have ended."""
        now = time.monotonic()
        with self._lock:
            return [*self._held, *(key for key, end in self._dropped.items() if end >= now)]

    def replace(self, job: Job) -> bool:
        """Hands a lease to a new Job with the same key. False: the lease has ended."""
        with self._lock:
            held = self._held.get(job.key)
            if held is not None:
                held.job = job
            return held is not None

    def holds(self, job: Job) -> bool:
        with self._lock:
            return job.key in self._held

    def was_overdue(self, job: Job) -> bool:
        """Whether the job was cancelled because no node renewed its lease in time."""
        with self._lock:
            return job.key in self._held and self._held[job.key].was_overdue

    def lost(self, key: tuple[int, int]) -> None:
        """The server says that a lease has ended."""
        with self._lock:
            held = self._held.get(key)
            if held is None or held.settling:
                return
            del self._held[key]
        self._on_lost(held.job)

    def cancel(self, key: tuple[int, int]) -> None:
        """The job is cancelled, but its lease continues until the job is settled. May repeat."""
        with self._lock:
            held = self._held.get(key)
        if held is not None:
            self._on_cancel(held.job)

    def attempt_timeout(self) -> float:
        """How long a node may take to answer, so that others can be asked before a lease ends."""
        with self._lock:
            shortest = min((held.lease for held in self._held.values()), default=_IDLE_S)
        return min(max(shortest / 6, _ATTEMPT_MIN_S), _ATTEMPT_MAX_S)

    def call_later(self, delay: float, function: Callable[[], None]) -> Callable[[], None]:
        """Calls a short function on the thread of this. Returns what cancels that."""
        key, due = object(), time.monotonic() + delay
        with self._lock:
            self._timers[key] = due, function
            self._wake(due)

        def cancel() -> None:
            with self._lock:
                self._timers.pop(key, None)

        return cancel

    def close(self) -> None:
        with self._lock:
            self._closed = True
            self._changed.notify_all()

    def _renewal_delay(self, left: float) -> float:
        """Leaves time for the job's way here, for a renewal in flight, and for the job's own."""
        return min(left / 3, max(left - self._calls.patience(0), left / 10))

    def _wake(self, when: float) -> None:
        """Something is due at that time."""
        if self._thread is None:
            self._thread = threading.Thread(target=self._run, name="holdfast-leases", daemon=True)
            self._thread.start()
        if when < self._awake_at:
            self._awake_at = when
            self._changed.notify_all()

    def _run(self) -> None:
        while not self._closed:
            self._do_what_is_due()  # Its variables end with it, so they keep no job in memory.

    def _do_what_is_due(self) -> None:
        with self._lock:
            now = time.monotonic()
            if self._closed:
                return
            times = [timer[0] for timer in self._timers.values()]
            times += [held.renew_at for held in self._held.values()]
            # Even if that job has ended, so that the next short job need not wake this thread.
            times += [self._awake_at] if self._awake_at > now else []
            if (first := min([*times, now + _IDLE_S])) > now:
                self._awake_at = first
                self._changed.wait(max(first - now, 0.001))
                return
            called = [timer for timer in self._timers.values() if timer[0] <= now]
            self._timers = {key: timer for key, timer in self._timers.items() if timer[0] > now}
            # Those that are nearly due come along.
            due = [held for held in self._held.values() if held.renew_at - held.lease / 10 <= now]
        for _, function in called:
            function()
        for begin in range(0, len(due), ITEMS_MAX):
            self._renew(due[begin : begin + ITEMS_MAX])

    def _renew(self, due: list[_Held]) -> None:
        attempt = self.attempt_timeout()
        leases = [{"job_id": held.job.key[0], "token": held.job.key[1]} for held in due]
        begin = time.monotonic()
        try:
            request = messages.TouchRequest(leases=leases)
            timeout = self._calls.patience(6 * attempt)
            results = self._calls.call("Touch", request, timeout, attempt).results
        except HoldfastError:
            self._postpone(due)
            return
        ended, cancelled = [], []
        with self._lock:
            for held, result in zip(due, results):
                if not result.HasField("error"):
                    left = from_proto(result.lease_remaining) or held.lease
                    held.renew_at, held.ends_at = begin + self._renewal_delay(left), begin + left
                    if result.cancel_requested:
                        cancelled.append(held.job.key)
                elif from_status(result.error).retryable:
                    held.renew_at = begin + _RETRY_S
                else:
                    held.renew_at = float("inf")
                    ended.append(held.job.key)
        for key in ended:
            self.lost(key)
        for key in cancelled:
            self.cancel(key)

    def _postpone(self, due: list[_Held]) -> None:
        """No node has answered. A lease that must have ended by now is as good as lost."""
        now = time.monotonic()
        with self._lock:
            for held in due:
                held.renew_at = now + _RETRY_S
        for held in due:
            if held.ends_at <= now and not held.settling:
                held.was_overdue = True
                held.job.cancelled.set()
