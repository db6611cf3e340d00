"""Which function handles the jobs of which queue, and inside which middleware."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Callable

from . import _checks
from ._chain import Step
from ._dropped import hidden_code
from ._durations import Duration, seconds
from ._job import Job
from ._tracing import trace_jobs, trace_jobs_async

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


def _middleware(functions: Iterable[Any]) -> list[Step]:
    return [_step(one, "middleware") for one in _checks.several(functions, "middleware")]


class Handlers:
    """The handlers of a worker, by queue. collected: the queues whose handlers take many jobs."""

    def __init__(self, timeout: float, middleware: Iterable[Middleware]) -> None:
        self._timeout = timeout
        self._middleware = _middleware(middleware)
        self.collected: dict[str, Collecting] = {}
        self._by_queue: dict[str, Handler] = {}

    @property
    def queues(self) -> list[str]:
        return list(self._by_queue)

    def add(self, queue: str, function: Function, timeout: Duration | None) -> None:
        self._add(queue, function, timeout, self._middleware)

    def add_for_lists(
        self,
        queue: str,
        function: ListFunction,
        timeout: Duration | None,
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
        self._add(queue, function, timeout, steps)
        self.collected[queue] = rules

    def _add(
        self, queue: str, function: object, timeout: Duration | None, middleware: list[Step]
    ) -> None:
        if queue in self._by_queue:
            raise ValueError(f"the queue {queue!r} already has a handler")
        limit = self._timeout if timeout is None else seconds(timeout, "timeout")
        steps = [_step(function, "the handler")]
        for step in reversed(middleware):
            # The async form needs no thread for each job.
            traces_async = step.function is trace_jobs and steps[0].is_async
            steps.insert(0, Step(trace_jobs_async, True) if traces_async else step)
        self._by_queue[queue] = Handler(tuple(steps), limit)

    def of(self, job: Job) -> Handler:
        return self._by_queue[job.queue]
