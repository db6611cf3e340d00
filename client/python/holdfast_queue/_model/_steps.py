"""Runs the same code on a thread or on an event loop.

Such code is a generator. Where it has to wait, it yields a Step, and gets the step's result back.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import threading
from collections.abc import Awaitable, Generator
from typing import Any, Callable, NamedTuple, TypeVar

T = TypeVar("T")


class Step(NamedTuple):
    """Two ways to do one thing."""

    block: Callable[[], Any]
    suspend: Callable[[], Awaitable[Any]]


Steps = Generator[Step, Any, T]


class Alarm(concurrent.futures.Future):  # type: ignore[type-arg]
    """Wakes one sleeper, once, from any thread."""

    def ring(self, *_: object) -> None:
        with contextlib.suppress(concurrent.futures.InvalidStateError):
            self.set_result(None)

    def sleep(self, duration: float) -> Step:
        """Until the alarm rings, or for this many seconds."""
        limit = duration if duration < threading.TIMEOUT_MAX else None

        async def suspend() -> None:
            rung = asyncio.wrap_future(self)
            try:
                await asyncio.wait([rung], timeout=limit)
            finally:
                rung.cancel()  # The loop may be closed by the time the alarm rings.

        return Step(lambda: concurrent.futures.wait([self], limit), suspend)


def run(steps: Steps[T]) -> T:
    with contextlib.closing(steps):
        result = None
        while True:
            try:
                step = steps.send(result)
            except StopIteration as end:
                return end.value  # type: ignore[no-any-return]
            result = step.block()


async def run_async(steps: Steps[T]) -> T:
    with contextlib.closing(steps):
        result = None
        while True:
            try:
                step = steps.send(result)
            except StopIteration as end:
                return end.value  # type: ignore[no-any-return]
            result = await step.suspend()
