"""Runs one job through its middleware and its handler, in any mix of `def` and `async def`.

A step written with `def` runs on a thread, and its run() blocks until the inner steps have ended.
A step written with `async def` runs on the event loop, and its run() is awaited. Whatever a step
returns is then run to its end too, so a decorator or a lambda cannot hide a coroutine.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import inspect
import os
import threading
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from types import CodeType
from typing import Any, Callable, NoReturn

from . import _dropped
from ._job import Job
from ._loop import Loop, OnResult, Task


@dataclass(frozen=True)
class Step:
    """A middleware, or as the last step the handler.

    is_async: it is written with `async def`. hidden: the code of an `async def` that it decorates.
    """

    function: Callable[..., Any]
    is_async: bool
    hidden: CodeType | None = None


class _Ended:
    """The result of coroutines that have ended, for a `def` middleware that goes on to await it."""

    def __await__(self) -> Generator[None, None, None]:
        yield from ()


def _is_pending(result: object) -> bool:
    if result is None or isinstance(result, _Ended):
        return False
    return inspect.isawaitable(result) or isinstance(result, concurrent.futures.Future)


def _is_lazy(result: object) -> bool:
    """Whether the work happens only when somebody iterates over the result, or enters it."""
    if isinstance(
        result, (contextlib.AbstractContextManager, contextlib.AbstractAsyncContextManager)
    ):
        result = getattr(result, "gen", None)
    return inspect.isgenerator(result) or inspect.isasyncgen(result) or isinstance(result, map)


def _leave_fork(error: BaseException | None) -> NoReturn:
    """Ends a child that a handler has forked. Otherwise it would go on to settle the job."""
    code = error.code if isinstance(error, SystemExit) else error
    os._exit(code if isinstance(code, int) else int(code is not None))


def on_new_thread(function: Callable[[], None]) -> None:
    threading.Thread(target=function, name="holdfast-handler", daemon=True).start()


class Chain:
    """One attempt at a job. Call one of run, start and run_async, once. cancel is thread-safe."""

    def __init__(
        self,
        steps: Sequence[Step],
        job: Job,
        find_loop: Callable[[], Loop] | None = None,
        on_thread: Callable[[Callable[[], None]], None] | None = None,
    ) -> None:
        """Without find_loop and on_thread, it stays on the caller's thread wherever it can."""
        self._steps = steps
        self._job = job
        self._find_loop = find_loop
        self._on_thread = on_thread
        self._pid = os.getpid()
        self._loop_thread: int | None = None
        self._tasks: list[tuple[int, Task]] = []  # with their steps, the outermost first
        self._open: set[object] = set()  # calls of run() that have not ended
        self._dropped: list[str] = []
        self._cancelled = False
        self._fault: BaseException | None = None  # no middleware can turn this into a success
        self.loop: Loop | None = None

    @property
    def blocked(self) -> bool:
        """Whether the event loop has failed to react to cancel() so far."""
        return any(task.blocked for _, task in self._tasks)

    def run(self) -> None:
        """Blocks until the job has ended. Raises what the outermost step raises."""
        self._call(0)
        self._check()

    def start(self, on_result: OnResult) -> None:
        """The same in the background, for a chain whose first step is async."""
        self._start_task(0, self.run_async(), on_result)

    async def run_async(self) -> None:
        await self._call_async(0)
        self._check()

    def cancel(self) -> None:
        """Cancels the coroutines. A step on a thread has to watch job.cancelled."""
        self._cancelled = True
        self._cancel_from(0)

    def _cancel_from(self, first: int) -> None:
        for index, task in list(self._tasks):
            if index >= first and not task.done:
                task.cancel()
                return

    def _check(self) -> None:
        if self._fault is not None:
            raise self._fault
        if self._dropped:
            raise RuntimeError(
                f"{self._dropped[0]} never ran: its decorator must return or await the coroutine"
            )
        if self._open:
            raise RuntimeError(
                "a middleware returned before its run() had ended; in an `async def`, "
                "write `await run()`"
            )

    def _invoke(self, index: int) -> Any:
        function, hidden = self._steps[index].function, self._steps[index].hidden
        if hidden is not None:
            _dropped.watch(hidden, self._dropped)
        last = index + 1 == len(self._steps)
        try:
            result = function(self._job) if last else function(self._job, self._inner(index + 1))
        except BaseException as error:
            if os.getpid() != self._pid:
                _leave_fork(error)
            raise
        if os.getpid() != self._pid:
            _leave_fork(None)
        return result

    def _inner(self, index: int) -> Callable[[], Any]:
        """The run() of the middleware before this step."""

        async def awaited(call: object) -> Any:
            try:
                return await self._call_async(index)
            finally:
                self._open.discard(call)

        def run() -> Any:
            call = object()
            self._open.add(call)
            if threading.get_ident() == self._loop_thread:
                return awaited(call)
            try:
                return self._call(index)
            finally:
                self._open.discard(call)

        return run

    def _accept(self, result: Any) -> Any:
        if result is not None and _is_lazy(result):
            self._fault = TypeError(
                f"a handler or middleware returned a {type(result).__name__}, whose code has not "
                "run; write it without `yield`"
            )
            raise self._fault
        return result

    # --- On a thread.

    def _call(self, index: int) -> Any:
        result = self._invoke(index)
        if not _is_pending(result):
            return self._accept(result)
        if self.loop is None and self._find_loop is None:
            try:
                result = asyncio.run(self._finish(index, result))
            finally:
                self.loop = self._loop_thread = None
        else:
            ended: concurrent.futures.Future[Any] = concurrent.futures.Future()
            self._start_task(index, self._finish(index, result), lambda *two: ended.set_result(two))
            result, error = ended.result()
            if error is not None:
                raise error
        return _Ended() if result is None else result

    def _start_task(self, index: int, work: Any, on_result: OnResult) -> None:
        def note(result: Any, error: BaseException | None) -> None:
            if self._cancelled and isinstance(error, asyncio.CancelledError):
                self._fault = error
            on_result(result, error)

        if self.loop is None:
            assert self._find_loop is not None
            self.loop = self._find_loop()
        task = self.loop.start(self._job.id, work, note)
        self._tasks.append((index, task))
        self._tasks.sort(key=lambda entry: entry[0])
        if self._cancelled:
            task.cancel()

    # --- On the event loop.

    def _enter_loop(self) -> None:
        self._loop_thread = threading.get_ident()
        if self.loop is None:
            self.loop = Loop(asyncio.get_running_loop())

    async def _call_async(self, index: int) -> Any:
        self._enter_loop()
        stays = self._on_thread is None and index + 1 == len(self._steps)
        if self._steps[index].is_async or stays:
            return await self._finish(index, self._invoke(index))
        return await self._finish(index, await self._invoke_on_thread(index))

    async def _finish(self, index: int, result: Any) -> Any:
        self._enter_loop()
        try:
            if self._cancelled and inspect.iscoroutine(result):
                result.close()  # The job may have gone to another worker while the loop was busy.
                raise asyncio.CancelledError
            while _is_pending(result):
                is_future = isinstance(result, concurrent.futures.Future)
                result = await (asyncio.wrap_future(result) if is_future else result)
        except asyncio.CancelledError as error:
            if self._cancelled and index + 1 == len(self._steps):
                self._fault = error
            raise
        return self._accept(result)

    async def _invoke_on_thread(self, index: int) -> Any:
        """A thread cannot be cancelled, so this waits for it in any case."""
        ended: concurrent.futures.Future[Any] = concurrent.futures.Future()
        context = contextvars.copy_context()

        def invoke() -> None:
            try:
                ended.set_result((context.run(self._invoke, index), None))
            except BaseException as error:
                ended.set_result((None, error))

        (self._on_thread or on_new_thread)(invoke)
        waiting = asyncio.wrap_future(ended)
        cancelled = False
        while not waiting.done():
            try:
                await asyncio.shield(waiting)
            except asyncio.CancelledError:
                cancelled = True
                self._cancel_from(index + 1)
        result, error = waiting.result()
        if error is not None:
            raise error
        if cancelled and inspect.iscoroutine(result):
            result.close()
            raise asyncio.CancelledError
        return result
