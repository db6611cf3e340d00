"""Scheduler: gives the tasks of a workflow their results one at a time, in the stored order.

    a task waits ──▶ the run's callbacks have all run ──▶ release the earliest result ──▶ (again)
                                  │ there is none
                                  ├ a step runs: look for new rows now and then
                                  └ else: unwind all tasks with Suspended

asyncio has no public way to ask whether tasks are blocked, so this reads `_ready` of the loop and
`_fut_waiter` of a task. For a loop without the first, it waits for a fixed number of iterations.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import heapq
import itertools
import threading
from collections.abc import Generator
from typing import Any, Callable

from .._model import _real_time as time
from .._model._steps import Alarm
from ._handler_watch import current_watch, watch_in
from ._journal import Journal
from ._loop import outlast
from ._outcomes import Suspended
from ._probes import works
from ._run import Run
from ._step_history import Position
from ._waits import AFTER_ALL, Wait

_ITERATIONS_MAX = 50  # of the loop, for one result to pass through nested tasks
_SCAN_MAX = 100  # callbacks; a busier loop counts as busy with this run
_POLL_MIN_S, _POLL_MAX_S = 0.05, 1.0
_RECHECK_S = 0.01
GRACE_S = 2.0  # for a task that awaits something else than steps, before the job is suspended
# Functions of asyncio in which a task waits for other tasks. It is safe to raise in the first ones.
_INTERRUPTIBLE = ("_wait", "Event.wait", "Queue.get", "Queue.put")
_THROTTLES = ("Lock.", "Semaphore.")
_JOINS = (*_INTERRUPTIBLE, *_THROTTLES, "wait_for", "TaskGroup.", "Condition.")
_TIMEOUTS = ("_release_waiter", "Timeout._on_timeout")


async def off_loop(function: Callable[[], None]) -> bool:
    """Runs it on a new thread, even if this task is cancelled. Returns whether it was."""
    ended = Alarm()

    def call() -> None:
        try:
            function()
        except BaseException as error:
            ended.set_exception(error)
        ended.ring()

    threading.Thread(target=call, name="holdfast-step", daemon=True).start()
    future = asyncio.wrap_future(ended)
    was_cancelled = await outlast([future], lambda: None)
    future.result()
    return was_cancelled


def _sees_callbacks() -> bool:
    loop: Any = asyncio.get_running_loop()
    context = contextvars.copy_context()
    (handle := loop.call_soon(int, context=context)).cancel()
    return handle in loop._ready.copy() and handle._context is context


def _waiter_of(task: Any) -> Any:
    """Without it, the task counts as busy outside a step, which only delays the suspension."""
    can_see = works("what a task awaits", lambda: hasattr(task, "_fut_waiter"))
    return getattr(task, "_fut_waiter", None) if can_see else None


def _waits_in(task: Any, functions: tuple[str, ...]) -> bool:
    """gather() counts as `_wait`."""
    if type(_waiter_of(task)).__name__ == "_GatheringFuture":
        return "_wait" in functions
    inner = task.get_coro()
    while hasattr(getattr(inner, "cr_await", None), "cr_await"):
        inner = inner.cr_await
    frame = getattr(inner, "cr_frame", None)
    is_asyncio = frame is not None and frame.f_globals.get("__package__") == "asyncio"
    return is_asyncio and inner.__qualname__.startswith(functions)


def _retrieve(task: Any) -> None:
    """Keeps asyncio from logging a suspension as an error that nobody has retrieved."""
    if isinstance(getattr(task, "_exception", None), Suspended):
        task.exception()


class Scheduler:
    """Belongs to one run and one loop. Only close() may be called from another thread."""

    def __init__(self, run: Run, journal: Journal, loop: asyncio.AbstractEventLoop) -> None:
        self._run, self._journal, self._loop = run, journal, loop
        self._ready = getattr(loop, "_ready", None)  # uvloop has none
        if self._ready is not None and not works("the callbacks of asyncio", _sees_callbacks):
            self._ready = None
        self._waiting: dict[asyncio.Future[None], tuple[Wait, Any]] = {}  # each with its task
        self._due: list[tuple[Position, int, asyncio.Future[None]]] = []  # a heap
        self._numbers = itertools.count()
        self._changes = run.changes
        self._next: asyncio.Handle | None = None
        self._idle_since = self._poll_at = 0.0
        self.stepping: set[object] = set()  # the tasks whose step is running
        self.releases = 0

    @property
    def busy_tasks(self) -> set[object]:
        return self.stepping.union(task for _, task in self._waiting.values())

    @property
    def has_branches(self) -> bool:
        return bool(self.busy_tasks) or len(self._other_tasks()) > 1

    def _has_callbacks(self) -> bool:
        if self._ready is None or len(self._ready) > _SCAN_MAX:
            return True
        watch = current_watch()
        # Other threads append to it.
        ready = self._ready.copy()
        return any(watch_in(one._context) is watch and not one.cancelled() for one in ready)

    def is_alone(self) -> bool:
        """Whether no other task of the run could ask for an earlier result."""
        if self._waiting or self._run.storing:
            return False
        return (self._ready is not None and not self._ready) or not self._has_callbacks()

    def wait(self, wait: Wait) -> Generator[Any, None, None]:
        """Returns after wait.take()."""
        future = self._loop.create_future()
        with self._run.lock:
            wait.enter()
            self._queue(future, wait)
            self._waiting[future] = wait, asyncio.current_task()
        self._poll_at = min(self._poll_at, time.monotonic() + _POLL_MIN_S)
        self.wake()
        try:
            yield from future
        except asyncio.CancelledError:
            with self._run.lock:
                self._waiting.pop(future, None)
                if all(wait is not other for other, _ in self._waiting.values()):
                    wait.leave()
            raise
        except BaseException as error:
            self._run.job._note_errors(error)
            raise

    def _queue(self, future: asyncio.Future[None], wait: Wait) -> None:
        if (position := wait.position()) is not None:
            heapq.heappush(self._due, (position, next(self._numbers), future))

    def wake(self) -> None:
        self._idle_since = 0.0
        if self._next is not None:
            self._next.cancel()
        self._next = self._loop.call_soon(self._turn, 0) if self._waiting else None

    def _turn(self, iterations: int) -> None:
        run = self._run
        if not self._waiting or run.has_ended:
            return
        if iterations < _ITERATIONS_MAX and self._has_callbacks():
            self._next = self._loop.call_soon(self._turn, iterations + 1)
            return
        with run.lock:
            if run.signal is not None or run.blocked:
                self._unwind()
            elif not run.storing and self._release():
                self.wake()
            elif run.running:
                self._poll()
                self._next = self._loop.call_later(_POLL_MIN_S, self._turn, 0)
            elif self._has_other_work():
                self._next = self._loop.call_later(_RECHECK_S, self._turn, 0)
            else:
                self._warn_of_timeouts()
                self._unwind()

    def _release(self) -> bool:
        """New steps start together, after all stored results. Returns False if nothing is due."""
        if self._changes != self._run.changes:
            self._changes, self._due = self._run.changes, []
            for future, (wait, _) in self._waiting.items():
                self._queue(future, wait)
        has_released = False
        while self._due:
            position, _, future = heapq.heappop(self._due)
            if not future.done():
                self._waiting.pop(future)[0].take()
                future.set_result(None)
                has_released = True
                if position != AFTER_ALL:
                    self.releases += 1
                    break
        return has_released

    def _poll(self) -> None:
        """A long step must not hold up the children, timers and messages of other branches."""
        run, job = self._run, self._run.job
        if not self._journal.is_idle or time.monotonic() < self._poll_at:
            return

        def poll(job: object) -> None:  # The argument keeps the job.
            try:
                self._journal.flush(starts=True, reads=True)
            finally:
                with run.lock:
                    run.running -= 1

        self._poll_at = time.monotonic() + _POLL_MAX_S
        with contextlib.suppress(RuntimeError):  # The system has no thread left.
            threading.Thread(target=poll, args=(job,), name="holdfast-step", daemon=True).start()
            run.running += 1

    def _other_tasks(self) -> list[Any]:
        busy, watch = self.busy_tasks, self._run.watch
        tasks = [] if watch is None else watch.tasks()
        return [t for t in tasks if t not in busy and not t.done() and t.get_loop() is self._loop]

    def _has_other_work(self) -> bool:
        """Whether a task awaits something outside a step, and may soon go on to its next one."""
        if all(
            isinstance(_waiter_of(task), asyncio.Task) or _waits_in(task, _JOINS)
            for task in self._other_tasks()
        ):
            return False
        self._idle_since = self._idle_since or time.monotonic()
        if time.monotonic() < self._idle_since + GRACE_S:
            return True
        self._run.warn("branch_outside_step", "")
        return False

    def _warn_of_timeouts(self) -> None:
        """Those of wait_for(), wait() and timeout() end with this run, so they would never fire."""
        for timer in getattr(self._loop, "_scheduled", [])[-_SCAN_MAX:]:
            is_timeout = getattr(timer._callback, "__qualname__", "") in _TIMEOUTS
            if is_timeout and watch_in(timer._context) is self._run.watch:
                detail = "A timeout of asyncio ends with the run; use timeout= or job.timer."
                self._run.warn("branch_outside_step", detail)

    def _unwind(self) -> None:
        """Also raises in gather() and wait(), which would hand the exception over as a value."""
        signal = self._run.signal or Suspended
        for task in self._other_tasks():
            task.add_done_callback(_retrieve)
            waiter = _waiter_of(task)
            self._run.is_throttled |= _waits_in(task, _THROTTLES)
            if waiter is not None and not waiter.done() and _waits_in(task, _INTERRUPTIBLE):
                # After the waiting tasks, so that inner `finally` blocks run first.
                self._loop.call_soon(self._interrupt, waiter, signal)
        self.note_blocked()
        for future, (_, task) in self._waiting.items():
            task.add_done_callback(_retrieve)
            if not future.done():
                future.set_exception(signal())
        self._waiting.clear()

    @staticmethod
    def _interrupt(waiter: asyncio.Future[Any], signal: Callable[[], BaseException]) -> None:
        if not waiter.done():
            waiter.set_exception(signal())

    def note_blocked(self) -> None:
        waits = (wait for wait, _ in self._waiting.values())
        self._run.blocked += [wait for wait in waits if wait.position() is None]

    def close(self) -> None:
        """Cancels the tasks that still wait, such as the losers of a race."""
        is_here = asyncio._get_running_loop() is self._loop
        for _, task in self._waiting.values():
            if is_here:
                task.cancel()
            elif not self._loop.is_closed():
                self._loop.call_soon_threadsafe(task.cancel)
        self._waiting.clear()
        self._due.clear()
        self._next = None
