"""Runs one job through its middleware and its handler, in any mix of `def` and `async def`.

A step written with `def` runs on a thread, and its run() blocks until the inner steps have ended.
A step written with `async def` runs on the event loop, and its run() is awaited. Whatever a step
returns is then run to its end too, so a decorator, a lambda or a list cannot hide a coroutine.

The chain succeeds only if the handler has run to its end uncancelled, or if a step says Skip. The
job's result is what the handler returns, unless a middleware returns something other than None.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import os
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from types import CodeType
from typing import Any, Callable, NoReturn

from .._job import _flow_parts  # noqa: F401
from .._job._handler_watch import HandlerWatch
from .._job._job import Job
from .._job._loop import Loop, OnResult, Task, outlast
from .._job._outcomes import HandlerCancelled, Outcome, Skip, as_outcome, decisive, leaves
from .._job._results import encode_result
from .._job._step_rows import ChildFailed
from .._model import _steps
from . import _dropped
from ._interruptions import Interruptions
from ._returned_work import Ended, ReturnedWork, is_pending


@dataclass(frozen=True)
class Step:
    """A middleware, or as the last step the handler.

    is_async: it is written with `async def`. hidden: the code of an `async def` that it decorates.
    is_typed: the handler has a TypedQueue, or declares Job[data_type].
    """

    function: Callable[..., Any]
    is_async: bool
    hidden: CodeType | None = None
    is_typed: bool = False
    data_type: Any = Any

    def declare_types(self, job: Job) -> None:
        if self.is_typed:
            job._is_typed, job._data_type = True, self.data_type

    @property
    def name(self) -> str:
        return getattr(self.function, "__name__", type(self.function).__name__)


def _is_unforgivable(error: BaseException) -> bool:
    """Whether the error is or holds a cancellation, or anything that keeps the job."""
    kinds = (Outcome, ChildFailed, asyncio.CancelledError, HandlerCancelled)
    return any(isinstance(one, kinds) and not isinstance(one, Skip) for one in leaves(error))


def _on_new_thread(function: Callable[[], None]) -> None:
    threading.Thread(target=function, name="holdfast-handler", daemon=True).start()


class Chain:
    """One attempt at a job. Call one of run, start and run_async, once. cancel is thread-safe."""

    def __init__(
        self,
        steps: Sequence[Step],
        job: Job,
        find_loop: Callable[[], Loop] | None = None,
        on_thread: Callable[[Callable[[], None]], None] | None = None,
        watch: HandlerWatch | None = None,
    ) -> None:
        """Without find_loop and on_thread, it stays on the caller's thread wherever it can."""
        self._steps = steps
        self._job = job
        steps[-1].declare_types(job)
        self._argument: Any = job  # what the steps get
        self._find_loop = find_loop
        self._on_thread = on_thread
        self._watch = watch
        self._raised = ""  # the type of the last exception, unless a step has begun since
        self._pid = os.getpid()
        self._loop_thread: int | None = None
        self._tasks: list[tuple[int, Task]] = []  # with their steps, the outermost first
        self._open: list[int] = []  # the steps that run() has called and that have not ended
        self._dropped: list[str] = []
        self._cancelled = False
        self._interruptions = Interruptions()
        self._handled = False  # the handler has ended, or a step has said Skip
        self._skipped = False  # a step has said Skip, and nothing has overruled it
        self._fault: BaseException | None = None  # fails the job, even if a middleware catches it
        self._result: Any = None
        self._names_before: dict[int, int] = {}  # by step: the names that the workflow had used
        self.loop: Loop | None = None

    @property
    def blocked(self) -> bool:
        """Whether the event loop has failed to react to cancel() so far."""
        return any(task.blocked for _, task in self._tasks)

    def run(self) -> None:
        """Blocks until the job has ended. Raises what the outermost step raises."""
        try:
            with contextlib.suppress(Skip):
                contextvars.copy_context().run(self._call, 0)  # The next job must not see changes.
            self._check()
        except BaseException as error:
            flow = self._job._flow
            if flow is None or (final := _steps.run(flow.end(error))) is error:
                raise
            raise final or error from None
        if (flow := self._job._flow_at_end()) and (final := _steps.run(flow.end(None))) is not None:
            raise final
        self._succeed()

    def start(self, on_result: OnResult) -> None:
        """The same in the background, for a chain whose first step is async."""
        self._start_task(0, self.run_async(), on_result)

    async def run_async(self) -> None:
        try:
            with contextlib.suppress(Skip):
                await self._call_async(0)
            self._check()
        except BaseException as error:
            flow = self._job._flow
            if flow is None or (final := await _steps.run_async(flow.end(error))) is error:
                raise
            raise final or error from None
        flow = self._job._flow_at_end()
        if flow is not None and (final := await _steps.run_async(flow.end(None))) is not None:
            raise final
        self._succeed()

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
                f"{self._dropped[0]} never ran: its caller must return or await the coroutine"
            )
        if self._open:
            raise RuntimeError(
                "a middleware returned before its run() had ended; in an `async def`, "
                "write `await run()`"
            )

    def _succeed(self) -> None:
        self._job._skipped_after_cancel = self._skipped and self._job.cancelled.is_set()
        self._keep_result()
        if self._watch is not None:
            self._watch.job_done(skipped=self._skipped, swallowed=self._raised)

    def _keep_result(self) -> None:
        if self._job._needs_result:
            job = self._job
            converts = job.parent_id is not None or job._is_typed
            job._result = encode_result(job._codec, self._result, converts=converts)
        self._result = None

    def _is_cancelled(self, index: int) -> bool:
        return self._job.cancelled.is_set() or index in self._interruptions

    def _is_handler(self, index: int) -> bool:
        return index + 1 == len(self._steps)

    def _invoke(self, index: int) -> Any:
        step, is_handler = self._steps[index], self._is_handler(index)
        if step.data_type is not Any and self._argument is self._job:
            _ = self._job.data  # Data that does not fit fails before the handler has any effect.
        _dropped.watch(step.hidden, self._argument if is_handler else None, self._dropped)
        if is_handler and self._watch is not None:
            self._watch.begin(step.function, has_steps=self._job._history is not None)
        run = () if is_handler else (self._inner(index + 1),)
        try:
            result = step.function(self._argument, *run)
        except BaseException as error:
            self._end_if_forked(error)
            raise
        self._end_if_forked(None)
        return result

    def _end_if_forked(self, error: BaseException | None) -> None:
        """Ends a child that a handler has forked. Otherwise it would go on to settle the job."""
        if os.getpid() != self._pid:
            code = error.code if isinstance(error, SystemExit) else error
            os._exit(code if isinstance(code, int) else int(code is not None))

    def _inner(self, index: int) -> Callable[[], Any]:
        """The run() of the middleware before this step."""

        async def awaited() -> Any:
            try:
                return await self._call_async(index)
            finally:
                self._open.remove(index)

        def run() -> Any:
            self._open.append(index)
            if threading.get_ident() == self._loop_thread:
                return awaited()
            try:
                return self._call(index)
            finally:
                self._open.remove(index)

        return run

    def _begin(self, index: int) -> int:
        """Returns the number of follow-ups that were named before the step."""
        self._interruptions.begin(index)
        if self._job._errors:  # A middleware runs the step again.
            self._job._free_frames()
        self._skipped, self._raised = False, ""
        if self._job._flow is not None:
            self._names_before[index] = self._job._flow.used
        return len(self._job._follow_ups)

    def _returned(self, index: int, work: ReturnedWork) -> Any:
        """Judges the final result of a step."""
        self._end_if_forked(None)
        self._job._notice_stop()
        if self._watch is not None:
            self._job._note_errors(*self._watch.end())
        if (flow := self._job._flow) is not None:
            flow.check_signal()
        result = work.value.result if isinstance(work.value, Ended) else work.value
        if work.unfinished is not None:
            self._fault = work.unfinished
            raise self._fault
        if work.errors:
            self._job._note_errors(*work.errors)
            raise decisive(work.errors)
        if self._is_handler(index):
            self._job._ran_to_end = True
        if (outcome := as_outcome(result)) is not None:
            if not isinstance(outcome, Skip):
                raise outcome
            self._job._note_errors(outcome)
            self._handled, self._skipped, self._fault, self._result = True, True, None, None
            return outcome
        if self._is_handler(index):
            self._handled, self._fault = True, None
        elif not (self._handled or self._fault is not None or index + 1 in self._open):
            raise RuntimeError(
                f"the middleware {self._steps[index].name!r} returned without calling run(), so "
                "the handler did not run; to delete the job on purpose, return Skip()"
            )
        if self._fault is None and not self._skipped and self._is_cancelled(index):
            raise HandlerCancelled(
                "the handler returned after it was cancelled, so its work may be unfinished; "
                "to delete the job anyway, return Skip()"
            )
        is_success = self._fault is None and not (self._skipped or self._dropped)
        if flow is not None and is_success and (index == 0 or self._is_handler(index)):
            flow.returned()
        if self._is_handler(index) or result is not None:
            self._result = result
        return result

    def _raise(self, index: int, error: BaseException, follow_ups_before: int) -> NoReturn:
        """A middleware may forgive an exception, but not an outcome or an unfinished handler."""
        self._end_if_forked(error)
        self._job._notice_stop()
        self._job._note_errors(error)
        if self._watch is not None:
            self._job._note_errors(*self._watch.end())
        error = decisive([error])
        self._raised = type(error).__name__
        if is_handler := self._is_handler(index):
            self._job._ran_to_end = isinstance(error, Skip)
        if (flow := self._job._flow) is not None:
            error = flow.raised(error, self._names_before.get(index, 0))
            self._job._note_errors(error)
        self._result = None
        self._skipped = isinstance(error, Skip)
        if self._skipped:
            self._handled, self._fault = True, None
            raise error
        # Outer middleware may forgive the error, or run this step again.
        self._job._follow_ups.keep_first(follow_ups_before)
        never_ran = not (is_handler or self._handled)
        if never_ran or self._is_cancelled(index) or _is_unforgivable(error):
            self._fault = error
        elif is_handler and error is not self._fault:
            self._handled, self._fault = True, None
        raise error

    # --- On a thread.

    def _call(self, index: int) -> Any:
        follow_ups_before = self._begin(index)
        try:
            work = ReturnedWork(self._invoke(index))
            was_pending = is_pending(work.value)
            if work.pending:
                self._wait(index, work)
            result = self._returned(index, work)
        except BaseException as error:
            self._raise(index, error, follow_ups_before)
        return Ended(result, self._steps[index - 1].name) if was_pending else result

    def _wait(self, index: int, work: ReturnedWork) -> None:
        if self.loop is None and self._find_loop is None:
            try:
                return asyncio.run(self._finish(index, work))
            finally:
                self.loop = self._loop_thread = None
        ended: concurrent.futures.Future[Any] = concurrent.futures.Future()
        self._start_task(index, self._finish(index, work), lambda _, error: ended.set_result(error))
        if (error := ended.result()) is not None:
            raise error
        return None

    def _start_task(self, index: int, work: Any, on_result: OnResult) -> None:
        if self.loop is None:
            assert self._find_loop is not None
            self.loop = self._find_loop()
        task = self.loop.start(self._job.id, work, on_result)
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
        stays = self._steps[index].is_async or (self._on_thread is None and self._is_handler(index))
        follow_ups_before = self._begin(index)
        try:
            result = self._invoke(index) if stays else await self._invoke_on_thread(index)
            work = ReturnedWork(result)
            if work.pending:
                await self._finish(index, work)
            return self._returned(index, work)
        except BaseException as error:
            self._raise(index, error, follow_ups_before)

    async def _finish(self, index: int, work: ReturnedWork) -> None:
        self._enter_loop()
        if self._watch is not None and self._is_handler(index):
            self._watch.enter_task()
        with self._interruptions.watch(index):
            try:
                # The job may have gone to another worker while the loop was busy.
                await work.finish(self._cancelled or index in self._interruptions)
            except BaseException:
                self._job._note_errors(*work.errors)
                raise

    async def _invoke_on_thread(self, index: int) -> Any:
        """A thread cannot be cancelled, so this waits for it in any case."""
        ended: concurrent.futures.Future[Any] = concurrent.futures.Future()
        context = contextvars.copy_context()

        def invoke() -> None:
            try:
                ended.set_result((context.run(self._invoke, index), None))
            except BaseException as error:
                ended.set_result((None, error))

        def cancel() -> None:
            self._interruptions.add(index)
            handler = self._steps[-1]
            if not handler.is_async and handler.hidden is None:
                self._job.cancelled.set()  # Nothing else reaches a `def`.
            self._cancel_from(index + 1)

        (self._on_thread or _on_new_thread)(invoke)
        await outlast([asyncio.wrap_future(ended)], cancel)
        result, error = ended.result()
        if error is not None:
            raise error
        return result
