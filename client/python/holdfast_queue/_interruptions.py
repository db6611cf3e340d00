"""Notices that asyncio has cancelled a step, even if the step swallows the CancelledError.

A handler's own asyncio.timeout or TaskGroup also cancels its task, and that must not count. Before
Python 3.13, a TaskGroup can even leave Task.cancelling() raised. So only these signs count:

- A middleware has passed run() to another task, as wait_for does before Python 3.12, and that task
  is cancelled. The step runs in a third task, which receives its own cancellations.
- The step leaves Task.cancelling() raised, and its middleware lowers it, as asyncio.timeout does,
  or had created the task.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Coroutine
from typing import Any

from ._loop import cancel_requests, in_own_task


class Interruptions:
    """The steps of one chain, by index. A cancelled step includes the steps inside it."""

    def __init__(self) -> None:
        self._outermost = math.inf
        # For each middleware: the task of its latest run(), and the count that the step left there.
        self._raised: dict[int, tuple[asyncio.Task[Any] | None, int]] = {}

    def __contains__(self, index: int) -> bool:
        return self._outermost <= index

    def add(self, index: int) -> None:
        self._outermost = min(self._outermost, index)

    def begin(self, index: int) -> None:
        """Forgets the step's earlier run, because a middleware may repeat it."""
        if self._outermost >= index:
            self._outermost = math.inf

    async def watch(
        self, index: int, step: Coroutine[Any, Any, Any], caller: asyncio.Task[Any] | None
    ) -> Any:
        """Awaits a step. caller: the task in which its middleware has called run()."""
        self._raised.pop(index - 1, None)
        task = asyncio.current_task()
        if task is not caller:
            return await in_own_task(step, lambda: self.add(index))
        before = cancel_requests(task)
        try:
            return await step
        finally:
            if cancel_requests(task) > before:
                self._raised[index - 1] = task, cancel_requests(task)

    def end(self, index: int) -> None:
        """Call it in the step's task, when the step's coroutine has ended."""
        if index in self._raised:
            task, count = self._raised.pop(index)
            if task is not asyncio.current_task() or cancel_requests(task) < count:
                self.add(index)
