"""What a worker is told, and what it tells about itself."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Callable

from .._job._job import Job
from .._job._outcomes import Backoff
from .._model._errors import HoldfastError
from .._model._events import Listener
from .._model._released_names import keep_released_name
from ._child_limits import ChildLimits

OUTCOMES = ("done", "failed", "returned", "buried", "lost", "suspended")


@dataclass(frozen=True)
class TimeoutLimit:
    """Buries a job that times out in its last attempt, whatever its queue's retry policy says."""

    attempts_max: int
    on_burial: Callable[[Job, BaseException], None]  # It must not raise.


@dataclass(frozen=True)
class Options:
    """Worker describes them. Durations are in seconds."""

    concurrency: int
    prefetch: int
    lease: float | None
    backoff: Backoff
    stop_timeout: float
    release_on_disconnect: bool
    on_event: Listener | None
    name: str
    processes: bool
    child_limits: ChildLimits = field(default_factory=ChildLimits)
    grace: float = 30.0  # between job.cancelled and the moment at which a handler is abandoned
    stop_grace: float = 3.0  # the same at the end of close()
    timeout_limit: TimeoutLimit | None = None  # for Django, which counts attempts itself


@dataclass(frozen=True)
class WorkerStatus:
    """The state of a worker.

    state: "connecting", "working", "closing" or "closed"; "stuck" while at least `concurrency`
    handlers are abandoned, or no slot is left; "failed" if the server refuses the worker, or in
    a process that was forked after its start;
    "blocked" while `blocked` is not empty. A blocked worker is alive, and a restart does not help.
    node: the node that sends jobs; "" if there is none.
    running: handlers. counts: of jobs since the start: "done", "failed", "returned", "buried",
    "suspended", and "lost" for those that were cancelled, or whose lease ended before they were
    settled.
    abandoned: how many of the running handlers did not stop when they were asked to.
    blocked: the queues whose jobs wait for room for their follow-ups, children or steps, each with
    its limit: "OUTBOX_FULL", "DISK_FULL" or "IDENTITY_LIMIT".
    """

    state: str = "connecting"
    node: str = ""
    running: int = 0
    counts: dict[str, int] = field(default_factory=lambda: dict.fromkeys(OUTCOMES, 0))
    error: HoldfastError | None = None
    abandoned: int = 0
    blocked: dict[str, str] = field(default_factory=dict)


keep_released_name(__name__)
