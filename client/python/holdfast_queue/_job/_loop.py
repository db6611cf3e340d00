"""The event loop on which the coroutines of handlers run."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import threading
from collections.abc import Collection, Coroutine
from typing import Any, Callable, Optional

from .._model import _real_time as time
from .._model._events import Event
from ._handler_watch import unwatch_tasks, watch_tasks

log = logging.getLogger("holdfast_queue")

_BEAT_S = 1.0
_BLOCKED_S = 5.0  # worth a warning
OnResult = Callable[[Any, Optional[BaseException]], None]


class Loop:
    """Thread-safe. Survives whatever its coroutines raise."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop | None,
        tell: Callable[[Event], None] | None = None,
        *,
        watches_tasks: bool = False,
    ) -> None:
        """loop: the program's. None: creates one, on a daemon thread.

        watches_tasks: each HandlerWatch sees its handler's tasks, until close().
        """
        self.is_own = loop is None
        self._loop = loop or asyncio.new_event_loop()
        if self.is_own and isinstance(self._loop, asyncio.BaseEventLoop):
            vars(self._loop)["time"] = time.monotonic  # A frozen clock would stop its timers.
        self._tell = tell
        self._watches_tasks = watches_tasks
        self._closing = False
        self._lock = threading.RLock()
        self._starts: list[tuple[Any, ...]] = []  # a context, and the arguments of _start
        self._reporter: int | None = None  # the loop's thread, while it calls an on_result
        # Only the loop's thread uses these.
        self._tasks: dict[asyncio.Task[Any], int] = {}  # with the ids of their jobs
        self._seen: set[int] = set()  # jobs that ran on the loop since the last beat
        self._beating = False
        if self.is_own:
            threading.Thread(target=self._run, name="holdfast-loop", daemon=True).start()

    def start(self, job_id: int, work: Coroutine[Any, Any, Any], on_result: OnResult) -> Task:
        """Runs `work` with the caller's context variables. on_result is called exactly once."""
        task = Task(self._loop)
        try:
            with self._lock:  # No cancel() may reach the loop before its task's start.
                self._starts.append((contextvars.copy_context(), task, job_id, work, on_result))
                # Each wake-up costs a system call and the GIL, so a burst shares one.
                if len(self._starts) == 1 or self._loop.is_closed():
                    is_awake = threading.get_ident() == self._reporter
                    call = self._loop.call_soon if is_awake else self._loop.call_soon_threadsafe
                    call(self._start_all)
        except RuntimeError as closed:
            for *_, unstarted, report in self._take_starts():
                unstarted.close()
                report(None, closed)
        return task

    def _take_starts(self) -> list[tuple[Any, ...]]:
        with self._lock:
            starts, self._starts = self._starts, []
        return starts

    def _start_all(self) -> None:
        starts = iter(self._take_starts())
        try:
            for context, *arguments in starts:
                context.run(self._start, *arguments)
        finally:  # A task factory's error, or a KeyboardInterrupt, must not drop the others.
            for context, *arguments in starts:
                self._loop.call_soon(self._start, *arguments, context=context)

    def close(self) -> None:
        """Ends a loop that it has created, once its tasks have ended."""
        self._watches_tasks = False
        with contextlib.suppress(RuntimeError):  # It has ended already.
            if self.is_own:
                self._loop.call_soon_threadsafe(self._close)
            else:
                self._loop.call_soon_threadsafe(unwatch_tasks, self._loop)

    def _close(self) -> None:
        self._closing = True
        if not self._tasks:
            self._loop.stop()

    def _run(self) -> None:
        # A handler can leave run_forever with loop.stop(), or with sys.exit() in one of its tasks.
        while self._tasks or not self._closing:
            try:
                self._loop.run_forever()
            except (SystemExit, KeyboardInterrupt) as error:
                log.warning("a task of a handler raised %r; the worker goes on", error)
        self._loop.close()

    def _start(
        self, handle: Task, job_id: int, work: Coroutine[Any, Any, Any], on_result: OnResult
    ) -> None:
        def ended(task: asyncio.Task[Any]) -> None:
            work.close()  # if it was cancelled before its first step
            del self._tasks[task]
            handle.has_ended, handle.task = True, None  # The task's traceback leads to the handle.
            if self._closing:
                self._close()
            self._reporter = threading.get_ident()
            try:
                on_result(*outcome_of(task))
            finally:
                self._reporter = None

        if self._watches_tasks:  # Each time, because another worker on this loop may have closed.
            watch_tasks(self._loop)
        handle.task = self._loop.create_task(_without_exit(work))
        handle.task.add_done_callback(ended)
        self._tasks[handle.task] = job_id
        self._seen.add(job_id)
        if self._tell is not None and not self._beating:
            self._beat(time.monotonic())

    def _beat(self, due: float) -> None:
        """Reports handlers that block the loop: the others wait for them."""
        now = time.monotonic()
        if now - due >= _BLOCKED_S and self._tell is not None:
            jobs = ", ".join(f"job {job_id}" for job_id in sorted(self._seen)[:5])
            message = (
                f"an `async def` handler blocked the event loop for {now - due:.0f} s; write it "
                f"with `def`, or call what blocks with asyncio.to_thread. It ran {jobs}"
            )
            self._tell(Event("blocked", message))
        self._seen = set(self._tasks.values())
        self._beating = bool(self._tasks)
        if self._beating:
            self._loop.call_later(_BEAT_S, self._beat, now + _BEAT_S)


class Task:
    """A coroutine that Loop.start has accepted.

    blocked: the loop has not taken up a call of cancel() yet.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self.task: asyncio.Task[Any] | None = None
        self.has_ended = False
        self.blocked = False

    @property
    def done(self) -> bool:
        task = self.task
        return self.has_ended if task is None else task.done()

    def cancel(self) -> None:
        """Thread-safe."""
        self.blocked = True
        try:
            self._loop.call_soon_threadsafe(self._cancel)
        except RuntimeError:
            pass  # The loop is closed, and the task with it.

    def _cancel(self) -> None:
        self.blocked = False
        if self.task is not None:
            # The task takes its first step before this, so it can wait for running futures.
            self._loop.call_soon(self.task.cancel)


def start_task(work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
    """Starts a task that cannot stop the running loop. Read its end with outcome_of."""
    task = asyncio.get_running_loop().create_task(_without_exit(work))
    task.add_done_callback(lambda _: work.close())  # if it was cancelled before its first step
    return task


def outcome_of(task: asyncio.Task[Any]) -> tuple[Any, BaseException | None]:
    """The result and the error of a task of start_task that has ended."""
    if task.cancelled():
        return None, asyncio.CancelledError()
    try:  # Unlike exception(), this makes the task drop its copy of the traceback.
        outcome: tuple[Any, BaseException | None] = task.result()
    except BaseException as error:
        return None, error
    return outcome


async def outlast(futures: Collection[asyncio.Future[Any]], on_cancel: Callable[[], Any]) -> bool:
    """Waits for all futures, even if this task is cancelled. Returns whether it was."""
    cancelled = False
    while not all(future.done() for future in futures):
        try:
            await asyncio.wait(futures)
        except asyncio.CancelledError:
            cancelled = True
            on_cancel()
    return cancelled


async def in_own_task(work: Coroutine[Any, Any, Any]) -> Any:
    """Awaits `work` in a new task, with a copy of the context. Passes each cancellation on."""
    task = start_task(work)
    await outlast([task], task.cancel)
    result, error = outcome_of(task)
    if error is not None:
        raise error
    return result


async def _without_exit(work: Coroutine[Any, Any, Any]) -> tuple[Any, BaseException | None]:
    """Returns the two exceptions with which a task would stop its whole loop."""
    try:
        return await work, None
    except SystemExit as error:
        return None, error
    except KeyboardInterrupt as error:
        if threading.current_thread() is threading.main_thread():
            raise  # It may be a real Ctrl-C.
        return None, error
