"""Notices that asyncio has cancelled a step, even if the step swallows the CancelledError.

A step's own asyncio.timeout, TaskGroup or anyio scope also cancels its task, and must not count.
Task.cancelling() alone cannot tell the two apart: it is missing before Python 3.11, and old
versions of TaskGroup and async_timeout leave it raised. So this module watches who calls
Task.cancel. A timer or a callback keeps the context variables of the step that created it.
"""

from __future__ import annotations

import asyncio
import contextvars
import math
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

    def watch(self, index: int) -> _Watch:
        """Adds the step if its task is cancelled from outside the step during the block.

        A cancellation by the step's middleware always counts. One from elsewhere counts unless it
        is withdrawn, because another task may have ended one of the step's own scopes.
        """
        return _Watch(self, index)


class _Watch:
    """Stands in for the running task's cancel(), and from Python 3.11 on for its uncancel()."""

    def __init__(self, owner: Interruptions, index: int) -> None:
        self._owner = owner
        self._index = index
        self._is_own: list[bool] = []  # for each request that has not been withdrawn

    def __enter__(self) -> None:
        task: Any = asyncio.current_task()
        self._task = task
        self._token = _step.set((self._owner, self._index))
        self._methods = {"cancel": task.cancel}
        task.cancel = self._cancel
        if hasattr(task, "uncancel"):
            self._methods["uncancel"], task.uncancel = task.uncancel, self._uncancel
        self._before = self._requests()

    def __exit__(self, *_: object) -> None:
        task = self._task
        for name, method in self._methods.items():
            delattr(task, name)  # Assigning the task's own method would leave a reference cycle.
            if getattr(task, name) != method:
                setattr(task, name, method)  # the watch of an outer step
        if self._requests() > self._before + sum(self._is_own):
            self._owner.add(self._index)
        try:
            _step.reset(self._token)
        except ValueError:
            pass  # The garbage collector has another context.

    def _requests(self) -> int:
        return self._task.cancelling() if hasattr(self._task, "cancelling") else 0

    def _cancel(self, *arguments: Any, **options: Any) -> Any:
        chain, origin = _step.get()
        if chain is self._owner and origin < self._index:
            self._owner.add(self._index)
        self._is_own.append(chain is self._owner)
        return self._methods["cancel"](*arguments, **options)

    def _uncancel(self) -> Any:
        del self._is_own[-1:]
        return self._methods["uncancel"]()
