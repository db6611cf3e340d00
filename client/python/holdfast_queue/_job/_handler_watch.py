"""Warns of a handler that leaves asyncio tasks running, or that waits for its own worker.

A wrapper around the loop's create_task sees who creates each task. It is not a task factory,
because a loop has only one, which programs set and inspect. Only tasks of the program's own code
count, because libraries such as connection pools start tasks that are meant to outlive the job.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import os
import sys
import threading
import weakref
from collections.abc import Iterable
from types import FrameType
from typing import Any, Callable

from .._model._errors import HoldfastError
from .._model._protocol import PACKAGE
from .._model._warnings import Warnings
from ._outcomes import Skip, running_watch
from ._run import inside_step
from ._watched_task import WatchedTask

_STANDARD_LIBRARY = os.path.dirname(os.path.dirname(asyncio.__file__)) + os.sep
# Their functions, such as gather and create_task, create tasks for their caller.
_STARTERS = ("asyncio.tasks", "asyncio.taskgroups")
_AWAIT_DEPTH_MAX = 100

_current: contextvars.ContextVar[HandlerWatch | None] = running_watch


def _package_of(function: Any) -> str:
    while isinstance(function, functools.partial):
        function = function.func
    return str(getattr(function, "__module__", "")).partition(".")[0]


def _is_of_program(frame: FrameType, handler: object) -> bool:
    """The handler's own package belongs to the program, even if it is installed."""
    package = str(frame.f_globals.get("__name__")).partition(".")[0]
    path = frame.f_code.co_filename
    if package == PACKAGE:
        return False
    if "site-packages" in path or "dist-packages" in path:
        return package == _package_of(handler)
    return not path.startswith(_STANDARD_LIBRARY)


def _creator(frame: FrameType | None) -> FrameType | None:
    """frame: the caller of the loop's create_task."""
    while frame is not None and frame.f_globals.get("__name__") in _STARTERS:
        frame = frame.f_back
    return frame


def _is_cancelling(task: Any) -> bool:
    if hasattr(task, "cancelling"):
        return bool(task.cancelling())
    # Before Python 3.11, cancel() marks only the innermost future that the task awaits.
    for _ in range(_AWAIT_DEPTH_MAX):
        marks = (getattr(task, name, False) for name in ("_must_cancel", "_cancel_requested"))
        if task.cancelled() or any(marks):
            return True
        if (task := getattr(task, "_fut_waiter", None)) is None:
            break
    return False


def _no_task() -> None:
    return None


class HandlerWatch:
    """Watches one attempt. Contexts can outlive the job, so it must not hold the job's body."""

    def __init__(
        self, warnings: Warnings, queue: str, share_slots: Callable[[str, str], bool]
    ) -> None:
        """share_slots: whether the worker runs the jobs of two queues in the same slots."""
        self._warnings = warnings
        self._queue = queue
        self._share_slots = share_slots
        self.handler: object = None  # while it runs
        self.thread = 0  # on which the handler was called
        self.is_workflow = False
        self.main_task: Callable[[], asyncio.Task[Any] | None] = _no_task  # that awaits it
        self._tasks: dict[asyncio.Task[Any], tuple[str, int]] = {}  # with their files and lines
        self.loose_enqueue = ""  # the queue of a job that a replay would add again
        self.loose_send = ""  # the name of a message that a replay would send again
        self.dropped_outcome = ""  # a sentence about an outcome that was not raised
        self._has_skipped_branch = False
        self._is_done = False
        self._errors: set[weakref.ref[BaseException]] = set()

    def begin(self, handler: object, *, has_steps: bool) -> None:
        """Call it in the handler's context."""
        self.is_workflow |= has_steps
        self.handler, self.thread = handler, threading.get_ident()
        _current.set(self)

    def enter_task(self) -> None:
        """The running task awaits the handler."""
        if (task := asyncio.current_task()) is not None:
            self.main_task = weakref.ref(task)

    def tasks(self) -> list[asyncio.Task[Any]]:
        """The handler's task, and those that it has created."""
        return list(filter(None, (self.main_task(), *self._tasks)))

    def end(self) -> list[BaseException]:
        """Returns the errors of note_error that still exist."""
        self.handler = None
        return [error for one in self._errors.copy() if (error := one()) is not None]

    def warn(self, code: str, detail: str) -> None:
        self._warnings.warn(code, self._queue, detail)

    def note_error(self, error: BaseException) -> None:
        self._errors.add(weakref.ref(error, self._errors.discard))

    def job_done(self, *, skipped: bool, swallowed: str) -> None:
        """swallowed: the type of an exception that middleware has caught, or ""."""
        self._is_done = True
        if swallowed and not skipped:
            self._warnings.warn("error_swallowed", self._queue, f"The error was {swallowed}.")
        elif self.dropped_outcome and not skipped:
            self.warn("error_swallowed", self.dropped_outcome)
        for task, (path, line) in self._tasks.copy().items():
            if not task.done() and not _is_cancelling(task):
                in_branch = skipped and self._has_skipped_branch
                code = "skip_in_branch" if in_branch else "work_left_running"
                self._warnings.warn(code, self._queue, f"A task from {path}:{line} has not ended.")
                return

    def note_late(self, what: str) -> None:
        """The job was used after its end, which reveals work on threads too."""
        if self._is_done:
            self.warn("work_left_running", f"A job reported {what} after its end.")

    def creator_in_program(self, caller: FrameType | None) -> FrameType | None:
        frame = None if self.handler is None else _creator(caller)
        return frame if frame is not None and _is_of_program(frame, self.handler) else None

    def note_task(self, task: asyncio.Task[Any], creator: FrameType) -> None:
        self._tasks[task] = (creator.f_code.co_filename, creator.f_lineno)
        kind = asyncio.Task if type(task) is WatchedTask else type(task)  # This is no await.
        kind.add_done_callback(task, self._forget)

    def note_wait(self, queue: str) -> None:
        if self.handler is not None and self._share_slots(self._queue, queue):
            self._warnings.warn("wait_for_own_worker", queue, f"A handler of {self._queue} waits.")

    def _forget(self, task: asyncio.Task[Any]) -> None:
        del self._tasks[task]
        # task.exception() would keep asyncio from logging an error that nobody has retrieved.
        self._has_skipped_branch |= isinstance(getattr(task, "_exception", None), Skip)


def current_watch() -> HandlerWatch | None:
    return _current.get()


def watch_in(context: contextvars.Context) -> HandlerWatch | None:
    return context.get(_current)


def note_wait(queue: str) -> None:
    """The caller, which may be a handler, waits for an unfinished job of this queue."""
    if (watch := _current.get()) is not None:
        watch.note_wait(queue)


def note_enqueue(queue: object, specs: Iterable[Any]) -> None:
    """The caller, which may be a handler, adds these jobs."""
    watch = _current.get()
    if watch is None or watch.loose_enqueue or watch.handler is None or inside_step.get()[0]:
        return
    # A key without its own window may end before the replay.
    if not all(spec.dedup_key and spec.HasField("dedup_window") for spec in specs):
        watch.loose_enqueue = str(queue)


def note_send(name: str) -> None:
    """The caller, which may be a handler, sends a message without an id."""
    watch = _current.get()
    if watch is not None and watch.handler is not None and not inside_step.get()[0]:
        watch.loose_send = name


def note_error(error: BaseException) -> None:
    """The error is among its own `results`. That cycle would keep a handler that catches it."""
    if isinstance(error, HoldfastError) and (watch := _current.get()) is not None:
        watch.note_error(error)


class _TaskCreator:
    """Stands in for one loop's create_task, and passes all arguments on to it."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop

    def __call__(self, *arguments: Any, **options: Any) -> asyncio.Task[Any]:
        loop, watch = self._loop, _current.get()
        creator = None if watch is None else watch.creator_in_program(sys._getframe().f_back)
        task: asyncio.Task[Any]
        if creator and watch and watch.is_workflow and loop.get_task_factory() is None:
            task = WatchedTask(*arguments, loop=loop, **options)
        else:  # Looked up each time, because tracers may patch the loop's class later.
            task = type(loop).create_task(loop, *arguments, **options)
        origin = getattr(task, "_source_traceback", None)
        if origin and origin[-1].filename == __file__:  # Debug mode names the task's creator.
            del origin[-1]
        if creator and watch:
            watch.note_task(task, creator)
        return task


def watch_tasks(loop: asyncio.AbstractEventLoop) -> None:
    """Does nothing if the program has replaced the loop's create_task, or if that is impossible."""
    if "create_task" not in (attributes := getattr(loop, "__dict__", {})):
        attributes["create_task"] = _TaskCreator(loop)


def unwatch_tasks(loop: asyncio.AbstractEventLoop) -> None:
    if type(loop.create_task) is _TaskCreator:
        del vars(loop)["create_task"]
