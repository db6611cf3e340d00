"""Reads and stores the steps of a worker's jobs."""

from __future__ import annotations

import logging
import threading
from typing import Any

from .._job._job import Job
from .._job._step_rows import read_rows
from .._model._errors import HoldfastError, LeaseLost, lacks_room, too_old
from .._model._forks import jitter
from .._model._protocol import messages
from .._transport._calls import Calls
from ._blocked import Blocked
from ._completer import BURIED_BY_SERVER, LEASE_ENDED, PAUSE_MAX_S, PAUSE_MIN_S
from ._leases import Leases
from ._settler import Settler

log = logging.getLogger("holdfast_queue")

_PAGE_S = 30.0


class StepStore:
    """Thread-safe. Its methods block, while the job's lease is renewed as usual."""

    def __init__(self, calls: Calls, settler: Settler, leases: Leases, blocked: Blocked) -> None:
        self._calls = calls
        self._settler = settler
        self._leases = leases
        self._blocked = blocked
        self._lock = threading.Lock()

    def load(self, job: Job) -> None:
        """Raises a HoldfastError if retries have not helped."""

        def page_at(offset: int) -> Any:
            request = messages.ListStepsRequest(job_id=job.id, offset=offset)
            return self._calls.call("ListSteps", request, _PAGE_S)

        job._rows = list(read_rows(page_at))
        job._step_count = len(job._rows)

    def add(self, job: Job, row: Any) -> HoldfastError | None:
        """Waits at a limit or in an outage until the job is cancelled. None: the row is stored."""
        if job._ended:
            return LeaseLost(f"the handler of {job!r} has ended", reason="LEASE_INVALID")
        error = self._send(job, row)
        if error is None:
            with self._lock:
                job._step_count += 1
        elif error.reason in BURIED_BY_SERVER:
            job._buried_by = error
            self._leases.settling(job)
        elif error.reason in LEASE_ENDED:
            self._leases.lost(job.key)
        elif error.code == "UNIMPLEMENTED":
            return too_old("workflows", f"the step {row.name!r} was not stored")
        else:
            error.args = (f"could not store the step {row.name!r}: {error.args[0]}",)
        return error

    def _send(self, job: Job, row: Any) -> HoldfastError | None:
        lease, pause = {"job_id": job.id, "token": job.token}, PAUSE_MIN_S
        while True:
            # The cluster may remember a rejection, so each round needs a new request id.
            request = messages.AddStepsRequest(lease=lease, steps=[row])
            (error,), _ = self._settler.call("AddSteps", request, [job])
            if error is None or not error.retryable or job._ended:
                break
            if lacks_room(error):
                self._blocked.note(job, error, "steps")
            else:  # The next round may store the row twice, but readers ignore the copy.
                log.warning("the step %r of %r is not stored yet: %s", row.name, job, error)
            if job.cancelled.wait(max(pause, error.retry_after) * jitter.uniform(1, 1.25)):
                job._gave_up_step = True
                break
            pause = min(2 * pause, PAUSE_MAX_S)
        self._blocked.forget(job)
        return error
