"""Notices that asyncio has cancelled a step, even if the step swallows the CancelledError.

A step's own asyncio.timeout, TaskGroup or anyio scope also cancels its task, and must not count.
Task.cancelling() alone cannot tell the two apart: it is missing before Python 3.11, and old
versions of TaskGroup and async_timeout leave it raised. So this module watches who calls
Task.cancel. A timer or a callback keeps the context variables of the step that created it.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import math
from collections.abc import Callable, Iterator
from typing import Any

# The running step: the Interruptions of its chain, and its index.
_step = contextvars.ContextVar[tuple[object, int]]("holdfast_step", default=(None, 0))


class Interruptions:
    """The steps of one chain, by index. A cancelled step includes the steps inside it."""

    def __init__(self) -> None:
        self._outermost = math.inf

    def __contains__(self, index: int) -> bool:
        return self._outermost <= index

    def add(self, index: int) -> None:
        self._outermost = min(self._outermost, index)

    def begin(self, index: int) -> None:
        """Forgets the step's earlier run, because a middleware may repeat it."""
        if self._outermost >= index:
            self._outermost = math.inf

    @contextlib.contextmanager
    def watch(self, index: int) -> Iterator[None]:
        """Adds the step if its task is cancelled from outside the step during the block.

        A cancellation by the step's middleware always counts. One from elsewhere counts unless it
        is withdrawn, because another task may have ended one of the step's own scopes.
        """
        task: Any = asyncio.current_task()
        requests = getattr(task, "cancelling", lambda: 0)
        before = requests()
        is_own: list[bool] = []  # for each request that has not been withdrawn

        def on_cancel() -> None:
            chain, origin = _step.get()
            if chain is self and origin < index:
                self.add(index)
            is_own.append(chain is self)

        def on_uncancel() -> None:
            del is_own[-1:]

        token = _step.set((self, index))
        try:
            with _spy(task, "cancel", on_cancel), _spy(task, "uncancel", on_uncancel):
                yield
        finally:
            if requests() > before + sum(is_own):
                self.add(index)
            with contextlib.suppress(ValueError):  # The garbage collector has another context.
                _step.reset(token)


@contextlib.contextmanager
def _spy(task: object, name: str, on_call: Callable[[], None]) -> Iterator[None]:
    """Reports the calls of one task's method, if this version of Python has the method."""
    method = getattr(task, name, None)
    if method is None:
        yield
        return

    def spy(*arguments: Any, **options: Any) -> Any:
        on_call()
        return method(*arguments, **options)

    setattr(task, name, spy)
    try:
        yield
    finally:
        delattr(task, name)  # Assigning the task's own method would leave a reference cycle.
        if getattr(task, name) != method:
            setattr(task, name, method)  # the spy of an outer step
