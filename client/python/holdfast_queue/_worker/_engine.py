"""What a running worker consists of: the feed brings jobs, the runner runs them, the settler tells
the server the outcome, and the leases are renewed from the one to the other.

    Feed ──take──▶ waiting ──▶ Runner ──▶ Settler ──▶ done
                       └───── Leases renews ────┘

A job that must follow another one of its group waits in Runs first.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import threading
from collections import Counter, deque
from dataclasses import dataclass
from typing import Any, Callable, Protocol

from .._client._client import Client
from .._job._failures import log_failure, message_of
from .._job._identity import identity
from .._job._job import Job, from_message
from .._job._outcomes import (
    HandlerCancelled,
    JobTimeout,
    Outcome,
    Postponed,
    Retry,
    Snooze,
    Verdict,
    or_postponed,
    verdict_of,
)
from .._job._progress import touch_with_log
from .._job._remains import original_of, summary_of
from .._job._results import warn_if_lost
from .._model import _real_time as time
from .._model._durations import describe, to_proto
from .._model._errors import HoldfastError
from .._model._events import Event, tell
from .._model._protocol import COMPLETE_SUSPEND, DISCONNECT_RELEASE
from ._blocked import Blocked
from ._completer import LEASE_ENDED
from ._feed import Feed, Feeds
from ._group_signal import GroupSignal
from ._handlers import Handlers
from ._job_list import jobs_of
from ._leases import Leases
from ._live_logs import LiveLogs
from ._options import OUTCOMES, Options, WorkerStatus
from ._processes import Processes
from ._runner import Runner
from ._runs import Runs
from ._settler import Settler
from ._step_store import StepStore

log = logging.getLogger("holdfast_queue")

# So many abandoned handlers give their slots back, or `concurrency` if that is more.
_ABANDONED_MIN = 10
SETTLE_S = 5.0
_CLOSING_S = 5.0  # from a SIGTERM to close()
_UNREAD_STEPS_DELAY_S = 5.0
_OVERTIME_STEP_S = 1.0
_OVERTIME_REMINDER_S = 60
# Jobs that wait for room cost credits only beyond this. It takes many blocked queues to reach it.
_BLOCKED_MAX = 100_000


def _no_timer() -> None:
    pass


@dataclass
class Run:
    job: Job
    why: str = ""  # it was interrupted: "stop", "timeout", "cancel" or "lost"
    keeps_slot: bool = False  # although it is abandoned
    overtime: float = 0.0  # seconds after its grace, for a step that a cleanup must follow
    timer: Callable[[], None] = _no_timer  # cancels the next step of its timeout

    def drop_timer(self) -> None:
        """The timer refers to the run, and that cycle would keep the job's body."""
        self.timer()
        self.timer = _no_timer


class Owner(Protocol):
    """What the engines of one worker share."""

    runner: Runner | Processes
    group_signal: GroupSignal

    def tell(self, event: Event) -> None: ...

    def fail(self, error: HoldfastError) -> None:
        """The server has rejected a stream, and a retry cannot help."""

    def finished(self) -> None:
        """An engine no longer needs the runner and the client."""


class Engine:
    """Runs the jobs of the queues that share a set of slots. Thread-safe. Closes once.

    Lock order: the feed's, this one, those of the other parts. Users are told without a lock.
    """

    def __init__(self, client: Client, handlers: Handlers, options: Options, owner: Owner) -> None:
        self._owner = owner
        self._runner = owner.runner
        self._codec = client.codec
        self._warnings = client._warnings
        self._report_progress = client._report_progress
        self._on_unsent_log = LiveLogs(functools.partial(touch_with_log, client._calls)).add
        self._handlers = handlers
        self._options = options
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._waiting: deque[Job] = deque()
        self._runs = Runs(client._calls, self._changed, self._waiting.extend, self._start_waiting)
        self._running: dict[tuple[int, int], Run] = {}
        self._abandoned: dict[tuple[int, int], Run] = {}  # their jobs are no longer ours
        self._closed: threading.Event | None = None  # set when close() has returned
        self._finished = False
        self._freed = 0  # slots, since the last _top_up
        self._counts: Counter[str] = Counter()
        self._leases = Leases(client._calls, self._on_lost, self._on_cancel)
        self._blocked = Blocked(self.tell)
        self._settlers: list[Settler] = []
        self._settler = self._add_settler(client)
        self._steps = StepStore(client._calls, self._settler, self._leases, self._blocked)
        # Unsettled jobs beyond this cost credits, so that a slow server is not swamped.
        self._slack = 100 + 4 * options.concurrency
        self.feed = self._open_feed(client)

    def _subscription(self, queues: list[str]) -> dict[str, Any]:
        options = self._options
        subscribe: dict[str, Any] = {"queues": queues, "worker": identity(options.name)}
        subscribe["knows_waits"] = self._handlers.collected.keys().isdisjoint(queues)
        if options.lease:
            subscribe["lease"] = to_proto(options.lease)
        if options.release_on_disconnect:
            subscribe["on_disconnect"] = DISCONNECT_RELEASE
        else:
            subscribe["reports_leases"] = True
        return subscribe

    def _add_settler(self, client: Client) -> Settler:
        settler = Settler(
            client._calls,
            self._options,
            self._on_settled,
            self._on_progress,
            self._leases,
            blocked=self._blocked,
        )
        self._settlers.append(settler)
        return settler

    def _open_feed(self, client: Client) -> Feed | Feeds:
        return self._own_feed(client, self._handlers.queues, threading.RLock())

    def _own_feed(self, client: Client, queues: list[str], lock: threading.RLock) -> Feed:
        """The feed that calls take(), and whose stream carries the settlements of those jobs."""
        feed = Feed(
            client._calls,
            self,
            self._subscription(queues),
            not self._options.release_on_disconnect,
            lock,
            add_settlements=self._settler.send_deletes,
        )
        self._settler.link_calls = feed.link_calls
        return feed

    def hurry(self) -> None:
        """From now on, no job waits long for others to join its call."""

    def call_later(self, delay: float, function: Callable[[], None]) -> None:
        """Calls a function that does not block, unless the engine has finished by then."""
        self._leases.call_later(delay, function)

    def status(self) -> WorkerStatus:
        """Only `counts`, `abandoned` and `blocked`. The owner knows the rest."""
        blocked = self._blocked.limits()
        with self._lock:
            return WorkerStatus(
                counts={name: self._counts[name] for name in OUTCOMES},
                abandoned=len(self._abandoned),
                blocked=blocked,
            )

    @property
    def running(self) -> int:
        """How many handlers run, abandoned ones included."""
        with self._lock:
            return len(self._running) + len(self._abandoned)

    @property
    def slots(self) -> int:
        """How many handlers may run beside the abandoned ones."""
        concurrency = self._options.concurrency
        if not self._abandoned:
            return concurrency
        with self._lock:
            if any(run.keeps_slot for run in self._abandoned.values()):
                return 0
            beyond = len(self._abandoned) - max(concurrency, _ABANDONED_MIN)
            return max(concurrency - max(beyond, 0), 0)

    # --- What the feed brings: see Receiver.

    def wanted(self) -> tuple[int, list[str]]:
        with self._lock:
            slots = self.slots
            if self._closed is not None or slots == 0:
                return 0, []
            room = slots + self._options.prefetch
            held = len(self._running) + len(self._waiting) + self._runs.waiting
            aside, skipped = 0, []
            if not self._blocked.is_empty:
                blocked = self._blocked.counts()
                # These jobs count against their own queue, and take no room from the others.
                behind = self._runs.behind(self._blocked.has)
                aside = min(sum(blocked.values()), _BLOCKED_MAX)
                held -= sum(behind.values())
                skipped = sorted(q for q in blocked if blocked[q] + behind[q] >= room + slots)
            unsettled = max(self._settler.open - aside - self._slack, 0)
            completing = max(self._settler.completer.open - aside - slots, 0)
            return room - held - max(unsettled, completing), skipped

    def health(self) -> tuple[int, bool]:
        if not self._abandoned:
            return 0, False
        with self._lock:
            count = len(self._abandoned)
            return count, count >= self._options.concurrency or self.slots == 0

    def take(self, jobs: list[Any]) -> None:
        for message in jobs:
            job = from_message(message, self._codec, self._report_progress)
            job._store = self._steps
            job._on_unsent_log = self._on_unsent_log
            with self._lock:
                self._leases.add(job, message)
                late = self._closed is not None or self.slots == 0
                step = "return" if late else self._runs.add(job, message)
                if step == "start":
                    self._waiting.append(job)
            if step == "return":
                self._settle(job, Verdict("returned", 0.0))
        self._start_waiting()

    def leases(self) -> list[tuple[int, int]]:
        return self._leases.unended()

    def cancel(self, key: tuple[int, int], lease_continues: bool) -> None:
        if lease_continues:
            self._leases.cancel(key)
        else:
            self._leases.lost(key)

    def tell(self, event: Event) -> None:
        self._owner.tell(event)

    def fail(self, error: HoldfastError) -> None:
        self._owner.fail(error)

    # --- Handlers.

    def _next(self) -> Job | None:
        """Takes the job that gets a free slot. The caller holds the lock."""
        if self._waiting and len(self._running) < self.slots:
            return self._waiting.popleft()
        return None

    def _start_waiting(self) -> None:
        while True:
            with self._lock:
                if (job := self._next()) is None:
                    return
                run = Run(job)
                if run.job.cancelled.is_set():  # Its renewal was overdue, so it cannot succeed.
                    self._settle(run.job, Verdict("returned", 0.0))
                    continue
                self._running[run.job.key] = run
            attempts_max = self._options.backoff.max_attempts
            if attempts_max and run.job.failures >= attempts_max:
                # It has ended its workers, so that none could bury it. GetQueue may take a while.
                threading.Thread(target=self._judge, args=(run,), daemon=True).start()
            elif not self._steps.load_at_once(run.job):
                threading.Thread(target=self._resume, args=(run,), daemon=True).start()
            else:
                self._launch(run)

    def _judge(self, run: Run) -> None:
        job = run.job
        if self._settler.policies.of(job.queue).is_spent(job.failures):
            self._on_end(job, Retry(f"it has used up its attempts, with {job.failures} failures"))
        else:
            self._resume(run)

    def _resume(self, run: Run) -> None:
        """Reads the job's steps, unless they came with it, and then starts its handler."""
        job = run.job
        try:
            self._steps.load(job)
        except HoldfastError as error:
            log.warning("could not read the steps of %r, so it goes back: %s", job, error)
            self._on_end(job, Snooze(_UNREAD_STEPS_DELAY_S, message=str(error)))
            return
        if job.cancelled.is_set():
            self._on_end(job, Snooze())
        else:
            self._launch(run)

    def _launch(self, run: Run) -> None:
        if isinstance(self._runner, Processes):
            self._runner.start(
                run.job,
                self._on_handler_end,
                on_ready=lambda: self._start_clock(run),
                on_stop=lambda: self._on_signal(run),
            )
        else:
            self._start_clock(run)
            self._runner.start(run.job, self._on_handler_end)

    def _on_signal(self, run: Run) -> None:
        """The worker has the signal too. Until it closes, it would take the job straight back."""
        with self._lock:
            time.wait_for(self._changed, lambda: self._closed is not None, _CLOSING_S)
        self._interrupt(run, "stop")

    def _start_clock(self, run: Run) -> None:
        limit = self._handlers.of(run.job).timeout
        if not limit:
            return
        with self._lock:
            if not run.why:
                run.timer = self._leases.call_later(limit, lambda: self._interrupt(run, "timeout"))

    def _interrupt(self, run: Run, why: str) -> None:
        with self._lock:
            if run.job.key not in self._running or (run.why and why != "lost"):
                return
            if why != "stop" and run.why != "timeout":
                run.timer()
                run.timer = self._leases.call_later(self._options.grace, lambda: self._abandon(run))
            run.why = why
        self._runner.interrupt(run.job)

    def _outlasts_grace(self, run: Run) -> bool:
        """The end of a cancelled job's lease starts its cleanup, which must follow its steps."""
        flow, limit = run.job._flow, self._handlers.of(run.job).timeout
        if run.why != "cancel" or flow is None or not flow.delays_cleanup:
            return False
        with self._lock:
            run.overtime += _OVERTIME_STEP_S
            if run.job.key not in self._running or (limit and run.overtime > limit):
                return False
            run.timer = self._leases.call_later(_OVERTIME_STEP_S, lambda: self._abandon(run))
        if run.overtime % _OVERTIME_REMINDER_S == _OVERTIME_STEP_S:
            log.warning("%r is cancelled, but its cleanup waits for a running step", run.job)
        return True

    def _abandon(self, run: Run) -> None:
        """Nothing can end a thread, so the worker goes on without it."""
        job = run.job
        if self._outlasts_grace(run):
            return
        run.keeps_slot = not self._runner.abandon(job)
        with self._lock:
            if self._running.pop(job.key, None) is None:
                return
            self._abandoned[job.key] = run
            run.drop_timer()
            if run.why != "lost":
                self._settle(job, self._verdict(run, JobTimeout(self._handlers.of(job).timeout)))
            self._changed.notify_all()
            count, slots = len(self._abandoned), self.slots
        message = (
            f"the handler of {job!r} is stuck: it did not stop within "
            f"{describe(self._options.grace)}. Abandoned handlers: {count}, usable slots: {slots}. "
            "With processes=True, or Django's --processes, the worker kills such handlers"
        )
        self.tell(Event("stuck", message, job=job))
        if slots == 0:
            self._give_back_waiting()
        self._go_on()

    def _give_back_waiting(self) -> None:
        with self._lock:
            unstarted = [*self._waiting, *self._runs.clear()]
            self._waiting.clear()
        for job in unstarted:
            self._settle(job, Verdict("returned", 0.0))

    def _on_lost(self, job: Job) -> None:
        with self._lock:
            run = self._running.get(job.key)
            if run is None and job in self._waiting:
                self._waiting.remove(job)
        if run is not None:
            self._interrupt(run, "lost")
        self._count("lease_lost", job, None)
        self._continue_run(job, deleted=False)
        self._start_waiting()
        self.feed.top_up()

    def _on_cancel(self, job: Job) -> None:
        """The server keeps the job's place in its group and its batch until the job is settled."""
        with self._lock:
            known, job._cancel_requested = job._cancel_requested, True
            if known or job._ended:
                return
            run = self._running.get(job.key)
            if run is None:
                rest: list[Job] = []
                if job in self._waiting:
                    self._waiting.remove(job)
                elif job.group is not None:
                    rest = self._runs.end(job, deleted=False)[1]
                for one in (job, *rest):
                    self._settle(one, Verdict("returned", 0.0))
                return
        self._interrupt(run, "cancel")

    def _on_handler_end(self, job: Job, error: BaseException | None) -> None:
        """Frees the handler's memory before its slot, however long the settlement takes."""
        failed = [(one, one._failure) for one in jobs_of(job) if one._failure is not None]
        summary = None if error is None else self._summarize(job, job, error)
        for one, failure in failed:
            one._failure = self._summarize(job, one, failure)
        if error is not None or failed or job._errors:
            job._free_frames(error, *(failure for _, failure in failed))
        is_error = isinstance(summary, Exception) and not isinstance(summary, Outcome)
        if is_error and self._owner.group_signal.has_program_ended():
            with contextlib.suppress(RuntimeError):  # Handlers have used up the threads.
                threading.Thread(target=self._excuse, args=(job, summary), daemon=True).start()
                return
        self._on_end(job, summary)

    def _excuse(self, job: Job, error: BaseException) -> None:
        """Ends a failed run, without a failure if the worker's signal may have hit its program."""
        run = self._running.get(job.key)
        if run is not None and self._owner.group_signal.excuses_error():
            self._on_signal(run)
            if run.why == "stop":
                log.warning("%r goes back, because the stop may have ended its program", job)
        self._on_end(job, error)

    def _summarize(self, call: Job, job: Job, error: BaseException) -> BaseException:
        """Logs a failure while error trackers can still read the variables of its frames."""
        run, error = self._running.get(call.key), or_postponed(error)
        if run is not None and not run.why and not isinstance(error, Outcome):
            job._was_logged = self._verdict(run, error).kind == "failed"
            if job._was_logged:
                with contextlib.suppress(Exception):  # A broken log handler must not keep the job.
                    log_failure(job, error, with_stack=True)
        return summary_of(error, keeps_original=self._options.on_event is not None)

    def _on_end(self, job: Job, error: BaseException | None) -> None:
        run = self._running.get(job.key) if isinstance(error, Snooze) else None
        if run is not None and run.why == "timeout":
            self._warnings.warn("snooze_after_timeout", job.queue)
        with self._lock:
            run = self._running.pop(job.key, None)
            self._abandoned.pop(job.key, None)
            if run is not None:
                run.drop_timer()
                # The server accepts finished work until it hands the job out again.
                if run.why != "lost" or (error is None and not job._skipped_after_cancel):
                    # Under the lock, so that close() waits for the outcome.
                    self._settle(job, self._verdict(run, error))
            if not self._running:
                self._changed.notify_all()
        self._go_on()

    def _go_on(self) -> None:
        """A slot may be free."""
        self._start_waiting()
        self._top_up_soon()
        if self._closed is None:
            return
        with self._lock:
            last = self._closed.is_set() and not self._running
        if last:
            deadline = time.monotonic() + SETTLE_S
            threading.Thread(target=self.finish_if_idle, args=(deadline,), daemon=True).start()

    def _top_up_soon(self) -> None:
        """Short jobs share a message. The server refills half of the slots while the rest run."""
        self._freed += 1  # A lost update only changes the size of a message.
        is_due = 2 * self._freed >= self._options.concurrency + self._options.prefetch
        if is_due or self._closed is not None or isinstance(self._runner, Processes):
            self._top_up()
        elif not self._can_wait_for_delete():
            self._runner.after_burst(self._top_up)

    def _can_wait_for_delete(self) -> bool:
        """Prefetched jobs keep the slots busy. A delete's result tops up only its own feed."""
        return bool(self._waiting) and self._settler.is_deleting and isinstance(self.feed, Feed)

    def _top_up(self) -> None:
        self._freed = 0
        self.feed.top_up()

    def _verdict(self, run: Run, error: BaseException | None) -> Verdict:
        job = run.job
        if job._buried_by is not None:
            return Verdict("buried", None, job._buried_by)
        if job._ending is not None and job._ending.mode:
            is_suspended = job._ending.mode == COMPLETE_SUSPEND
            return Verdict("suspended") if is_suspended else Verdict("buried", None, error)
        if error is None and job._skipped_after_cancel and self._leases.was_overdue(job):
            return Verdict("returned", 0.0)  # It may have left the job to another worker.
        if error is None or isinstance(error, Outcome):
            return verdict_of(error, stopping=False)
        if run.why == "timeout":
            limit = self._options.timeout_limit
            is_last = limit is not None and job.failures + 1 >= limit.attempts_max
            timeout = JobTimeout(self._handlers.of(job).timeout)
            return Verdict("buried" if is_last else "failed", None, timeout, is_last)
        # A job does not pay for an overdue renewal, but it does for an error in its handler.
        gave_up = job._gave_up_step or isinstance(error, (HandlerCancelled, asyncio.CancelledError))
        is_blameless = run.why == "stop" or (gave_up and self._leases.was_overdue(job))
        return verdict_of(error, stopping=is_blameless)

    def _settle(self, job: Job, verdict: Verdict) -> None:
        job._ended = True
        self._leases.settling(job)
        if job._cancel_requested:
            verdict = Verdict("returned", 0.0)
        elif verdict.kind == "suspended":
            self._steps.keep(job)
        self._settler_of(job).settle(job, verdict)

    def _settler_of(self, job: Job) -> Settler:
        return self._settler

    def _on_settled(self, job: Job, verdict: Verdict, error: HoldfastError | None) -> None:
        if error is None or error.reason in LEASE_ENDED:
            self._leases.remove(job)
        else:
            self._leases.drop(job)
        kind = verdict.kind if error is None else "lease_lost"
        if job._cancel_requested:  # The server has ended it, and responds with JOB_NOT_FOUND.
            kind, error = "cancelled", None
        if kind == "done" and job._keeps_record:
            warn_if_lost(self._warnings, job.queue, job._follow_ups.result_beside(job._result))
        limit = self._options.timeout_limit
        if limit and kind == "buried" and isinstance(verdict.error, JobTimeout):
            limit.on_burial(job, verdict.error)
        self._count(kind, job, error or original_of(verdict.error))
        self._continue_run(job, deleted=kind == "done")

    def _continue_run(self, job: Job, deleted: bool) -> None:
        if job.group is None:
            return
        with self._lock:
            following, rest = self._runs.end(job, deleted)
            if following is not None:
                self._waiting.appendleft(following)
            for one in rest:
                self._settle(one, Verdict("returned", 0.0))
        self._start_waiting()

    def _on_progress(self) -> None:
        self.feed.top_up()

    def _count(self, kind: str, job: Job, error: BaseException | None) -> None:
        with self._lock:
            self._counts["lost" if kind in ("lease_lost", "cancelled") else kind] += 1
        listener, level = self._options.on_event, logging.DEBUG
        if kind in ("lease_lost", "buried") or isinstance(error, Postponed):
            level = logging.WARNING
        if listener is None and not log.isEnabledFor(level):
            return
        message = (
            f"{job!r}: {kind.replace('_', ' ')}{'' if error is None else ': ' + message_of(error)}"
        )
        log.log(level, message)
        tell(listener, Event(kind, message, job=job, error=error))

    # --- The end, in the owner's order of steps. Deadlines are by time.monotonic.

    def begin_to_close(self, closed: threading.Event, deadline: float) -> None:
        """Starts no more jobs. closed: the owner sets it when its close() returns."""
        with self._lock:
            self._closed = closed
            self._changed.notify_all()
        self._give_back_waiting()
        self._top_up()  # The caller may block the loop on which one is due.
        for settler in self._settlers:
            settler.completer.give_up_at = deadline

    def wait_for_handlers(self, deadline: float) -> bool:
        with self._lock:
            timeout = max(deadline - time.monotonic(), 0)
            return time.wait_for(self._changed, lambda: not self._running, timeout)

    def stop_handlers(self) -> None:
        for run in list(self._running.values()):
            self._interrupt(run, "stop")

    def wait_for_settlers(self, deadline: float) -> None:
        for settler in self._settlers:
            settler.wait(max(deadline - time.monotonic(), 0))

    def finish_if_idle(self, deadline: float) -> int:
        """Returns how many handlers still run. The last one calls it again, perhaps much later."""
        with self._lock:
            if self._running or self._finished:
                return len(self._running)
            self._finished = True
        self.wait_for_settlers(deadline)
        self._leases.close()
        self._owner.finished()
        return 0
