"""Which function handles the jobs of which queue, and inside which middleware."""

from __future__ import annotations

import copy
import functools
import inspect
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Callable

from .._job._annotations import data_type, warn_if_it_expects_data
from .._job._job import Job
from .._job._tracing import trace_jobs, trace_jobs_async
from .._model import _checks
from .._model._durations import Duration, seconds
from .._model._typed_queue import TypedQueue
from ._chain import Step
from ._dropped import hidden_code

CONCURRENCY_MAX = 1000

Function = Callable[[Job], Any]
Middleware = Callable[[Job, Callable[[], Any]], Any]
ListFunction = Callable[[list[Job]], Any]
ListMiddleware = Callable[[list[Job], Callable[[], Any]], Any]


@dataclass(frozen=True)
class Collecting:
    """Worker.jobs describes them. max_wait: in seconds."""

    max_jobs: int
    max_wait: float
    decode: bool


@dataclass(frozen=True)
class Handler:
    """steps: the middleware, then the handler. timeout: in seconds; 0: no limit."""

    steps: tuple[Step, ...]
    timeout: float


def _step(function: Any, name: str) -> Step:
    if not callable(function):
        raise _checks.wrong_type(name, function, "a function")
    inner = function
    while isinstance(inner, functools.partial):
        inner = inner.func
    forms = (inner, type(inner).__call__)  # For a callable object, its class has the function.
    if any(inspect.isgeneratorfunction(one) or inspect.isasyncgenfunction(one) for one in forms):
        raise TypeError(
            f"{name} {getattr(inner, '__name__', inner)!r} is a generator, so calling it would "
            "not run its code; write it without `yield`"
        )
    is_async = any(inspect.iscoroutinefunction(one) for one in forms)
    return Step(function, is_async, hidden_code(inner))


def _handler_step(queue: str | TypedQueue, function: Any) -> Step:
    step = _step(function, "the handler")
    warn_if_it_expects_data(function)
    if isinstance(queue, TypedQueue):
        return replace(step, is_typed=True, data_type=queue.data)
    kind = data_type(function, Job)
    return replace(step, is_typed=kind is not Any, data_type=kind)


def _middleware(functions: Iterable[Any]) -> list[Step]:
    return [_step(one, "middleware") for one in _checks.several(functions, "middleware")]


def _own_slots(numbers: Mapping[str, int] | None) -> dict[str, int]:
    name = "queue_concurrency"
    if numbers is not None and not isinstance(numbers, Mapping):
        raise _checks.wrong_type(name, numbers, 'a dict such as {"video": 2}')
    return {
        _checks.text(queue, f"a key of {name}"): _checks.whole(
            slots, f"{name}[{queue!r}]", 1, CONCURRENCY_MAX
        )
        for queue, slots in (numbers or {}).items()
    }


class Handlers:
    """The handlers of a worker, by queue. collected: the queues whose handlers take many jobs."""

    def __init__(
        self,
        timeout: float,
        middleware: Iterable[Middleware],
        queue_concurrency: Mapping[str, int] | None = None,
    ) -> None:
        self._slots = _own_slots(queue_concurrency)
        self._timeout = timeout
        self._middleware = _middleware(middleware)
        self.collected: dict[str, Collecting] = {}
        self._by_queue: dict[str, Handler] = {}

    @property
    def queues(self) -> list[str]:
        return list(self._by_queue)

    @property
    def use_loop(self) -> bool:
        """Whether a handler or middleware is written with `async def`."""
        steps = (step for handler in self._by_queue.values() for step in handler.steps)
        return any(step.is_async or step.hidden for step in steps)

    def add(
        self,
        queue: str | TypedQueue,
        function: Function,
        timeout: Duration | None,
        slots: int | None,
    ) -> None:
        self._add(queue, function, timeout, slots, self._middleware)

    def add_for_lists(
        self,
        queue: str | TypedQueue,
        function: ListFunction,
        timeout: Duration | None,
        slots: int | None,
        *,
        rules: Collecting,
        middleware: Iterable[ListMiddleware] | None,
    ) -> None:
        steps = self._middleware if middleware is None else _middleware(middleware)
        unfit = [step.name for step in self._middleware if step.function is not trace_jobs]
        if middleware is None and unfit:
            raise TypeError(
                f"the worker's middleware {unfit[0]!r} takes one job, so it cannot surround the "
                f"handler of {queue!r}; pass worker.jobs middleware=[], or functions of (jobs, run)"
            )
        self._add(queue, function, timeout, slots, steps)
        self.collected[_checks.text(queue, "queue")] = rules

    def _add(
        self,
        queue: str | TypedQueue,
        function: object,
        timeout: Duration | None,
        slots: int | None,
        middleware: list[Step],
    ) -> None:
        steps = [_handler_step(queue, function)]
        queue = _checks.text(queue, "queue")
        if queue in self._by_queue:
            raise ValueError(f"the queue {queue!r} already has a handler")
        limit = self._timeout if timeout is None else seconds(timeout, "timeout")
        for step in reversed(middleware):
            # The async form needs no thread for each job.
            traces_async = step.function is trace_jobs and steps[0].is_async
            steps.insert(0, Step(trace_jobs_async, True) if traces_async else step)
        if slots is not None:
            slots = _checks.whole(slots, "concurrency", 1, CONCURRENCY_MAX)
            if self._slots.setdefault(queue, slots) != slots:
                raise ValueError(
                    f"the handler of {queue!r} has concurrency={slots}, but queue_concurrency has "
                    f"{self._slots[queue]}; remove one of them"
                )
        self._by_queue[queue] = Handler(tuple(steps), limit)

    def by_slots(self, shared: int) -> list[tuple[Handlers, int]]:
        """Splits the handlers into those that share slots, each with the number of these slots."""
        for queue in self._slots:
            if queue not in self._by_queue:
                raise ValueError(
                    f"queue_concurrency names {queue!r}, which has no handler; the worker has "
                    f"handlers for {', '.join(self.queues)}"
                )
        others = [queue for queue in self._by_queue if queue not in self._slots]
        shares = [(others, shared), *(([queue], slots) for queue, slots in self._slots.items())]
        return [(self._only(queues), slots) for queues, slots in shares if queues]

    def share_slots(self, own: str, other: str) -> bool:
        """Whether the jobs of the queue `other` need the same slots as those of `own`."""
        are_shared = own not in self._slots and other not in self._slots
        return other == own or (are_shared and other in self._by_queue)

    def _only(self, queues: list[str]) -> Handlers:
        share = copy.copy(self)
        share._by_queue = {queue: self._by_queue[queue] for queue in queues}
        share.collected = {one: self.collected[one] for one in queues if one in self.collected}
        return share

    def of(self, job: Job) -> Handler:
        return self._by_queue[job.queue]
