"""Spreads a burst of work over turns of an event loop, so that other tasks get in between."""

from __future__ import annotations

import asyncio
import weakref
from collections import deque

from ._steps import Step

_PER_TURN = 16


class _Turns:
    """Those of one event loop. Callers get their turns in order."""

    def __init__(self) -> None:
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._taken = 0

    async def take(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._taken == 0:
            loop.call_soon(self._next, loop)
        if self._taken < _PER_TURN:
            self._taken += 1
            return
        self._waiting.append(turn := loop.create_future())
        await turn

    def _next(self, loop: asyncio.AbstractEventLoop) -> None:
        self._taken = 0
        while self._waiting and self._taken < _PER_TURN:
            turn = self._waiting.popleft()
            if not turn.cancelled():
                turn.set_result(None)
                self._taken += 1
        if self._taken > 0:
            loop.call_soon(self._next, loop)


_of_loops: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Turns]
_of_loops = weakref.WeakKeyDictionary()


async def _take() -> None:
    loop = asyncio.get_running_loop()
    if loop not in _of_loops:
        _of_loops[loop] = _Turns()
    await _of_loops[loop].take(loop)


TURN = Step(lambda: None, _take)  # Threads take turns by themselves.
