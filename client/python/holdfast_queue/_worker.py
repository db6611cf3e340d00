"""Worker: runs a handler for each job of some queues, several at a time."""

from __future__ import annotations

import asyncio
import logging
import os
import queue as queues
import signal
import threading
from collections.abc import Iterable
from types import FrameType, TracebackType
from typing import Any, Callable, TypeVar

from ._aio import AsyncClient
from ._client import Client
from ._durations import Duration, seconds
from ._engine import Engine
from ._events import Listener
from ._fake import FakeHoldfast
from ._handlers import Function, Handlers, Middleware
from ._options import Options, WorkerStatus
from ._outcomes import Backoff

log = logging.getLogger("holdfast_queue")
F = TypeVar("F", bound=Function)


def _backoff(
    max_attempts: int | None, first: Duration | Callable[[int], Duration] | None
) -> Backoff:
    chosen = max_attempts is not None or first is not None
    if max_attempts is None:
        max_attempts = Backoff.max_attempts
    if first is None:
        first = Backoff.first
    return Backoff(max_attempts, first if callable(first) else seconds(first), chosen=chosen)


class Worker:
    """Runs a handler for each job of some queues.

        worker = Worker(hf, concurrency=8)

        @worker.job("mail", timeout=30)
        def send(job):
            deliver(job.data["to"])

        worker.run()

    A handler written with `def` runs on a thread, and may block it. One written with `async def`
    runs on an event loop, and must not block it. When the handler returns, the job is done. Any
    exception is a failure, except Return and Bury.

    concurrency: how many jobs run at once.
    prefetch: how many more jobs to hold; useful for jobs that take less than 5 ms.
    lease: how long a job stays with this worker if it dies; default: the job's own lease.
    The worker renews leases while a handler runs.
    timeout: how long a handler may take; 0: no limit. Then job.cancelled is set, and 30 s later the
    job fails.
    max_attempts, backoff: for queues without a retry policy. backoff is the wait after the first
    failure, which doubles up to a day, 25 % more or less. It can also be a function of the number
    of failures. max_attempts=0: no limit. With neither, the cluster's default policy applies;
    if it has none, they are 25 and 2 s.
    stop_timeout: how long close() waits for handlers before it sets job.cancelled.
    on_disconnect: "expire" or "release"; see OnDisconnect in proto/holdfast/v1/work.proto.
    middleware: functions of (job, run), each around the next; the last run() calls the handler.
    on_event: called with an Event for each finished job, lost lease and lost node.
    name: identifies the worker in `holdfast workers` and the console; default: HOST:PID.
    """

    def __init__(
        self,
        client: Client | AsyncClient,
        *,
        concurrency: int = 10,
        prefetch: int = 0,
        lease: Duration | None = None,
        timeout: Duration = "1h",
        max_attempts: int | None = None,
        backoff: Duration | Callable[[int], Duration] | None = None,
        stop_timeout: Duration = 25,
        on_disconnect: str = "expire",
        middleware: Iterable[Middleware] = (),
        on_event: Listener | None = None,
        name: str = "",
    ) -> None:
        if not 1 <= concurrency <= 1000 or not 0 <= prefetch <= 1000:
            raise ValueError("concurrency is 1 to 1000, and prefetch 0 to 1000")
        if on_disconnect not in ("expire", "release"):
            raise ValueError('on_disconnect is "expire" or "release"')
        self.options = Options(
            concurrency=concurrency,
            prefetch=prefetch,
            lease=None if lease is None else seconds(lease),
            backoff=_backoff(max_attempts, backoff),
            stop_timeout=seconds(stop_timeout),
            release_on_disconnect=on_disconnect == "release",
            on_event=on_event,
            name=name,
        )
        self.handlers = Handlers(seconds(timeout), list(middleware))
        self._client = client.sync if isinstance(client, AsyncClient) else client
        self._engine: Engine | None = None
        self._pid = os.getpid()

    def job(self, queue: str, *, timeout: Duration | None = None) -> Callable[[F], F]:
        """Decorates the handler of a queue's jobs. timeout: overrides the worker's."""

        def add(function: F) -> F:
            if self._engine is not None:
                raise RuntimeError("add handlers before the worker starts")
            self.handlers.add(queue, function, timeout)
            return function

        return add

    def start(self) -> None:
        """Starts working on background threads, until close()."""
        self._start(None)

    def _start(self, loop: Any) -> None:
        if isinstance(self._client, FakeHoldfast):
            raise TypeError("a worker with a FakeHoldfast cannot start: use FakeHoldfast.drain")
        if not self.handlers.queues:
            raise RuntimeError("the worker has no handlers; add one with @worker.job(QUEUE)")
        if self._engine is not None:
            raise RuntimeError("the worker has already been started")
        self._pid = os.getpid()
        self._engine = Engine(self._client, self.handlers, self.options, loop)
        self._client._workers.add(self)
        self._engine.start()

    def close(self) -> bool:
        """Takes no more jobs, waits for the running ones, and returns whether all have ended.

        It takes at most stop_timeout plus 10 s. A handler that is still running keeps its lease
        until it returns or the process exits, so no other worker starts the same job.
        """
        if self._engine is None:
            return True
        if self._pid != os.getpid():
            raise RuntimeError("the worker was started before the fork: it runs only in the parent")
        ended = self._engine.close()
        self._client._workers.discard(self)
        return ended

    def run(self) -> None:
        """Works until SIGTERM or SIGINT, then closes. A second signal ends the process at once.

        Raises a HoldfastError if the server refuses the worker and a retry cannot help.
        """
        # Its put() may be called by a signal handler, unlike the set() of an Event.
        stop: queues.SimpleQueue[None] = queues.SimpleQueue()
        before: dict[int, Any] = {}

        def restore() -> None:
            while before:
                signal.signal(*before.popitem())

        def on_signal(number: int, frame: FrameType | None) -> None:
            restore()
            stop.put(None)

        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGTERM, signal.SIGINT):
                before[number] = signal.signal(number, on_signal)
        try:
            self.start()
            assert self._engine is not None
            self._engine.on_end(lambda: stop.put(None))
            while True:
                try:
                    stop.get(timeout=1.0)  # Windows takes no signal while it waits
                    break
                except queues.Empty:
                    pass
            self.close()
        finally:
            restore()
        if self._engine.failure is not None:
            raise self._engine.failure

    async def run_async(self) -> None:
        """Works until it is cancelled or closed. `async def` handlers run on the caller's loop."""
        loop = asyncio.get_running_loop()
        ended = asyncio.Event()
        self._start(loop)
        assert self._engine is not None

        def end() -> None:
            loop.call_soon_threadsafe(ended.set)

        self._engine.on_end(end)
        try:
            await ended.wait()
        finally:
            closing = loop.run_in_executor(None, self.close)
            await asyncio.shield(closing)
        if self._engine.failure is not None:
            raise self._engine.failure

    def status(self) -> WorkerStatus:
        """For health checks and metrics."""
        return WorkerStatus() if self._engine is None else self._engine.status()

    def __enter__(self) -> Worker:
        self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()
