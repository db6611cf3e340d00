"""Renews a client's pending jobs, and repeats the releases and cancellations that failed."""

from __future__ import annotations

import collections
import logging
import threading
import weakref
from typing import NamedTuple

from .._model import _real_time as time
from .._model._errors import HoldfastError, from_status
from .._model._protocol import messages
from .._model._specs import EnqueueResult
from ._calls import Calls

log = logging.getLogger("holdfast_queue")

RENEW, RELEASE, CANCEL = 1, 2, 3
_RENEW_S = 10.0
_RETRY_S = 1.0
_CALL_S = 3.0  # The caller's transaction is over, so an outage must not hold it for long.
_GIVE_UP_S = 600.0
_JOBS_PER_CALL_MAX = 1000


class Ticket(NamedTuple):
    job_id: int
    token: int


class PendingJobs:
    """Thread-safe. Its thread runs only while it has jobs.

    Bounds: an open job lasts as long as its owner, and a decided one for _GIVE_UP_S.
    """

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._changed = threading.Condition()
        self._open: weakref.WeakValueDictionary[Ticket, object] = weakref.WeakValueDictionary()
        # With their queues, and references that add them to _orphans when their owners are gone.
        self._undecided: dict[Ticket, tuple[str, weakref.ref[object]]] = {}
        # Filled without the lock, because the garbage collector can run on any thread.
        self._orphans: collections.deque[Ticket] = collections.deque()
        # By action and job: when to give up.
        self._decided: dict[int, dict[Ticket, float]] = {CANCEL: {}, RELEASE: {}}
        self._is_running = False

    def renew(self, ticket: Ticket, owner: object, queue: str) -> None:
        """Keeps the job pending until it is settled or forgotten, or its owner is collected."""
        orphans = self._orphans
        with self._changed:
            self._open[ticket] = owner
            self._undecided[ticket] = queue, weakref.ref(owner, lambda _: orphans.append(ticket))
            self._wake()

    def forget(self, ticket: Ticket) -> None:
        with self._changed:
            self._open.pop(ticket, None)
            self._undecided.pop(ticket, None)

    def warn_of_undecided(self, *, is_end: bool) -> None:
        """Reports the jobs whose owners were collected, or at the client's end, all open ones."""
        with self._changed:
            orphans = [self._orphans.popleft() for _ in range(len(self._orphans))]
            tickets = list(self._undecided) if is_end else orphans
            left = [
                (one.job_id, self._undecided.pop(one)[0])
                for one in tickets
                if one in self._undecided and (is_end or one not in self._open)
            ]
        for job_id, queue in left:
            self._calls.warnings.warn("pending_undecided", queue, f"The job is {job_id}.")

    def settle(self, action: int, tickets: list[Ticket]) -> dict[Ticket, EnqueueResult | None]:
        """Maps a job to None if it was not pending. Leaves out those that it will try again."""
        results: dict[Ticket, EnqueueResult | None] = {}
        with self._changed:
            for ticket in tickets:
                self._undecided.pop(ticket, None)
        try:
            for part in _parts(tickets):
                results.update(self._send(action, part))
        except HoldfastError as error:
            verb = "cancel" if action == CANCEL else "release"
            log.warning("could not %s pending job %d yet: %s", verb, part[0].job_id, error)
        finally:
            with self._changed:
                for ticket in tickets:
                    self._open.pop(ticket, None)
                    if ticket not in results:
                        self._decided[action][ticket] = time.monotonic() + _GIVE_UP_S
                self._wake()
        return results

    def flush(self, timeout: float) -> None:
        """Waits until the cluster has confirmed all releases and cancellations."""
        with self._changed:
            time.wait_for(
                self._changed,
                lambda: not (self._is_running and any(self._decided.values())),
                timeout,
            )

    def _has_work(self) -> bool:
        has_jobs = self._open or self._undecided or any(self._decided.values())
        return bool(has_jobs) and not self._calls.closed

    def _wake(self) -> None:
        if not self._has_work():
            self._changed.notify_all()
        elif not self._is_running:
            try:
                threading.Thread(target=self._run, name="holdfast-pending", daemon=True).start()
                self._is_running = True
            except RuntimeError as error:  # The interpreter is exiting, or has too many threads.
                log.warning("cannot renew pending jobs, so they wait for 60 s at most: %s", error)

    def _run(self) -> None:
        renewed = time.monotonic()
        while True:
            with self._changed:
                if time.wait_for(self._changed, lambda: not self._has_work(), _RETRY_S):
                    self._is_running = False
                    self._changed.notify_all()
                    return
            self.warn_of_undecided(is_end=False)
            now = time.monotonic()
            if now >= renewed + _RENEW_S and self._repeat(RENEW):
                renewed = now
            for action in self._decided:
                self._repeat(action)
            self._give_up(now)

    def _repeat(self, action: int) -> bool:
        """Returns whether the cluster has responded for all jobs."""
        jobs = self._open if action == RENEW else self._decided[action]
        with self._changed:
            tickets = list(jobs)
        responses = 0
        for part in _parts(tickets):
            try:
                results = self._send(action, part)
            except HoldfastError as error:
                if action == RENEW:
                    log.warning("could not renew %d pending jobs: %s", len(part), error)
                continue
            responses += len(results)
            with self._changed:
                for ticket, result in results.items():
                    if action != RENEW or result is None:
                        jobs.pop(ticket, None)
                        self._undecided.pop(ticket, None)
                self._changed.notify_all()
        return responses == len(tickets)

    def _give_up(self, now: float) -> None:
        with self._changed:
            for action, jobs in self._decided.items():
                for ticket in [ticket for ticket, end in jobs.items() if end < now]:
                    del jobs[ticket]
                    if action == CANCEL:
                        log.warning("gave up cancelling job %d, so it will run", ticket.job_id)

    def _send(self, action: int, tickets: list[Ticket]) -> dict[Ticket, EnqueueResult | None]:
        jobs = [ticket._asdict() for ticket in tickets]
        request = messages.SettlePendingRequest(action=action, jobs=jobs)
        response = self._calls.call("SettlePending", request, self._calls.patience(_CALL_S))
        results: dict[Ticket, EnqueueResult | None] = {}
        for ticket, result in zip(tickets, response.results):
            if not result.HasField("error"):
                results[ticket] = EnqueueResult(result.job_id, result.deduplicated)
            elif from_status(result.error).reason == "JOB_NOT_FOUND":
                results[ticket] = None
                if action != RENEW:  # A renewal can race with the job's release.
                    log.warning("job %d was no longer pending, so it may have run", ticket.job_id)
        return results


def _parts(tickets: list[Ticket]) -> list[list[Ticket]]:
    size = _JOBS_PER_CALL_MAX
    return [tickets[start : start + size] for start in range(0, len(tickets), size)]
