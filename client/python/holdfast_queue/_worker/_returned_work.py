"""Finds the work that a step has left in its return value, and waits for it.

Pending work is a coroutine, a future or another awaitable. It is awaited at the top of the value
and inside the standard containers. Dataclasses and iterators are only checked for unfinished work.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import logging
from collections import deque
from collections.abc import Generator, Iterator
from dataclasses import dataclass
from types import CoroutineType, MappingProxyType
from typing import Any

from .._job._loop import outcome_of, outlast, start_task
from .._job._outcomes import Outcome, as_outcome, decisive
from .._model._steps import Alarm
from . import _unfinished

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


def _was_raised(value: object) -> bool:
    return isinstance(value, BaseException) and value.__traceback__ is not None


def _parts(container: Any) -> list[Any]:
    """Returns a copy, because another thread may be changing the container."""
    if isinstance(container, _MAPPINGS):
        return [*container, *container.values()]
    return list(container)


def _walk(stack: list[Any], plain: set[type], seen: dict[int, Any]) -> Iterator[Any]:
    """Yields what is neither plain nor a container, and the lists that directly hold exceptions.

    The caller may add to all three arguments in the meantime.
    """
    while stack:
        part = stack.pop()
        if type(part) in plain or id(part) in seen:
            continue
        if not isinstance(part, _CONTAINERS):
            yield part
            continue
        parts = _parts(part)
        if not plain.issuperset(map(type, parts)):
            seen[id(part)] = part
            stack += reversed(parts)
            if isinstance(part, list) and any(
                issubclass(kind, BaseException) for kind in set(map(type, parts))
            ):
                yield parts


async def _value_of(pending: Any) -> Any:
    if not isinstance(pending, concurrent.futures.Future):
        return await pending
    ended = Alarm()
    pending.add_done_callback(ended.ring)
    await asyncio.wrap_future(ended)
    if pending.cancelled():
        raise asyncio.CancelledError
    if (error := pending.exception()) is not None:
        raise error  # result() overlooks an exception that is falsy.
    return pending.result()


class ReturnedWork:
    """The return value of one step. It visits each container once, so a cycle does no harm.

    pending: what finish() has to wait for. unfinished: an error that describes other work, or None.
    errors: the errors and outcomes of the work, and those inside the value.
    """

    def __init__(self, value: Any) -> None:
        self.value = value
        self.pending: list[Any] = []
        self.unfinished: TypeError | None = None
        self.errors: list[BaseException] = []
        self._seen: dict[int, Any] = {}  # It holds the objects, so that their ids stay unique.
        self._values: dict[int, Any] = {}  # by the id of the pending work
        self._search(value)

    def _search(self, value: Any) -> None:
        if type(value) in _PLAIN:
            return
        if type(value) is CoroutineType and id(value) not in self._seen:  # every `async def`
            self._seen[id(value)] = value
            self.pending.append(value)
            return
        self._refuse(value, _unfinished.why_uncalled(value))
        holders = []
        plain, records = set(_PLAIN), set[type]()
        for part in _walk([value], plain, self._seen):
            if type(part) in records:
                holders.append(part)
            elif isinstance(part, list):
                self.errors += filter(_was_raised, part)  # as from gather(return_exceptions=True)
            elif is_pending(part):
                self._seen[id(part)] = part
                self.pending.append(part)
            elif part is not value and (outcome := as_outcome(part)) is not None:
                self.errors.append(outcome)
            elif self._check(part, part is not value, plain, records):
                holders.append(part)
        self._search_holders(holders, plain, records)

    def _search_holders(self, stack: list[Any], plain: set[type], records: set[type]) -> None:
        """Looks into dataclasses and iterators, where no value can take the place of its work."""
        seen: dict[int, Any] = {}
        for part in _walk(stack, plain, seen):
            if isinstance(part, list) or id(part) in self._seen:
                continue
            if type(part) not in records and is_pending(part):
                self._refuse(part, _unfinished.why_unawaited(part))
            elif type(part) in records or self._check(part, True, plain, records):
                seen[id(part)] = part
                stack += _unfinished.held_by(part)

    def _check(self, part: Any, is_part: bool, plain: set[type], records: set[type]) -> bool:
        """Refuses unfinished work, and sorts types. Returns whether the part may hold more work."""
        if hasattr(type(part), "__dataclass_fields__") and not isinstance(part, Ended):
            records.add(type(part))
            return True
        if _unfinished.may_be_work(part):
            self._refuse(part, _unfinished.why_unfinished(part, is_part))
            return _unfinished.is_view(part)
        # One proxy or class says nothing about the next. Lists are searched for exceptions.
        if part.__class__ is type(part) and not isinstance(part, (type, BaseException)):
            plain.add(type(part))  # The checks are too slow for each date in a table.
        return False

    def _refuse(self, part: object, why: str) -> None:
        if why and self.unfinished is None:
            kind = type(part).__name__
            self.unfinished = TypeError(f"a handler or middleware returned a {kind}, {why}")

    async def finish(self, cancelled: bool) -> None:
        """Waits for all pending work, even after a failure, and puts its values into `value`.

        A cancellation is passed on to the work, and does not end the wait.
        cancelled: the step has been cancelled already, so no coroutine may start.
        """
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
                cancelled = await self._finish_together(pending, cancelled)
        else:
            raise RuntimeError(f"the returned futures are nested more than {_ROUNDS_MAX} deep")
        error = decisive(self.errors) if self.errors else None
        if cancelled and not isinstance(error, Outcome):
            raise asyncio.CancelledError from error
        if error is not None and self.unfinished is None:
            raise error
        if self._values:
            with contextlib.suppress(RecursionError):  # No codec could encode it either.
                self.value = self._filled(self.value, {})

    async def _finish_together(self, pending: list[Any], cancelled: bool) -> bool:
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
                self.errors.append(error)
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
