"""Reads and stores the steps of a worker's jobs."""

from __future__ import annotations

import logging
from typing import Any

from .._job._job import Job
from .._job._results import to_body
from .._job._step_history import History
from .._job._step_rows import VALUE, read_rows
from .._model._errors import HoldfastError, LeaseLost, lacks_room
from .._model._forks import jitter
from .._model._protocol import messages
from .._transport._calls import Calls
from ._blocked import Blocked
from ._completer import BURIED_BY_SERVER, LEASE_ENDED, PAUSE_MAX_S, PAUSE_MIN_S, may_pass
from ._history_cache import HistoryCache
from ._leases import Leases
from ._settler import Settler

log = logging.getLogger("holdfast_queue")

_PAGE_S = 30.0


class StepStore:
    """Thread-safe. The Store of a run. While it blocks, the job's lease is renewed as usual."""

    def __init__(self, calls: Calls, settler: Settler, leases: Leases, blocked: Blocked) -> None:
        self._calls = calls
        self._settler = settler
        self._leases = leases
        self._blocked = blocked
        self._cache = HistoryCache()

    def load_at_once(self, job: Job) -> bool:
        """Gives the job its history if that needs no call. Returns whether it has one now."""
        if job._handed is None:
            return True
        rows, offset, count, now = job._handed
        job._history = job._history or self._cache.take(job.id)
        return offset + len(rows) >= count and self._continue(job, offset, rows, now)

    def load(self, job: Job) -> None:
        """Raises a HoldfastError if retries have not helped."""
        if job._handed is None or self.load_at_once(job):
            return
        for offset in (job._history.confirmed - 1, 0) if job._history else (0,):
            if self._continue(job, offset, self._read(job, offset).steps, job._handed[-1]):
                return

    def _continue(self, job: Job, offset: int, rows: Any, now: int) -> bool:
        """rows: all from `offset` on. Returns False if earlier ones are missing."""
        history = job._history
        if history and offset < history.confirmed and history.matches(offset, rows):
            history.read(rows[history.confirmed - offset :], now)
        elif offset == 0:
            history = History(rows, now)
        else:
            return False
        if history.restarts:
            job.body = to_body(job._codec, history.rows[0].result)
        job._history, job._handed = history, None
        return True

    def keep(self, job: Job) -> None:
        """The job is being suspended."""
        # After a cancellation, steps may still be running.
        if job._history is not None and not job.cancelled.is_set():
            self._cache.put(job.id, job._history)

    def _read(self, job: Job, offset: int) -> Any:
        whole = messages.ListStepsResponse()

        def page_at(offset: int) -> Any:
            request = messages.ListStepsRequest(job_id=job.id, offset=offset)
            page = self._calls.call("ListSteps", request, _PAGE_S)
            whole.log_micros = page.log_micros
            return page

        whole.steps.extend(list(read_rows(page_at, offset)))
        return whole

    def read(self, job: Job, offset: int) -> Any:
        try:
            return self._read(job, offset)
        except HoldfastError as error:
            error.args = (f"could not read the job's steps: {error.args[0]}",)
            return error

    def backoff(self, job: Job, failures: int) -> float:
        return self._settler.policies.wait(job.queue, failures)

    def add(self, job: Job, request: Any) -> int | HoldfastError:
        """Waits at a limit or in an outage until the job is cancelled."""
        if job._ended:
            return LeaseLost(f"the handler of {job!r} has ended", reason="LEASE_INVALID")
        is_step = request.steps and not request.children
        what = f"the step {request.steps[-1].name!r}" if is_step else "the job's calls"
        responses: list[Any] = []
        error = self._send(job, request, what, responses)
        if error is None:
            if any(row.kind == VALUE for row in request.steps):
                job._has_advanced = True
            return int(responses[-1].step_count)
        if error.reason in BURIED_BY_SERVER:
            job._buried_by = error
            self._leases.settling(job)
        elif error.reason in LEASE_ENDED:
            self._leases.lost(job.key)
        else:
            error.args = (f"could not store {what}: {error.args[0]}",)
        return error

    def _send(self, job: Job, parts: Any, what: str, responses: list[Any]) -> HoldfastError | None:
        lease, pause = {"job_id": job.id, "token": job.token}, PAUSE_MIN_S
        while True:
            # The cluster may remember a rejection, so each round needs a new request id.
            request = messages.AddStepsRequest(lease=lease)
            request.MergeFrom(parts)
            (error,), unsure = self._settler.call("AddSteps", request, [job], responses.append)
            if error is None or not may_pass(error):
                break
            # Readers ignore a second copy of a row, but a child could run twice.
            if job._ended or (unsure and parts.children):
                break
            if lacks_room(error):
                self._blocked.note(job, error, "children" if parts.children else "steps")
            else:
                log.warning("could not store %s of %r yet: %s", what, job, error)
            if job.cancelled.wait(max(pause, error.retry_after) * jitter.uniform(1, 1.25)):
                job._gave_up_step = True
                break
            pause = min(2 * pause, PAUSE_MAX_S)
        self._blocked.forget(job)
        return error
