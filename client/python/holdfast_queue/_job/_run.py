"""Run: what the parts of a workflow's replay share during one run of its handler."""

from __future__ import annotations

import asyncio
import contextvars
import marshal
import threading
import weakref
from typing import TYPE_CHECKING, Any, Callable, NoReturn, Protocol

from .._model import _rules as rules
from .._model._codecs import PLAIN_JSON
from .._model._errors import HoldfastError
from .._model._protocol import messages
from ._outcomes import Suspended
from ._results import TEXT, decode_result
from ._step_history import History

if TYPE_CHECKING:
    from ._job import Job
    from ._transactions import Commit
    from ._waits import Wait

# The step whose function is running: the id() of its Run, and its name.
inside_step = contextvars.ContextVar("holdfast_inside_step", default=(0, ""))
_POOL = "concurrent.futures.thread"


class Store(Protocol):
    """A run's way to the server. Its methods block, and return their errors."""

    def add(self, job: Job, request: Any) -> int | HoldfastError:
        """Sends an AddStepsRequest. Returns the job's number of rows."""

    def read(self, job: Job, offset: int) -> Any:
        """Returns one ListStepsResponse with all rows from `offset` on, or a HoldfastError."""

    def backoff(self, job: Job, failures: int) -> float:
        """The seconds that the job's queue would wait after so many failures."""


def running_task() -> asyncio.Task[Any] | None:
    """None outside a coroutine. Under gevent, all greenlets see the loop that one of them runs."""
    loop, here = asyncio._get_running_loop(), threading.get_ident()
    if loop is None or getattr(loop, "_thread_id", here) != here:
        return None
    return asyncio.current_task(loop)


def text_row(kind: int, name: str, text: str, format: int = TEXT, **fields: Any) -> Any:
    result = {"format": format, "value": text.encode()}
    return messages.Step(kind=kind, name=name, result=result, **fields)


class Run:
    """`lock` guards this object, its history and its waits. Nobody blocks while holding it.

    signal: creates the exception that ends the run, even if the handler catches it.
    blocked: the waits at which a branch has been unwound. If there is one, the job is suspended.
    pending: rows to store before the next effect. live: the waits that may have something to send.
    sent: the calls and timers that this run has started. closed: those that it has closed.
    running: the steps in progress. storing: those of them that have a value, but no position yet.
    is_interrupted: a step has failed after the job was cancelled, so its error does not count.
    changes: rises whenever the position of a wait may have changed.
    receives: how many the handler has begun.
    commits: the steps whose values wait for a transaction, or were dropped by its rollback.
    has_outer_transaction: a step has waited for one, so its on_commit callbacks run outside it.
    is_throttled: at the suspension, a task waited for a semaphore or a lock.
    """

    def __init__(self, job: Job) -> None:
        self._find_job = weakref.ref(job)  # The job owns its run.
        self.lock = threading.RLock()
        self.history = job._history or History()
        self.codec = job._codec
        self.watch = job._watch
        self.signal: Callable[[], BaseException] | None = None
        self.has_ended = self.is_interrupted = self.has_outer_transaction = False
        self.has_cleanup = False
        self.is_throttled = False
        self.blocked: list[Wait] = []
        self.pending: list[Any] = []
        self.live: dict[Wait, None] = {}
        self.sent: set[str] = set()
        self.closed: set[str] = set()
        self.commits: dict[str, Commit] = {}
        self.running = self.storing = self.changes = self.receives = 0
        self._unwound: dict[threading.Thread, Suspended] = {}
        if rules.STARTS_OVER_NOTE in self.history.notes and len(self.history.rows) == 1:
            self.warn("child_starts_over", f"The new child is job {job.id}.")

    @property
    def job(self) -> Job:
        job = self._find_job()
        assert job is not None, "every caller holds the job"
        return job

    @property
    def uncommitted(self) -> str:
        """The name of a step whose transaction is still open, or ""."""
        return next((name for name, one in list(self.commits.items()) if one.is_open), "")

    def warn(self, code: str, detail: str) -> None:
        if self.watch is not None:
            self.watch.warn(code, detail)

    def stop(self, signal: Callable[[], BaseException]) -> NoReturn:
        """Ends the run. The first signal counts."""
        with self.lock:
            self.signal = self.signal or signal
        raise self.signal()

    def block(self, wait: Wait) -> NoReturn:
        """Unwinds the calling thread, which cannot go on without the wait's result."""
        self.blocked.append(wait)
        self._unwind()

    def _unwind(self) -> NoReturn:
        self._unwound[threading.current_thread()] = Suspended()
        raise self._unwound[threading.current_thread()]

    def check(self, method: str) -> None:
        """Raises unless the calling branch may go on."""
        if self.signal is not None:
            raise self.signal()
        if self.blocked and not self._is_free_thread():
            if self._unwound and threading.current_thread() not in self._unwound:
                self.warn("branch_out_of_step", f"{method} was called after a thread's suspension.")
            self._unwind()
        if self.running:
            self.check_outside_step(method)
        if self.has_ended:
            raise RuntimeError(f"the handler of {self.job!r} has ended: it is too late for a step")

    def check_outside_step(self, method: str) -> None:
        run, name = inside_step.get()
        if run == id(self):
            raise RuntimeError(
                f"{method} was called inside the step {name!r}, so a replay would skip it; "
                "call it from the handler"
            )

    def _is_free_thread(self) -> bool:
        """The handler's own thread is never free, because it may have joined an unwound one."""
        if self.watch is None or self.watch.thread in (0, threading.get_ident()) or running_task():
            return False
        if (unwinding := self._unwound.get(threading.current_thread())) is None:
            return True
        # If a pool has caught the exception, the thread now runs another branch.
        trace = unwinding.__traceback__
        while trace is not None:
            frame, trace = trace.tb_frame, trace.tb_next
            if frame.f_globals.get("__name__") == _POOL:
                return True
        return False

    def close_name(self, kind: int, name: str) -> bool:
        """Notes a FIRED or CANCEL row. Returns False if the name already has one."""
        if name in self.closed or name in self.history.closed:
            return False
        self.closed.add(name)
        self.pending.append(messages.Step(kind=kind, name=name))
        return True

    def decode(self, index: int) -> Any:
        """Returns a new copy of the value in a row, because the handler may change it."""
        if (known := self.history.values.get(index)) is not None:
            return marshal.loads(known)  # only what this process has written below
        row = self.history.rows[index]
        value, why = decode_result(self.codec, row)
        if why is not None:
            raise ValueError(f"the step {row.name!r}: {why}")
        if self.codec is PLAIN_JSON:
            self.history.values[index] = marshal.dumps(value)
        return value

    def free(self) -> None:
        """Breaks the reference cycles, which would keep the handler's data."""
        self.job._note_errors(*self._unwound.values())
        for part in (self._unwound, self.live, self.blocked, self.pending, self.commits):
            part.clear()
