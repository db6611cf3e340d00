"""What runs in the processes of a worker with processes=True.

    worker ──fork, before its threads start──▶ nursery ──fork, on request──▶ child, child, ...

The nursery has one Python thread, so no child inherits a lock that a thread of the worker holds.
gRPC is stopped for the first fork. If it hangs in a later one, the worker replaces the nursery.
Each child has two connections to the worker. `jobs` carries jobs one way, and a greeting and
then progress, log lines, warnings, steps and outcomes the other. Its messages name a job by its
place in the call. The worker makes a workflow's calls, and responds with a tuple of the result.
`life` ends in the nursery: a message on it kills the child, and the answer is the exit code.

The nursery runs no handlers, so a SIGTERM that reaches it was sent to every process. The worker
asks it about that through a third connection, which lasts for one question.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import gc
import os
import pickle
import queue
import signal
import socket
import sys
import threading
import traceback
from multiprocessing.connection import Connection, wait
from typing import Any, Callable, NoReturn

from .._client._client import flush_clients
from .._job._failures import describe_error
from .._job._job import Job
from .._job._outcomes import Bury, Retry, Skip, Snooze
from .._job._progress import Pacer, Reported
from .._job._step_history import History
from .._model._codecs import Codec
from .._model._errors import HoldfastError, LeaseLost
from .._model._protocol import messages
from .._model._warnings import Warnings
from . import _signals
from ._chain import Chain
from ._child_limits import ChildLimits
from ._exposure import Exposure
from ._handlers import Handlers
from ._job_list import JobList, jobs_of
from ._runner import Runner

CANCEL, EXIT = "cancel", "exit"
NEW_CHILD, WAS_SIGNALLED = b"+", b"?"  # requests to the nursery
# The arguments of a Job, whether it needs a result, follows another or is cancelled, and for a
# workflow its private attributes and its rows.
Described = tuple[dict[str, Any], bool, bool, bool, dict[str, Any], bytes]
_ORPHAN_CHECK_S = 1.0
_PROGRESS_S = 0.1  # The worker thins the reports out further.
_PR_SET_PDEATHSIG = 1

# A child calls these, in place of exit handlers, before the worker kills it in the middle of a job.
before_kill: list[Callable[[], None]] = []


def fork(main: Callable[[], None]) -> int:
    """Runs `main` in a new process group, and returns its id. The child never returns."""
    _flush_output()
    highest = _highest_descriptor()
    pid = os.fork()
    if pid == 0:
        _run_and_exit(main, highest)
    with contextlib.suppress(OSError):  # Both sides do it, because either may come first.
        os.setpgid(pid, pid)
    return pid


def _highest_descriptor() -> int:
    try:
        return max(int(name) for name in os.listdir("/dev/fd"))
    except OSError:
        return 0


def _plug(highest: int) -> None:
    """Points every free descriptor up to `highest` at the null device.

    gRPC closes its descriptors in a child, but may still write to their numbers. By then a number
    could belong to the connection to the worker, or to a handler's file.
    """
    while (number := os.open(os.devnull, os.O_RDWR)) <= highest:
        pass
    os.close(number)


def _run_and_exit(main: Callable[[], None], highest: int) -> NoReturn:
    code = 1
    try:
        gc.freeze()  # The parent's garbage may own connections that the parent still shares.
        _plug(highest)
        os.setpgid(0, 0)
        # A supervisor may signal every process. The worker decides when its jobs end.
        _signals.ignore((signal.SIGTERM, signal.SIGINT))
        main()
        code = 0
    except BaseException:
        traceback.print_exc()
    finally:
        _flush_output()
        os._exit(code)


def _flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()


def _kill_group(pid: int) -> None:
    with contextlib.suppress(OSError):
        os.killpg(pid, signal.SIGKILL)


class Nursery:
    """Forks children, kills them on request, and kills them all when the worker has gone."""

    def __init__(self, requests: socket.socket, worker_pid: int, serve: Callable[[int], None]):
        """serve: runs in each child, with the descriptor of its `jobs` connection."""
        self._requests = requests
        self._worker_pid = worker_pid
        self._serve = serve
        self._lives: dict[int, Connection] = {}
        self._killed: set[int] = set()
        self._wake, self._waker = socket.socketpair()

    def run(self) -> None:
        self._waker.setblocking(False)
        signal.set_wakeup_fd(self._waker.fileno(), warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        try:
            while os.getppid() == self._worker_pid and self._step():
                self._reap()
        finally:
            signal.set_wakeup_fd(-1)
            for pid in self._lives:
                _kill_group(pid)
            for pid in self._lives:
                os.waitpid(pid, 0)
            self._close()

    def _close(self) -> None:
        for one in (self._requests, self._wake, self._waker):
            one.close()
        for life in self._lives.values():
            life.close()

    def _step(self) -> bool:
        """Waits for something to do. Returns False when the worker has closed."""
        watched = {life: pid for pid, life in self._lives.items() if pid not in self._killed}
        ready = wait([self._requests, self._wake, *watched], _ORPHAN_CHECK_S)
        for life, pid in watched.items():
            if life in ready:
                self._killed.add(pid)
                _kill_group(pid)
        if self._wake in ready:
            self._wake.recv(4096)
        if self._requests in ready:
            request, descriptors, *_ = socket.recv_fds(self._requests, 1, 2)
            if request == WAS_SIGNALLED:
                for descriptor in descriptors:
                    with Connection(descriptor) as asker, contextlib.suppress(EOFError, OSError):
                        asker.send(_signals.has_ignored_since(asker.recv()))
            elif len(descriptors) == 2:
                self._add_child(descriptors[0], Connection(descriptors[1]))
            else:
                return False
        return True

    def _add_child(self, jobs: int, life: Connection) -> None:
        def main() -> None:
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            self._close()
            life.close()
            os.set_inheritable(jobs, False)
            if sys.platform == "linux":  # In case somebody kills the nursery itself.
                ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL))
            self._serve(jobs)

        try:
            self._lives[fork(main)] = life
        except OSError:
            life.close()
        os.close(jobs)

    def _reap(self) -> None:
        while self._lives:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                return
            _kill_group(pid)  # what its handler has started
            self._killed.discard(pid)
            with self._lives.pop(pid) as life, contextlib.suppress(OSError):
                life.send(os.waitstatus_to_exitcode(status))


class _Notes:
    """Tells the worker what a running handler does, and is its Store. Thread-safe."""

    def __init__(self, jobs: Connection) -> None:
        self._jobs = jobs
        self._pid = os.getpid()
        self._asking = threading.Lock()
        self.sending = threading.RLock()
        self.places: dict[Job, int] = {}
        self.responses: queue.SimpleQueue[Any] = queue.SimpleQueue()

    def send(self, kind: str, job: Job, *parts: Any) -> bool:
        if os.getpid() != self._pid:  # A handler's fork would garble the messages.
            return False
        with self.sending, contextlib.suppress(OSError):
            if not job._ended:  # Nothing may follow the outcome.
                self._jobs.send((kind, self.places[job], *parts))
                return True
        return False

    def send_progress(self, job: Job, progress: Reported) -> bool:
        self.send("progress", job, progress, job._extended_until)
        return True

    def send_warning(self, code: str, queue: str, message: str) -> bool:
        """The worker logs it, so it appears once for all children."""
        return any(self.send("warning", job, code, queue, message) for job in list(self.places))

    def _ask_store(self, job: Job, method: str, argument: object) -> Any:
        with self._asking:
            if self.send("store", job, method, argument):
                return self.responses.get()
        return LeaseLost(f"this process no longer runs {job!r}", reason="LEASE_INVALID")

    def add(self, job: Job, request: Any) -> Any:
        return self._ask_store(job, "add", request.SerializeToString())

    def read(self, job: Job, offset: int) -> Any:
        page = self._ask_store(job, "read", offset)
        return messages.ListStepsResponse.FromString(page) if isinstance(page, bytes) else page

    def backoff(self, job: Job, failures: int) -> float:
        wait = self._ask_store(job, "backoff", failures)
        return 0.0 if isinstance(wait, HoldfastError) else float(wait)

    def ask_if_stopped(self, exposure: Exposure, call: Job) -> bool:
        if not exposure.is_exposed():
            return False
        with self._asking:
            return self.send("exposed", jobs_of(call)[0]) and bool(self.responses.get())


class Child:
    """Runs one call at a time on the main thread. Another thread reads the worker's messages."""

    def __init__(
        self, descriptor: int, handlers: Handlers, codec: Codec, warnings: Warnings
    ) -> None:
        self._jobs = Connection(descriptor)
        self._handlers = handlers
        self._codec = codec
        self._runner = Runner(handlers, warnings, None, None)
        self._notes = _Notes(self._jobs)
        self._pacer = Pacer(self._notes.send_progress, _PROGRESS_S)
        self._has_call: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._call: tuple[Job, Chain] | None = None
        warnings.forward = self._notes.send_warning

    def serve(self, limits: ChildLimits) -> None:
        """Returns when the worker closes the connection."""
        threading.Thread(target=self._read, name="holdfast-child", daemon=True).start()
        self._jobs.send(None)  # the greeting
        count = 0
        while self._has_call.get():
            count += len(self._notes.places)
            self._serve_call(limits, count)

    def _serve_call(self, limits: ChildLimits, count: int) -> None:
        assert self._call is not None
        outcome = _run(*self._call)
        flush_clients()  # This process may be killed with jobs that the handler has submitted.
        _flush_output()
        with self._notes.sending, contextlib.suppress(OSError):
            self._call = None
            self._notes.places.clear()
            self._jobs.send(("end", limits.reached(count), *outcome))

    def _read(self) -> None:
        with contextlib.suppress(EOFError, OSError):
            while True:
                self._receive(self._jobs.recv())
        self._has_call.put(False)

    def _receive(self, message: Any) -> None:
        if isinstance(message, list):
            self._begin(message)
            self._has_call.put(True)
        elif isinstance(message, tuple):
            self._notes.responses.put(message[0])
        elif message == EXIT:
            try:
                for function in before_kill:
                    function()
            finally:
                os.kill(os.getpid(), signal.SIGKILL)
        elif (call := self._call) is not None:
            job, chain = call
            if message == CANCEL:
                job.cancelled.set()
                chain.cancel()
            else:  # It cancels one job of a list.
                jobs_of(job)[message].cancelled.set()

    def _begin(self, described: list[Described]) -> None:
        notes = self._notes
        with notes.sending:
            for arguments, needs_result, follows, is_cancelled, flow, rows in described:
                job = Job(**arguments, codec=self._codec)
                job._needs_result, job._follows = needs_result, follows
                job._report = self._pacer.report
                # The worker keeps the lines, because this process may crash or be killed.
                job._forward_log = functools.partial(notes.send, "log")
                job._forward_ending = functools.partial(notes.send, "ending")
                job._store = notes
                vars(job).update(flow)
                if rows:
                    page = messages.ListStepsResponse.FromString(rows)
                    job._history = History(page.steps, page.log_micros)
                notes.places[job] = len(notes.places)
                if is_cancelled:
                    job.cancelled.set()
        rules = self._handlers.collected.get(job.queue)
        call = job if rules is None else JobList(list(notes.places), rules.decode)
        call._ask_if_stopped = functools.partial(notes.ask_if_stopped, Exposure())
        self._call = call, self._runner.chain(call)


def _run(job: Job, chain: Chain) -> tuple[Any, ...]:
    """Returns what the handler has raised, or None, and what it has done to each job."""
    raised = None
    try:
        chain.run()
    except BaseException as error:
        raised = _pack(error)
        job._note_errors(error)
    ends = []
    for one in jobs_of(job):
        one._ended = True
        noted = [] if raised else [each.SerializeToString() for each in one._follow_ups.messages]
        failure = None if one._failure is None else _pack(one._failure)
        ends.append((noted, one._result, failure, one._progress, one._skipped_after_cancel))
    job._free_frames(*(one._failure for one in jobs_of(job)))
    return raised, ends


def _pack(error: BaseException) -> dict[str, Any]:
    """Many exceptions cannot be pickled, so this has all that the worker needs in plain values."""
    try:
        pickled = pickle.dumps(error)
    except Exception:
        pickled = b""
    kind = next((one for one in (Retry, Snooze, Bury, Skip) if isinstance(error, one)), None)
    names = ("delay", "hold_queue", "hold_group")
    facts = {name: getattr(error, name) for name in names if hasattr(kind, name)}
    return {"pickled": pickled, "report": describe_error(error), "outcome": kind, "facts": facts}
