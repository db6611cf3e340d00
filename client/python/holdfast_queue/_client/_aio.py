"""AsyncClient: the same client for asyncio. The threads of a Client do all but lone enqueues."""

from __future__ import annotations

import asyncio
import functools
import inspect
import sys
from collections.abc import Iterable
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, TypeVar, cast

from .._job._follow_ups import FollowUp
from .._job._handler_watch import note_wait
from .._job._progress import Progress
from .._model import _steps
from .._model._checks import Group, text
from .._model._declared import as_declared
from .._model._durations import Duration
from .._model._errors import HoldfastError
from .._model._job_fields import JobOptions
from .._model._job_names import name_job
from .._model._specs import EnqueueResult, Item
from .._model._tasks import Task
from .._model._typed_queue import UNDECLARED, D, Form, R, TypedQueue, checked_type, result_type
from . import _bulk_tasks
from ._aio_calls import AsyncCalls
from ._batch import Batch
from ._client import Client
from ._pending import AsyncPendingJob, add_pending_async, place_in
from ._wait import OnProgress, Wait

M = TypeVar("M", bound="Callable[..., Coroutine[Any, Any, Any]]")
C = TypeVar("C", bound="AsyncClient")

if TYPE_CHECKING:
    from collections.abc import Coroutine

    from typing_extensions import Unpack

    from ._sessions import Place


def _at_once(method: M) -> M:
    """Makes a coroutine function whose first part runs at the call, not at the `await`.

    So a caller can reuse its data while the coroutine waits in a task or in asyncio.gather.
    """

    async def fail(error: Exception) -> Any:
        raise error

    @functools.wraps(method)
    def call(*args: Any, **kwargs: Any) -> Coroutine[Any, Any, Any]:
        try:
            return method(*args, **kwargs)
        except Exception as error:
            return fail(error)

    # With this mark, unittest.mock replaces it by an AsyncMock.
    if sys.version_info >= (3, 12):
        return cast(M, inspect.markcoroutinefunction(call))
    vars(call)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
    return cast(M, call)


class AsyncBatch:
    """A Batch whose methods are coroutines; see there. AsyncClient.batch makes one."""

    def __init__(self, batch: Batch) -> None:
        self.queue = batch.queue
        self.name = batch.name
        self._batch = batch

    @property
    def duplicates(self) -> int:
        return self._batch.duplicates

    async def open(self) -> bool:
        return await asyncio.to_thread(self._batch.open)

    @_at_once
    def add(
        self, data: Any, *, timeout: Duration | None = None, **options: Unpack[JobOptions]
    ) -> Coroutine[Any, Any, int]:
        return asyncio.to_thread(self._batch._begin_add(data, options, timeout))

    @_at_once
    def add_many(
        self,
        items: Iterable[Any],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, list[int]]:
        return asyncio.to_thread(self._batch._begin_add_many(items, options, timeout))

    async def close(self) -> None:
        await asyncio.to_thread(self._batch.close)

    async def __aenter__(self) -> AsyncBatch:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if kind is None:
            await self.close()


class AsyncClient(AsyncCalls):
    """A Client whose methods are coroutines; see there. It works on any event loop, also several.

        async with AsyncClient("10.0.0.1:7400,10.0.0.2:7400") as hf:
            await hf.enqueue("mail", {"to": "anna"}, delay=5)

    endpoints: HOST:PORT, several with commas, or a Client or FakeHoldfast to use.
    """

    def __init__(
        self, endpoints: str | Iterable[str] | Client = "127.0.0.1:7400", **options: Any
    ) -> None:
        for name in ("codec", "warnings", "silence_warnings", "accept"):
            if isinstance(endpoints, Client) and name in options:
                raise TypeError(f"{name}: pass it to the Client that this AsyncClient uses")
        sync = endpoints if isinstance(endpoints, Client) else Client(endpoints, **options)
        super().__init__(sync)

    @classmethod
    def from_environment(cls: type[C], **options: Any) -> C:
        """See Client.from_environment."""
        return cls(Client.from_environment(**options))

    @_at_once
    def enqueue(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        session: Any = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, int]:
        """See Client.enqueue."""
        spec, limit = self.sync._spec(data, options, queue), self.sync._limit(timeout)
        if session is not None:
            return self._pending_id(place_in(session, queue), spec, limit)
        return self._id(queue, spec, limit)

    @_at_once
    def enqueue_with_result(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, EnqueueResult]:
        """See Client.enqueue_with_result."""
        return self._result(queue, self.sync._spec(data, options, queue), self.sync._limit(timeout))

    @_at_once
    def enqueue_pending(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, AsyncPendingJob]:
        """See Client.enqueue_pending. If the task is cancelled meanwhile, so is the job."""
        spec, limit = self.sync._spec(data, options, queue), self.sync._limit(timeout)
        return add_pending_async(self.sync, text(queue, "queue"), spec, limit)

    @_at_once
    def enqueue_many(
        self,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, list[int]]:
        """See Client.enqueue_many."""
        specs, limit = self.sync._specs(items, options, queue), self.sync._limit(timeout)
        return asyncio.to_thread(self.sync._ids, queue, specs, limit)

    @_at_once
    def enqueue_many_with_results(
        self,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, list[EnqueueResult]]:
        """See Client.enqueue_many_with_results."""
        specs, limit = self.sync._specs(items, options, queue), self.sync._limit(timeout)
        return asyncio.to_thread(self.sync._results, queue, specs, limit)

    @_at_once
    def enqueue_and_wait(
        self,
        queue: str | TypedQueue[D, R],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
        **options: Unpack[JobOptions],
    ) -> Coroutine[Any, Any, R]:
        """See Client.enqueue_and_wait and wait_for_job."""
        wait = self.sync._wait(timeout, on_progress)
        return self._add_and_wait(wait, queue, *self.sync._awaited_spec(wait, queue, data, options))

    async def wait_for_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
        returns: type[R] | Form = UNDECLARED,
    ) -> R:
        """See Client.wait_for_job. It holds no thread, and on_progress may be an `async def`.

        If the task is cancelled, the job goes on.
        """
        name = name_job(id, queue, dedup_key, parent, step)
        kind = checked_type(returns, "returns")
        result = await _steps.run_async(self.sync._wait(timeout, on_progress).for_result(name))
        return cast(R, as_declared(result, kind, "result"))

    async def wait_for_progress(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        after: Progress | None = None,
        timeout: Duration | None = None,
    ) -> Progress | None:
        """See Client.wait_for_progress."""
        name = name_job(id, queue, dedup_key, parent, step)
        return await _steps.run_async(self.sync._wait(timeout).for_progress(name, after))

    async def wait_for_task(self, task: Task | str, timeout: Duration | None = None) -> Task:
        """See Client.wait_for_task. If the coroutine is cancelled, the bulk task goes on."""
        return await _steps.run_async(_bulk_tasks.wait_for_task(self.sync, task, timeout))

    async def _add_and_wait(self, wait: Wait, queue: Any, spec: Any, limit: float) -> Any:
        job_id = await self._id(queue, spec, limit)
        note_wait(queue)
        result = await _steps.run_async(wait.for_result({"job_id": job_id}, enqueued=True))
        return as_declared(result, result_type(queue), "result")

    async def _id(self, queue: Any, spec: Any, limit: float) -> int:
        return (await self._result(queue, spec, limit)).id

    async def _pending_id(self, place: Place, spec: Any, limit: float) -> int:
        return await place.fill_async(await add_pending_async(self.sync, place.queue, spec, limit))

    async def _result(self, queue: Any, spec: Any, limit: float) -> EnqueueResult:
        self.sync._follow_gevent()
        producer, queue = self.sync._producer, text(queue, "queue")
        tried = await producer.try_on_loop(queue, spec, limit)
        if isinstance(tried, EnqueueResult):
            return tried
        try:
            future = tried or producer.submit(queue, spec, limit, wait=False)
        except BlockingIOError:  # the buffer is full: a thread waits for room
            future = await asyncio.to_thread(self.sync._submit, queue, spec, limit)
        try:
            await asyncio.wrap_future(future)
        except HoldfastError as error:  # The future keeps this one, so outcome() raises a copy.
            error.__traceback__ = error.__context__ = None
        return future.outcome()

    def batch(
        self,
        queue: str,
        name: Group | None = None,
        *,
        on_success: FollowUp | None = None,
        on_end: FollowUp | None = None,
        keep: Duration | None = None,
        strict: bool = False,
    ) -> AsyncBatch:
        """See Client.batch. Use it with `async with`."""
        batch = self.sync.batch(
            queue, name, on_success=on_success, on_end=on_end, keep=keep, strict=strict
        )
        return AsyncBatch(batch)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()
