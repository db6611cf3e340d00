"""What a running worker consists of: the feed brings jobs, the runner runs them, the settler tells
the server the outcome, and the leases are renewed from the one to the other.

    Feed ──take──▶ waiting ──▶ Runner ──▶ Settler ──▶ done
                       └───── Leases renews ────┘
"""

from __future__ import annotations

import logging
import threading
import time
from collections import Counter, deque
from dataclasses import dataclass
from typing import Any, Callable

from ._client import Client
from ._durations import to_proto
from ._errors import HoldfastError
from ._events import Event, tell
from ._feed import Feed
from ._handlers import Handlers
from ._identity import identity
from ._job import Job, from_message
from ._leases import Leases
from ._options import OUTCOMES, Options, WorkerStatus, own_trace
from ._outcomes import Bury, JobTimeout, Outcome, Retry, Verdict, verdict_of
from ._protocol import DISCONNECT_RELEASE
from ._runner import Runner
from ._settler import Settler

log = logging.getLogger("holdfast_queue")

# Between the signal and the failure of a handler that takes too long, and at the end of close().
_TIMEOUT_GRACE_S = 30.0
_STOP_GRACE_S = 3.0
_SETTLE_S = 5.0


@dataclass
class _Run:
    job: Job
    why: str = ""  # it was interrupted: "stop", "timeout" or "lost"
    overdue: bool = False  # it has failed, although the handler still runs
    timer: Callable[[], None] = lambda: None  # cancels the next step of its timeout


class Engine:
    """Thread-safe. Starts and closes once.

    Lock order: the feed's, this one, those of the other parts. Users are told without a lock.
    """

    def __init__(self, client: Client, handlers: Handlers, options: Options, loop: Any) -> None:
        self._release_client = client._hold()
        self._handlers = handlers
        self._options = options
        self._changed = threading.Condition()
        self._waiting: deque[Job] = deque()
        self._running: dict[tuple[int, int], _Run] = {}
        self._closed: threading.Event | None = None  # set when close() has returned
        self._counts: Counter[str] = Counter()
        self._listeners: list[Callable[[], None]] = []
        self.failure: HoldfastError | None = None
        self._leases = Leases(client._calls, self._on_lost)
        self._settler = Settler(
            client._calls,
            options.backoff,
            self._on_settled,
            self._on_progress,
            self._leases.attempt_timeout,
        )
        self._runner = Runner(handlers, self._on_end, self.tell, loop)
        # Unsettled jobs beyond this cost credits, so that a slow server is not swamped.
        self._slack = 100 + 4 * options.concurrency
        subscribe: dict[str, Any] = {"queues": handlers.queues, "worker": identity(options.name)}
        if options.lease:
            subscribe["lease"] = to_proto(options.lease)
        if options.release_on_disconnect:
            subscribe["on_disconnect"] = DISCONNECT_RELEASE
        self._feed = Feed(client._nodes, self, subscribe, not options.release_on_disconnect)

    def start(self) -> None:
        self._feed.start()

    def status(self) -> WorkerStatus:
        node = self._feed.node
        with self._changed:
            state = "working" if node else "connecting"
            if self.failure is not None:
                state = "failed"
            elif self._closed is not None:
                state = "closed" if self._closed.is_set() else "closing"
            counts = {name: self._counts[name] for name in OUTCOMES}
            return WorkerStatus(state, node, len(self._running), counts, self.failure)

    def on_end(self, listener: Callable[[], None]) -> None:
        """Calls it once the worker is closed or has failed; at once if that is so."""
        with self._changed:
            over = self.failure is not None or (self._closed is not None and self._closed.is_set())
            if not over:
                self._listeners.append(listener)
        if over:
            listener()

    # --- What the feed brings: see Receiver.

    def wanted(self) -> int:
        with self._changed:
            if self._closed is not None:
                return 0
            held = len(self._running) + len(self._waiting)
            unsettled = max(self._settler.open - self._slack, 0)
            return self._options.concurrency + self._options.prefetch - held - unsettled

    def take(self, jobs: list[Any]) -> None:
        for message in jobs:
            job = from_message(message)
            self._leases.add(job, message)
            with self._changed:
                late = self._closed is not None
                if not late:
                    self._waiting.append(job)
            if late:
                self._settle(job, Verdict("returned", 0.0))
        self._start_waiting()

    def lease_ended(self, job_id: int, token: int) -> None:
        self._leases.lost((job_id, token))

    def tell(self, event: Event) -> None:
        loud = event.kind in ("disconnected", "blocked")
        log.log(logging.WARNING if loud else logging.INFO, event.message)
        tell(self._options.on_event, event)

    def fail(self, error: HoldfastError) -> None:
        self.failure = error
        message = f"the server refuses this worker: {error}"
        log.error(message)
        tell(self._options.on_event, Event("refused", message, error=error))
        self._tell_end()

    def _tell_end(self) -> None:
        with self._changed:
            listeners, self._listeners = self._listeners, []
        for listener in listeners:
            listener()

    # --- Handlers.

    def _start_waiting(self) -> None:
        while True:
            with self._changed:
                if not self._waiting or len(self._running) >= self._options.concurrency:
                    return
                run = _Run(self._waiting.popleft())
                self._running[run.job.key] = run
            attempts_max = self._options.backoff.max_attempts
            if attempts_max and run.job.failures >= attempts_max:
                # It has ended its workers, so that none could bury it. GetQueue may take a while.
                threading.Thread(target=self._judge, args=(run,), daemon=True).start()
            else:
                self._launch(run)

    def _judge(self, run: _Run) -> None:
        if self._settler.policies.decide(run.job.queue):
            self._launch(run)
        else:
            self._on_end(run.job, Bury(f"its {run.job.failures} attempts did not end"))

    def _launch(self, run: _Run) -> None:
        timeout = self._handlers.of(run.job).timeout
        if timeout:
            run.timer = self._leases.call_later(timeout, lambda: self._on_timeout(run))
        self._runner.start(run.job)

    def _on_timeout(self, run: _Run) -> None:
        if self._interrupt(run, "timeout"):
            run.timer = self._leases.call_later(_TIMEOUT_GRACE_S, lambda: self._on_overdue(run))

    def _on_overdue(self, run: _Run) -> None:
        with self._changed:
            if run.job.key not in self._running or run.why != "timeout":
                return
            run.overdue = True
        self._settle(run.job, self._verdict(run, JobTimeout(self._handlers.of(run.job).timeout)))

    def _interrupt(self, run: _Run, why: str) -> bool:
        with self._changed:
            if run.job.key not in self._running or (run.why and why != "lost"):
                return False
            run.why = why
        self._runner.interrupt(run.job)
        return True

    def _on_lost(self, job: Job) -> None:
        with self._changed:
            run = self._running.get(job.key)
            if run is None and job in self._waiting:
                self._waiting.remove(job)
        if run is not None:
            self._interrupt(run, "lost")
        self._count("lease_lost", job, None)
        self._start_waiting()
        self._feed.top_up()

    def _on_end(self, job: Job, error: BaseException | None) -> None:
        with self._changed:
            run = self._running.pop(job.key)
            self._changed.notify_all()
            last = self._closed is not None and self._closed.is_set() and not self._running
        run.timer()
        if run.why != "lost" and not run.overdue:
            self._settle(job, self._verdict(run, error))
        self._start_waiting()
        self._feed.top_up()
        if last:
            threading.Thread(target=self._finish, daemon=True).start()

    def _verdict(self, run: _Run, error: BaseException | None) -> Verdict:
        job = run.job
        if run.why == "timeout" and error is not None and not isinstance(error, Outcome):
            error = JobTimeout(self._handlers.of(job).timeout)
        verdict = verdict_of(error, stopping=run.why == "stop")
        if verdict.kind == "failed":
            # Where it was raised says something of unexpected ones only.
            trace = None if error is None or isinstance(error, (Retry, JobTimeout)) else error
            log.warning(
                "%r failed: %s: %s",
                job,
                type(error).__name__,
                error,
                exc_info=trace and (type(trace), trace, own_trace(trace.__traceback__)),
            )
        return verdict

    def _settle(self, job: Job, verdict: Verdict) -> None:
        self._leases.settling(job)
        self._settler.settle(job, verdict)

    def _on_settled(self, job: Job, verdict: Verdict, error: HoldfastError | None) -> None:
        self._leases.remove(job)
        self._count(verdict.kind if error is None else "lease_lost", job, error or verdict.error)

    def _on_progress(self) -> None:
        self._feed.top_up()

    def _count(self, kind: str, job: Job, error: BaseException | None) -> None:
        with self._changed:
            self._counts["lost" if kind == "lease_lost" else kind] += 1
        listener, level = self._options.on_event, logging.DEBUG
        if kind in ("lease_lost", "buried"):
            level = logging.WARNING
        if listener is None and not log.isEnabledFor(level):
            return
        message = f"{job!r}: {kind.replace('_', ' ')}{f': {error}' if error else ''}"
        log.log(level, message)
        tell(listener, Event(kind, message, job=job, error=error))

    # --- The end.

    def close(self) -> bool:
        """See Worker.close. A second caller waits for the first."""
        with self._changed:
            first = self._closed is None
            if self._closed is None:
                self._closed = threading.Event()
            unstarted = list(self._waiting)
            self._waiting.clear()
        limit = self._options.stop_timeout
        if not first:
            self._closed.wait(limit + 2 * _SETTLE_S)
            return not self._running
        for job in unstarted:
            self._settle(job, Verdict("returned", 0.0))
        deadline = time.monotonic() + limit
        self._feed.stop()
        if not self._wait_for_handlers(deadline - time.monotonic()):
            for run in list(self._running.values()):
                self._interrupt(run, "stop")
            self._wait_for_handlers(_STOP_GRACE_S)
        self._settler.wait(max(deadline - time.monotonic(), _SETTLE_S))
        self._feed.close()
        with self._changed:
            self._closed.set()
            ended = not self._running
        if ended:
            self._finish()
        else:
            log.warning("%d handlers still run; they keep their leases", len(self._running))
        self._tell_end()
        return ended

    def _wait_for_handlers(self, timeout: float) -> bool:
        with self._changed:
            return self._changed.wait_for(lambda: not self._running, max(timeout, 0))

    def _finish(self) -> None:
        """Nothing runs any more, perhaps long after close()."""
        self._settler.wait(_SETTLE_S)
        self._leases.close()
        self._runner.close()
        self._release_client()
