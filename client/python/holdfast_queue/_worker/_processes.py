"""Runs handlers in child processes. _children.py describes their side."""

from __future__ import annotations

import contextlib
import logging
import os
import pickle
import signal
import socket
import threading
from multiprocessing.connection import Connection, Pipe, wait
from typing import Any, Callable, Literal

from .._job._failures import attach_report
from .._job._job import Job
from .._model import _real_time as time
from .._model._codecs import Codec
from .._model._protocol import messages
from .._model._released_names import keep_released_name
from .._model._warnings import Warnings
from .._transport._grpc_use import grpc_stopped, restart_grpc
from ._child_limits import ChildLimits
from ._children import CANCEL, EXIT, NEW_CHILD, WAS_SIGNALLED, Child, Described, Nursery, fork
from ._handlers import Handlers
from ._job_list import is_cancelled_alone, jobs_of
from ._runner import OnEnd
from ._threads import Threads
from ._worker_checks import check_connections

log = logging.getLogger("holdfast_queue")

KILL_GRACE_S = 2.0  # between job.cancelled and SIGKILL
_BEFORE_KILL_S = 0.5  # With KILL_GRACE_S, it must fit into the grace of a stop.
_CANCEL_CHECK_S = 0.1
_EXIT_S = 5.0
_START_S = 10.0
_STARTS_MAX = 3
_JOB_FIELDS = ("id", "queue", "body", "attempt", "failures", "token", "attributes", "group")
_OPTIONAL_FIELDS = ("batch", "origin", "ended_batch", "typed_attributes", "envelope")
_WORKFLOW_FIELDS = ("priority", "parent_id", "step_name")


class ProcessEnded(Exception):
    """Recorded as the failure of a job whose process crashed or was killed."""


class HandlerError(Exception):
    """Stands in for an exception that could not be copied from a child process."""


def _describe_exit(code: int | None) -> str:
    if code is None:
        return "the handler's process could not start, or its parent was killed"
    if code >= 0:
        return f"the handler's process ended with exit code {code}"
    names = {one.value: one.name for one in signal.Signals}
    return f"the handler's process was killed by {names.get(-code, f'signal {-code}')}"


def _unpack(outcome: dict[str, Any]) -> BaseException:
    report = outcome["report"]
    try:
        error = pickle.loads(outcome["pickled"])
    except Exception:
        error = None
    if outcome["outcome"] is not None and not isinstance(error, outcome["outcome"]):
        error = outcome["outcome"]()
        error.args = (report["message"],)
    elif not isinstance(error, BaseException):
        error = HandlerError(f"{report['type']}: {report['message']}")
    vars(error).update(outcome["facts"])
    attach_report(error, report)
    return error  # type: ignore[no-any-return]


def _describe(job: Job, call: Job) -> Described:
    names = _JOB_FIELDS + _OPTIONAL_FIELDS + _WORKFLOW_FIELDS
    arguments = {name: getattr(job, name) for name in names}
    facts = ("_has_key", "_resends_children", "_path")
    flow = {name: getattr(job, name) for name in facts}
    rows = b""
    if (history := job._history) is not None:
        page = messages.ListStepsResponse(steps=history.rows, log_micros=history.now)
        rows = page.SerializeToString()
    return arguments, job._needs_result, job._follows, is_cancelled_alone(job, call), flow, rows


def _ask_store(job: Job, method: str, argument: Any) -> Any:
    assert job._store is not None
    if method == "add":
        return job._store.add(job, messages.AddStepsRequest.FromString(argument))
    if method == "backoff":
        return job._store.backoff(job, argument)
    page = job._store.read(job, argument)
    return page if isinstance(page, Exception) else page.SerializeToString()


def _apply(jobs: list[Job], raised: Any, ends: list[Any]) -> BaseException | None:
    """Does to the jobs what the handler has done to their copies. Returns what it has raised."""
    for job, (follow_ups, result, failure, progress, skipped) in zip(jobs, ends):
        job._result, job._progress, job._skipped_after_cancel = result, progress, skipped
        for one in follow_ups:
            job._follow_ups.append(messages.FollowUp.FromString(one))
        if failure is not None:
            job._failure = _unpack(failure)
    return None if raised is None else _unpack(raised)


class _Child:
    """One thread at a time uses it, except for request_kill."""

    def __init__(self, jobs: Connection, life: Connection, warnings: Warnings) -> None:
        self._jobs = jobs
        self._life = life
        self._warnings = warnings

    @property
    def alive(self) -> bool:
        return not self._life.closed and not wait([self._life, self._jobs], 0)

    def await_start(self) -> Literal["ready", "ended", "hangs"]:
        """Waits for the greeting of a new child."""
        ready = wait([self._jobs, self._life], _START_S)
        if self._jobs in ready:
            with contextlib.suppress(EOFError, OSError):
                self._jobs.recv()
                return "ready"
        return "ended" if ready else "hangs"

    def run(self, job: Job, notice_stop: Callable[[], bool]) -> BaseException | None:
        """Returns what the handler raised. Kills a handler that ignores job.cancelled.

        notice_stop: stops the job if every process has been signalled, and returns whether it did.
        """
        kill_at, jobs = None, jobs_of(job)
        uncancelled, check_at = set(range(len(jobs))), time.monotonic() + _CANCEL_CHECK_S
        with contextlib.suppress(EOFError, OSError):
            self._jobs.send([_describe(one, job) for one in jobs])
            while True:
                ready = wait([self._jobs, self._life], _CANCEL_CHECK_S)
                if self._jobs in ready:
                    kind, *parts = self._jobs.recv()
                    if kind == "end":
                        self._retire_if(parts[0])
                        return _apply(jobs, *parts[1:])
                    if kind == "exposed":
                        self._jobs.send((notice_stop(),))
                    else:
                        self._take_note(kind, jobs[parts[0]], *parts[1:])
                elif ready:
                    break
                if time.monotonic() >= check_at:
                    check_at = time.monotonic() + _CANCEL_CHECK_S
                    for place in [i for i in uncancelled if is_cancelled_alone(jobs[i], job)]:
                        uncancelled.remove(place)
                        self._jobs.send(place)
                if kill_at is None and job.cancelled.is_set():
                    kill_at = time.monotonic() + KILL_GRACE_S
                    self._jobs.send(CANCEL)
                elif kill_at is not None and time.monotonic() >= kill_at:
                    self._jobs.send(EXIT)
                    wait([self._life], _BEFORE_KILL_S)
                    self.kill()
                    return ProcessEnded("the handler was cancelled, did not stop, and was killed")
        notice_stop()
        return ProcessEnded(_describe_exit(self.kill()))

    def _retire_if(self, why: str) -> None:
        if why:
            log.info("the worker replaces a child process, because %s", why)
            self.kill()

    def _take_note(self, kind: str, job: Job, *parts: Any) -> None:
        if kind == "log":
            job._keep_line(parts[0])
        elif kind == "warning":
            self._warnings.show(*parts)
        elif kind == "ending":
            job._ending = messages.CompleteRequest.FromString(parts[0])
        elif kind == "store":
            self._jobs.send((_ask_store(job, *parts),))
        else:
            job._extended_until = parts[1]
            job.progress(*parts[0])

    def request_kill(self) -> None:
        with contextlib.suppress(OSError):
            self._life.send(None)

    def kill(self) -> int | None:
        """Returns the exit code, which is its own if it has ended already."""
        if self._life.closed:
            return None
        with self._jobs, self._life, contextlib.suppress(EOFError, OSError):
            self.request_kill()
            if self._life.poll(_EXIT_S):
                return int(self._life.recv())
        return None


class Processes:
    """Has the methods of a Runner. Thread-safe. Reuses children, and creates them on demand."""

    def __init__(
        self, handlers: Handlers, codec: Codec, warnings: Warnings, limits: ChildLimits
    ) -> None:
        """Forks, so call it before the worker's threads start."""
        check_connections(warnings)
        self._warnings = warnings
        self._serve = lambda descriptor: Child(descriptor, handlers, codec, warnings).serve(limits)
        self._lock = threading.Lock()
        self._threads = Threads()
        self._idle: list[_Child] = []
        self._busy: dict[Job, _Child] = {}
        self._start_nursery()

    def start(
        self, job: Job, on_end: OnEnd, *, on_ready: Callable[[], None], on_stop: Callable[[], None]
    ) -> None:
        """on_ready: called when the job has a child. Forks take turns, so that can take seconds.

        on_stop: called if a signal to every process may have cut the handler's work short.
        """
        try:
            self._threads.start(
                lambda: self._run(job, on_ready, on_stop), lambda error: on_end(job, error)
            )
        except RuntimeError as error:  # The system has no thread left.
            on_end(job, error)

    def interrupt(self, job: Job) -> None:
        job.cancelled.set()

    def abandon(self, job: Job) -> bool:
        """The child has stopped in the middle of a message, so its thread cannot kill it."""
        child = self._busy.get(job)
        if child is not None:
            child.request_kill()
        return True

    def close(self) -> None:
        """Ends all children, and waits for that."""
        with self._lock:
            while self._idle:
                self._idle.pop().kill()
            self._end_nursery()

    def _run(self, job: Job, on_ready: Callable[[], None], on_stop: Callable[[], None]) -> None:
        def notice_stop() -> bool:
            is_stopped = self._was_signalled_since(begin)
            if is_stopped and not job.cancelled.is_set():
                log.warning(
                    "%r is cancelled: a signal to every process may have cut its work short. "
                    "Signal only the worker, as KillMode=mixed does in systemd",
                    job,
                )
                on_stop()
            return is_stopped

        child = self._busy[job] = self._take()
        on_ready()
        begin = time.monotonic()
        error = child.run(job, notice_stop)
        with self._lock:
            self._idle.append(self._busy.pop(job))
        if error is not None:
            raise error

    def _was_signalled_since(self, moment: float) -> bool:
        with contextlib.suppress(EOFError, OSError):
            ours, theirs = Pipe()
            with ours:
                with theirs:
                    ours.send(moment)
                    socket.send_fds(self._requests, [WAS_SIGNALLED], [theirs.fileno()])
                return ours.poll(_EXIT_S) and bool(ours.recv())
        return False

    def _take(self) -> _Child:
        with self._lock:
            while self._idle:
                child = self._idle.pop()
                if child.alive:
                    return child
                child.kill()
            for starts in range(1, _STARTS_MAX + 1):
                child = self._request_child()
                state = child.await_start()
                # If the last one has ended too, run() reports how.
                if state == "ready" or (state == "ended" and starts == _STARTS_MAX):
                    return child
                log.warning("a new child process %s; the worker forks another one", state)
                # A nursery that was forked while a thread of gRPC held a lock hangs or aborts.
                if child.kill() is None or not self._busy:
                    with contextlib.suppress(OSError):
                        os.kill(self._nursery_pid, signal.SIGKILL)
                    self._end_nursery()
        raise ProcessEnded("forks of this program hang; start the worker before other threads")

    def _request_child(self) -> _Child:
        # The nursery never writes, so input means that it has ended.
        if self._requests.fileno() < 0 or wait([self._requests], 0):
            self._end_nursery()
            self._start_nursery()
        (jobs, its_jobs), (life, its_life) = Pipe(), Pipe()
        # If the nursery has just crashed, the child looks like one that ended at its start.
        with its_jobs, its_life, contextlib.suppress(ConnectionError):
            socket.send_fds(self._requests, [NEW_CHILD], [its_jobs.fileno(), its_life.fileno()])
        return _Child(jobs, life, self._warnings)

    def _start_nursery(self) -> None:
        self._requests, theirs = socket.socketpair()
        self._requests.setblocking(True)  # whatever socket.setdefaulttimeout says
        worker_pid = os.getpid()

        def main() -> None:
            self._requests.close()
            if was_stopped:
                restart_grpc()
            Nursery(theirs, worker_pid, self._serve).run()

        with theirs, grpc_stopped() as was_stopped:
            self._nursery_pid = fork(main)

    def _end_nursery(self) -> None:
        if self._requests.fileno() < 0:
            return
        with self._requests, contextlib.suppress(OSError):
            self._requests.shutdown(socket.SHUT_WR)  # Other forks may have a copy of the socket.
            if wait([self._requests], _EXIT_S):
                os.waitpid(self._nursery_pid, 0)


keep_released_name(__name__)
