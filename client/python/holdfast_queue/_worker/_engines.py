"""The engines of one worker: one for each queue with its own slots, and one for the other queues.

Each engine has its own streams, credits and slots, so no backlog delays another engine. They share
one runner, so all `async def` handlers run on one loop, and the worker forks one nursery.
"""

from __future__ import annotations

import dataclasses
import logging
import sys
import threading
from typing import Any, Callable

from .._client._client import Client
from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._events import Event, tell
from ._engine import SETTLE_S, Engine
from ._feed import Feeds
from ._group_signal import GroupSignal
from ._handlers import Handlers
from ._list_engine import ListEngine
from ._options import OUTCOMES, Options, WorkerStatus
from ._processes import Processes
from ._program_watch import watch_programs
from ._runner import Runner
from ._worker_checks import check_rate, check_sigterm

log = logging.getLogger("holdfast_queue")

_WARNINGS = ("disconnected", "blocked", "stuck", "queue_blocked", "queue_unblocked")


class Engines:
    """Thread-safe. Starts and closes once."""

    def __init__(
        self, client: Client, handlers: Handlers, options: Options, loop: Any, signal: GroupSignal
    ) -> None:
        self.group_signal = signal
        shares = handlers.by_slots(options.concurrency)
        self._release_client = client._hold()
        self.runner: Runner | Processes = (
            Processes(handlers, client.codec, client._warnings, options.child_limits)
            if options.processes
            else Runner(handlers, client._warnings, self.tell, loop)
        )
        self.failure: HoldfastError | None = None
        self._options = options
        self._calls = client._calls
        self._unchecked = handlers.queues if options.prefetch else []  # for their rate limits
        self._lock = threading.RLock()  # A signal's handler may call close().
        self._is_closing = False
        self._closed = threading.Event()  # set when close() returns
        self._unfinished = len(shares)
        self.all = [
            (ListEngine if share.collected else Engine)(
                client, share, dataclasses.replace(options, concurrency=slots), self
            )
            for share, slots in shares
        ]
        self._feeds = Feeds([engine.feed for engine in self.all])
        self._stop_watch: Callable[[], None] = lambda: None

    def start(self) -> None:
        if not self._options.processes:  # Children notice the signal themselves.
            self._stop_watch = watch_programs(
                self._calls.warnings, lambda: any(engine.running for engine in self.all)
            )
        self._feeds.start()

    def check_sigterm_after(self, delay: float) -> None:
        """Warns if the worker still runs then, and SIGTERM would kill the process."""

        def check() -> None:
            if not (self._is_closing or self.is_over):
                check_sigterm(self._calls.warnings)

        self.all[0].call_later(delay, check)

    def _check_rates(self) -> None:
        with self._lock:
            queues, self._unchecked = self._unchecked, []
        for queue in queues:
            if not self._is_closing:
                check_rate(self._calls, queue, self._options.prefetch)

    def hurry(self) -> None:
        """From now on, no job waits long for others to join its call."""
        for engine in self.all:
            engine.hurry()

    @property
    def is_over(self) -> bool:
        """Whether the worker is closed or has failed."""
        return self.failure is not None or self._closed.is_set()

    @property
    def lacks_slots(self) -> bool:
        """Whether abandoned handlers have taken all slots of some queue."""
        return any(engine.slots == 0 for engine in self.all)

    def status(self) -> WorkerStatus:
        node, parts = self._feeds.node, [engine.status() for engine in self.all]
        blocked = {queue: limit for part in parts for queue, limit in part.blocked.items()}
        state = "working" if node else "connecting"
        if self.failure is not None:
            state = "failed"
        elif self._is_closing:
            state = "closed" if self._closed.is_set() else "closing"
        elif any(engine.health()[1] for engine in self.all):
            state = "stuck"
        elif node and blocked:
            state = "blocked"
        counts = {name: sum(part.counts[name] for part in parts) for name in OUTCOMES}
        running = sum(engine.running for engine in self.all)
        abandoned = sum(part.abandoned for part in parts)
        return WorkerStatus(state, node, running, counts, self.failure, abandoned, blocked)

    # --- What the engines report: see Owner.

    def tell(self, event: Event) -> None:
        log.log(logging.WARNING if event.kind in _WARNINGS else logging.INFO, event.message)
        if self._unchecked and event.kind == "connected":
            threading.Thread(target=self._check_rates, name="holdfast-rates", daemon=True).start()
        tell(self._options.on_event, event)

    def fail(self, error: HoldfastError) -> None:
        with self._lock:
            if self.failure is not None:
                return
            self.failure = error
        self._feeds.stop(0)  # A worker whose status is "failed" takes no jobs of any queue.
        message = f"the server refuses this worker: {error}"
        line = f"the worker has stopped, because {message}"
        log.error(line)
        if log.disabled:  # By default, logging.config disables all loggers that it does not name.
            print(line, file=sys.stderr)
        tell(self._options.on_event, Event("refused", message, error=error))

    def finished(self) -> None:
        with self._lock:
            self._unfinished -= 1
            if self._unfinished:
                return
        self.runner.close()
        self._release_client()

    # --- The end. All engines take each step together, so they share its time limit.

    def close(self, at_most: float = float("inf")) -> bool:
        """See Worker.close. A second caller waits for the first."""
        with self._lock:
            first, self._is_closing = not self._is_closing, True
        limit = min(self._options.stop_timeout, at_most)
        if first:
            self._close(time.monotonic() + limit)
        else:
            self._closed.wait(limit + 2 * SETTLE_S)
        return not any(engine.running for engine in self.all)

    def _close(self, deadline: float) -> None:
        for engine in self.all:
            engine.begin_to_close(self._closed, deadline)
        self._feeds.stop()
        if not self._wait_for_handlers(deadline):
            for engine in self.all:
                engine.stop_handlers()
            self._wait_for_handlers(time.monotonic() + self._options.stop_grace)
        deadline = max(deadline, time.monotonic() + SETTLE_S)
        for engine in self.all:
            engine.wait_for_settlers(deadline)
        self._feeds.close()
        self._stop_watch()
        self._closed.set()
        deadline = time.monotonic() + SETTLE_S
        if running := sum(engine.finish_if_idle(deadline) for engine in self.all):
            log.warning("%d handlers still run; they keep their leases", running)

    def _wait_for_handlers(self, deadline: float) -> bool:
        return all(engine.wait_for_handlers(deadline) for engine in self.all)
