"""Runs handlers in this process: `def` on threads, `async def` on an event loop."""

from __future__ import annotations

import asyncio
import contextvars
import threading
from typing import Callable, Optional

from .._job._handler_watch import HandlerWatch
from .._job._job import Job
from .._job._loop import Loop
from .._model._events import Event
from .._model._warnings import Warnings
from ._chain import Chain
from ._handlers import Handlers
from ._job_list import JobList, ListChain
from ._sentry import excuse_suspensions
from ._threads import Threads

OnEnd = Callable[[Job, Optional[BaseException]], None]


class Runner:
    """Thread-safe. Runs whatever it is given at once; its owner limits the number."""

    def __init__(
        self,
        handlers: Handlers,
        warnings: Warnings,
        tell: Callable[[Event], None] | None,
        loop: asyncio.AbstractEventLoop | None,
    ) -> None:
        """loop: for `async def` handlers; None: they get a loop and a thread of their own."""
        self._handlers = handlers
        self._warnings = warnings
        self._tell = tell
        self._lock = threading.Lock()
        self._threads = Threads()
        self._loop = None if loop is None else Loop(loop, tell, watches_tasks=True)
        self._chains: dict[Job, Chain] = {}
        self._deferred: set[object] = set()
        excuse_suspensions()

    def chain(self, job: Job) -> Chain:
        steps = self._handlers.of(job).steps
        watch = job._watch = HandlerWatch(self._warnings, job.queue, self._handlers.share_slots)
        if isinstance(job, JobList):
            return ListChain(steps, job, self._find_loop, self._threads.start, watch)
        return Chain(steps, job, self._find_loop, self._threads.start, watch)

    def start(self, job: Job, on_end: OnEnd) -> None:
        def ended(error: BaseException | None) -> None:
            del self._chains[job]
            on_end(job, error)

        chain = self._chains[job] = self.chain(job)
        context = contextvars.Context()  # The calling thread may have run another job.
        try:
            if self._handlers.of(job).steps[0].is_async:
                context.run(chain.start, lambda _, error: ended(error))
            else:
                self._threads.start(lambda: context.run(chain.run), ended)
        except (RuntimeError, OSError) as error:  # Handlers have used up the threads or the files.
            ended(error)

    def after_burst(self, function: Callable[[], None]) -> None:
        """Calls it when the handlers that can run right now have had their turn.

        Until then, requests for the same function are merged. It waits for no handler's end.
        """
        loop = asyncio._get_running_loop()  # Unlike get_running_loop, it raises no error.
        if (key := (function, loop)) in self._deferred:
            return

        def call() -> None:
            self._deferred.discard(key)
            function()

        self._deferred.add(key)
        if loop is not None and self._chains:
            loop.call_soon(call, context=contextvars.Context())
        elif self._threads.has_backlog:
            try:
                self._threads.start(call)
            except RuntimeError:  # Handlers have used up the threads.
                call()
        else:
            call()

    def interrupt(self, job: Job) -> None:
        """Asks a handler to stop: sets job.cancelled, and cancels the task of an `async def`."""
        job.cancelled.set()
        chain = self._chains.get(job)
        if chain is not None:
            chain.cancel()

    def abandon(self, job: Job) -> bool:
        """Gives up on a handler that ignores interrupt(). Returns whether other jobs can run."""
        chain = self._chains.get(job)
        if chain is None or chain.loop is None or not chain.blocked:
            return True
        with self._lock:
            if chain.loop.is_own and chain.loop is self._loop:
                self._loop = None  # Later jobs get a new loop.
                chain.loop.close()
        return chain.loop.is_own

    def close(self) -> None:
        with self._lock:
            if self._loop is not None:
                self._loop.close()

    def _find_loop(self) -> Loop:
        with self._lock:
            if self._loop is None:
                self._loop = Loop(None, self._tell, watches_tasks=True)
            return self._loop
