"""Finds the work that a step has left in its return value, and waits for it.

Pending work is a coroutine, a future or another awaitable. Lazy work, such as a generator, runs
only when its owner asks. Both count at the top of the value and inside the standard containers.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import logging
from collections import deque
from collections.abc import Generator
from dataclasses import dataclass
from types import FunctionType, MappingProxyType, MethodType
from typing import Any

from ._loop import outcome_of, outlast, start_task
from ._outcomes import Outcome, as_outcome, decisive
from ._steps import Alarm

log = logging.getLogger("holdfast_queue")

_PLAIN = frozenset((type(None), bool, int, float, str, bytes))
_MAPPINGS = (dict, MappingProxyType)
_VIEWS: tuple[type, ...] = (type({}.keys()), type({}.values()), type({}.items()))
_CONTAINERS = (*_MAPPINGS, list, tuple, set, frozenset, deque, *_VIEWS)
# The value of a future may hold more futures.
_ROUNDS_MAX = 100_000


@dataclass(frozen=True, eq=False)
class Ended:
    """The result of coroutines that have ended, for a `def` middleware that goes on to await it."""

    result: Any
    middleware: str

    def __await__(self) -> Generator[None, None, Any]:
        _warn_of_late_await(self.middleware)
        yield from ()
        return self.result


@functools.cache
def _warn_of_late_await(middleware: str) -> None:
    log.warning(
        "the middleware %r awaits the result of run(), but in a `def`, run() returns only when "
        "the handler has ended; write it with `async def`",
        middleware,
    )


def is_pending(value: object) -> bool:
    if value is None or isinstance(value, Ended):
        return False
    return inspect.isawaitable(value) or isinstance(value, concurrent.futures.Future)


def _remedy_if_lazy(value: object, is_part: bool) -> str:
    """is_part: it is inside a container, where a function is ordinary data."""
    if not is_part and isinstance(value, (FunctionType, MethodType, functools.partial)):
        return "call it, or check that each decorator has the parentheses that it needs"
    if isinstance(
        value, (contextlib.AbstractContextManager, contextlib.AbstractAsyncContextManager)
    ):
        value = getattr(value, "gen", None)
    if inspect.isgenerator(value) or inspect.isasyncgen(value):
        return "write it without `yield`"
    return "use a `for` loop" if isinstance(value, map) else ""


def _parts(container: Any) -> list[Any]:
    """Returns a copy, because another thread may be changing the container."""
    if isinstance(container, _MAPPINGS):
        return [*container, *container.values()]
    return list(container)


async def _value_of(pending: Any) -> Any:
    if not isinstance(pending, concurrent.futures.Future):
        return await pending
    ended = Alarm()
    pending.add_done_callback(ended.ring)
    await asyncio.wrap_future(ended)
    if pending.cancelled():
        raise asyncio.CancelledError
    return pending.result()


class ReturnedWork:
    """The return value of one step. It visits each container once, so a cycle does no harm.

    pending: what finish() has to wait for. lazy: an error that describes lazy work, or None.
    """

    def __init__(self, value: Any) -> None:
        self.value = value
        self.pending: list[Any] = []
        self.lazy: TypeError | None = None
        self._seen: dict[int, Any] = {}  # It holds the objects, so that their ids stay unique.
        self._values: dict[int, Any] = {}  # by the id of the pending work
        self._search(value)

    def _search(self, value: Any) -> None:
        stack, plain = [value], set(_PLAIN)
        while stack:
            part = stack.pop()
            if type(part) in plain or id(part) in self._seen:
                continue
            if isinstance(part, _CONTAINERS):
                parts = _parts(part)
                if not plain.issuperset(map(type, parts)):
                    self._seen[id(part)] = part
                    stack += reversed(parts)
            elif is_pending(part):
                self._seen[id(part)] = part
                self.pending.append(part)
            elif self.lazy is None and (remedy := _remedy_if_lazy(part, part is not value)):
                self.lazy = TypeError(
                    f"a handler or middleware returned a {type(part).__name__}, whose code has "
                    f"not run; {remedy}"
                )
            elif part.__class__ is type(part):  # One proxy says nothing about the next.
                plain.add(type(part))  # The checks above are too slow for each date in a table.

    async def finish(self, cancelled: bool) -> None:
        """Waits for all pending work, even after a failure, and puts its values into `value`.

        A cancellation is passed on to the work, and does not end the wait.
        cancelled: the step has been cancelled already, so no coroutine may start.
        """
        errors: list[BaseException] = []
        for _ in range(_ROUNDS_MAX):
            if not self.pending:
                break
            pending, self.pending = self.pending, []
            is_thread = isinstance(self.value, concurrent.futures.Future)
            if pending[0] is self.value and not is_thread and not cancelled:
                # It stays in this task, so it shares the context variables of its middleware.
                self.value = await self.value
                self._search(self.value)
            else:
                cancelled = await self._finish_together(pending, cancelled, errors)
        else:
            raise RuntimeError(f"the returned futures are nested more than {_ROUNDS_MAX} deep")
        error = decisive(errors) if errors else None
        if cancelled and not isinstance(error, Outcome):
            raise asyncio.CancelledError from error
        if error is not None and self.lazy is None:
            raise error
        if self._values:
            with contextlib.suppress(RecursionError):  # No codec could encode it either.
                self.value = self._filled(self.value, {})

    async def _finish_together(
        self, pending: list[Any], cancelled: bool, errors: list[BaseException]
    ) -> bool:
        """Adds the work's errors and verdicts to `errors`. Returns whether it was cancelled."""
        tasks = [start_task(_value_of(one)) for one in pending]

        def cancel() -> None:
            for one, task in zip(pending, tasks):
                is_future = isinstance(one, concurrent.futures.Future) or asyncio.isfuture(one)
                with contextlib.suppress(RuntimeError):  # The future's loop is closed.
                    (one if is_future else task).cancel()

        if cancelled:
            cancel()
        cancelled |= await outlast(tasks, cancel)
        for one, task in zip(pending, tasks):
            if task.cancelled() and inspect.iscoroutine(one):
                one.close()  # It may never have started.
            value, error = outcome_of(task)
            if (error := as_outcome(value) if error is None else error) is not None:
                errors.append(error)
            elif value is not one:  # The models of some ORMs are awaitable, and return themselves.
                self._values[id(one)] = value
                self._search(value)
        return cancelled

    def _filled(self, value: Any, copies: dict[int, Any]) -> Any:
        """Copies the containers that held pending work. A set becomes a list, and keys stay."""
        if id(value) not in self._seen:
            return value
        if id(value) not in copies:
            copies[id(value)] = value  # for a cycle
            if id(value) in self._values:
                copies[id(value)] = self._filled(self._values[id(value)], copies)
            elif isinstance(value, _CONTAINERS):
                copies[id(value)] = self._filled_container(value, copies)
        return copies[id(value)]

    def _filled_container(self, container: Any, copies: dict[int, Any]) -> Any:
        is_mapping = isinstance(container, _MAPPINGS)
        before = list(container.values() if is_mapping else container)
        after = [self._filled(part, copies) for part in before]
        if all(old is new for old, new in zip(before, after)):
            return container
        if is_mapping:
            return dict(zip(container, after))
        return getattr(container, "_make", tuple)(after) if isinstance(container, tuple) else after
