"""Ends the jobs that have follow-ups, children or steps, with one Complete for each.

    done ──▶ Complete ──▶ deleted, and its follow-ups are on their way
               ▲   │ a full outbox or another limit: a pause, then a new request id
               └───┤
                   └ refused: the job fails, or goes back if it needs an upgrade

Each job has its own request, so a rejection cannot affect another job.
"""

from __future__ import annotations

import threading
from collections import deque
from typing import Any, Callable

from .._job._failures import recorded_name, to_report
from .._job._job import Job
from .._job._outcomes import Verdict, or_postponed, verdict_of
from .._model import _real_time as time
from .._model._errors import HoldfastError, lacks_room, needs_upgrade
from .._model._forks import jitter
from .._model._protocol import messages
from ._blocked import Blocked
from ._threads import Threads

_SENDERS_MAX = 16
PAUSE_MIN_S = 0.1
PAUSE_MAX_S = 2.0
LEASE_ENDED = ("JOB_NOT_FOUND", "LEASE_INVALID")
BURIED_BY_SERVER = ("TOO_MANY_STEPS", "CHILD_WOULD_DEADLOCK")
DONE = Verdict("done")


def complete_request(job: Job, worker: str, verdict: Verdict = DONE) -> Any:
    lease = {"job_id": job.key[0], "token": job.key[1]}
    fields: dict[str, Any] = {"failure": to_report(verdict.error, worker, job)}
    if verdict.kind == "done":
        fields["follow_ups"] = job._follow_ups.messages
        fields["result"] = job._follow_ups.result_beside(job._result)
        fields["worker"] = recorded_name(worker) if job._needs_result else ""
    elif verdict.kind == "suspended" and job._progress is not None:
        fields["progress"] = job._progress._asdict()
    elif verdict.is_exhausted:
        fields["attempts_exhausted"] = True
    request = messages.CompleteRequest(lease=lease, **fields)
    if job._ending is not None:
        request.MergeFrom(job._ending)
    return request


def may_pass(error: HoldfastError) -> bool:
    """Whether a retry may succeed. The node that has sent the job is not too old."""
    return error.retryable or error.reason == "SERVER_TOO_OLD"


def _load_of(job: Job, verdict: Verdict) -> str:
    if verdict.kind == "done":
        return "follow-ups"
    return "children" if job._ending.children else "steps"


def after_refusal(error: HoldfastError, what: str = "follow-ups") -> Verdict:
    """The failure of a job whose handler has succeeded."""
    error.args = (f"the server refused the job's {what}: {error.args[0]}",)
    return Verdict("failed", None, error)


class Completer:
    """Thread-safe. Its owner limits the number of jobs, and renews their leases.

    open: the jobs that it has. give_up_at: from this time of time.monotonic on, a job goes back to
    its queue instead of waiting for room.
    """

    def __init__(
        self,
        send: Callable[[Job, Verdict], HoldfastError | None],
        call_later: Callable[[float, Callable[[], None]], object],
        on_end: Callable[[Job, Verdict, HoldfastError | None, bool], None],
        on_wait: Callable[[], None],
        blocked: Blocked,
    ) -> None:
        """send: repeats the job's Complete until it has an answer, or gives up.

        on_end: gets a verdict, an error if the lease is lost, and whether it is still to send.
        on_wait: called when a job has begun to wait. blocked: gets the jobs that wait.
        """
        self._send = send
        self._call_later = call_later
        self._on_end = on_end
        self._on_wait = on_wait
        self._blocked = blocked
        self._lock = threading.Lock()
        self._threads = Threads()
        self._due: deque[tuple[Job, Verdict, float]] = deque()  # with the next pause
        self._senders = 0
        self.open = 0
        self.give_up_at = float("inf")

    def add(self, job: Job, verdict: Verdict) -> None:
        with self._lock:
            self.open += 1
        self._queue(job, verdict, PAUSE_MIN_S)

    def _queue(self, job: Job, verdict: Verdict, pause: float) -> None:
        with self._lock:
            self._due.append((job, verdict, pause))
            if self._senders == _SENDERS_MAX:
                return
            self._senders += 1
        self._threads.start(self._send_all)

    def _send_all(self) -> None:
        while True:
            with self._lock:
                if not self._due:
                    self._senders -= 1
                    return
                due = self._due.popleft()
            self._complete(*due)

    def _complete(self, job: Job, verdict: Verdict, pause: float) -> None:
        if job._cancel_requested:  # It adds no follow-ups, so it need not wait for room.
            self._end(job, Verdict("returned", 0.0), unsent=True)
            return
        error = job._buried_by or self._send(job, verdict)
        left = self.give_up_at - time.monotonic()
        if error is not None and lacks_room(error) and left > 0:
            longer = min(2 * pause, PAUSE_MAX_S)
            wait = min(max(pause, error.retry_after) * jitter.uniform(1, 1.25), left)
            is_new = not self._blocked.has(job)
            self._blocked.note(job, error, _load_of(job, verdict))
            self._call_later(wait, lambda: self._queue(job, verdict, longer))
            if is_new:
                self._on_wait()
        elif error is not None and lacks_room(error):
            self._end(job, Verdict("returned", 0.0), unsent=True)
        elif error is None or may_pass(error) or error.reason in LEASE_ENDED:
            self._end(job, verdict, error)
        elif error.reason in BURIED_BY_SERVER:
            self._end(job, Verdict("buried", None, error))
        elif needs_upgrade(error):
            self._end(job, verdict_of(or_postponed(error), stopping=False), unsent=True)
        elif verdict.kind == "buried":  # It can do without its steps.
            self._end(job, verdict, unsent=True)
        else:
            self._end(job, after_refusal(error, _load_of(job, verdict)), unsent=True)

    def _end(
        self, job: Job, verdict: Verdict, error: HoldfastError | None = None, unsent: bool = False
    ) -> None:
        self._blocked.forget(job)
        with self._lock:
            self.open -= 1
        self._on_end(job, verdict, error, unsent)
