"""What runs in the processes of a worker with processes=True.

    worker ──fork, before its threads start──▶ nursery ──fork, on request──▶ child, child, ...

The nursery has one Python thread, so no child inherits a lock that a thread of the worker holds.
gRPC is stopped for the first fork. If it hangs in a later one, the worker replaces the nursery.
Each child has two connections to the worker. `jobs` carries jobs one way, and a greeting and
then progress, log lines, warnings, steps and outcomes the other. Its messages name a job by its
place in the call. The worker stores each step, and responds with a tuple of the error or None.
`life` ends in the nursery: a message on it kills the child, and the answer is the exit code.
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

from . import _signals
from ._chain import Chain
from ._client import flush_clients
from ._codecs import Codec
from ._errors import HoldfastError, LeaseLost
from ._failures import describe_error
from ._handlers import Handlers
from ._job import Job
from ._job_list import JobList, jobs_of
from ._outcomes import Bury, Retry, Return, Skip
from ._progress import Pacer, Reported
from ._protocol import messages
from ._runner import Runner
from ._warnings import Warnings

CANCEL = "cancel"
# The arguments of a Job, whether it needs a result, follows another or is cancelled, and its rows.
Described = tuple[dict[str, Any], bool, bool, bool, list[bytes]]
_ORPHAN_CHECK_S = 1.0
_PROGRESS_S = 0.1  # The worker thins the reports out further.
_PR_SET_PDEATHSIG = 1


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
            descriptors = socket.recv_fds(self._requests, 1, 2)[1]
            if len(descriptors) != 2:
                return False
            self._add_child(descriptors[0], Connection(descriptors[1]))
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
    """Tells the worker what a running handler does. Thread-safe."""

    def __init__(self, jobs: Connection) -> None:
        self._jobs = jobs
        self._pid = os.getpid()
        self._storing = threading.Lock()
        self.sending = threading.RLock()
        self.places: dict[Job, int] = {}
        self.stored: queue.SimpleQueue[HoldfastError | None] = queue.SimpleQueue()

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

    def store(self, job: Job, row: Any) -> HoldfastError | None:
        with self._storing:
            if self.send("step", job, row.SerializeToString()):
                return self.stored.get()
        return LeaseLost(f"this process no longer runs {job!r}", reason="LEASE_INVALID")


def serve_jobs(descriptor: int, handlers: Handlers, codec: Codec, warnings: Warnings) -> None:
    """Runs one call at a time on the main thread, until the worker closes the connection."""
    jobs = Connection(descriptor)
    runner = Runner(handlers, warnings, None, None)
    waiting: queue.SimpleQueue[tuple[Job, Chain] | None] = queue.SimpleQueue()
    notes = _Notes(jobs)
    warnings.forward = notes.send_warning
    sending, places = notes.sending, notes.places
    pacer = Pacer(notes.send_progress, _PROGRESS_S)

    def unpack(described: list[Described]) -> Job:
        with sending:
            places.clear()
            for arguments, needs_result, follows, is_cancelled, rows in described:
                job = Job(**arguments, codec=codec)
                job._needs_result, job._follows, job._report = needs_result, follows, pacer.report
                # The worker keeps the lines, because this process may crash or be killed.
                job._forward_log = functools.partial(notes.send, "log")
                job._forward_ending = functools.partial(notes.send, "ending")
                job._rows, job._store = list(map(messages.Step.FromString, rows)), notes.store
                places[job] = len(places)
                if is_cancelled:
                    job.cancelled.set()
        rules = handlers.collected.get(job.queue)
        return job if rules is None else JobList(list(places), rules.decode)

    def read() -> None:
        with contextlib.suppress(EOFError, OSError):
            job = chain = None
            while True:
                message = jobs.recv()
                if isinstance(message, list):
                    job = unpack(message)
                    chain = runner.chain(job)
                    waiting.put((job, chain))
                elif isinstance(message, tuple):
                    notes.stored.put(message[0])
                elif job is not None and message != CANCEL:  # It cancels one job of a list.
                    jobs_of(job)[message].cancelled.set()
                elif job is not None and chain is not None:
                    job.cancelled.set()
                    chain.cancel()
        waiting.put(None)

    threading.Thread(target=read, name="holdfast-child", daemon=True).start()
    jobs.send(None)  # the greeting
    while (work := waiting.get()) is not None:
        outcome = _run(*work)
        flush_clients()  # This process may be killed with jobs that the handler has submitted.
        _flush_output()
        with sending, contextlib.suppress(OSError):
            jobs.send(outcome)


def _run(job: Job, chain: Chain) -> tuple[Any, ...]:
    """Returns what the handler has raised, or None, and what it has done to each job."""
    raised = None
    try:
        chain.run()
    except BaseException as error:
        raised = _pack(error)
    ends = []
    for one in jobs_of(job):
        one._ended = True
        noted = [] if raised else [each.SerializeToString() for each in one._follow_ups.messages]
        failure = None if one._failure is None else _pack(one._failure)
        ends.append((noted, one._result, failure, one._progress))
    return "end", raised, ends


def _pack(error: BaseException) -> dict[str, Any]:
    """Many exceptions cannot be pickled, so this has all that the worker needs in plain values."""
    try:
        pickled = pickle.dumps(error)
    except Exception:
        pickled = b""
    kind = next((one for one in (Retry, Return, Bury, Skip) if isinstance(error, one)), None)
    names = ("delay", "hold_queue", "hold_group")
    facts = {name: getattr(error, name) for name in names if hasattr(kind, name)}
    return {"pickled": pickled, "report": describe_error(error), "outcome": kind, "facts": facts}
