"""Worker: runs a handler for each job of some queues, several at a time."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from collections.abc import Awaitable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from types import TracebackType
from typing import Any, Callable, Literal, TypeVar, overload

from .._client._aio import AsyncClient
from .._client._client import Client
from .._client._interfaces import StandIn
from .._job._job import Job
from .._job._outcomes import Backoff, Outcome
from .._job._run import running_task
from .._model import _checks
from .._model._durations import Duration, seconds, span
from .._model._errors import HoldfastError
from .._model._events import Listener
from .._model._limits import ITEMS_MAX
from .._model._typed_queue import D, R, TypedQueue
from .._model._unlimited import check_zero
from .._transport import _green
from . import _signals
from ._child_limits import child_limits
from ._engines import Engines
from ._group_signal import GroupSignal
from ._handlers import (
    CONCURRENCY_MAX,
    Collecting,
    Function,
    Handlers,
    ListFunction,
    ListMiddleware,
    Middleware,
)
from ._options import Options, WorkerStatus

# A signal handler can safely do no more than set a flag, so run() looks at it this often.
_FORKED = "the worker was started before the fork: it runs only in the parent"
_CHECK_S = 0.1
# A program has this long to handle SIGTERM. Scripts and tests use `with`, and end by themselves.
_SIGTERM_S = 5.0
_SIGTERM_IN_BLOCK_S = 60.0
F = TypeVar("F", bound=Function)
L = TypeVar("L", bound=ListFunction)


def _backoff(
    max_attempts: int | str | None, first: Duration | Callable[[int], Duration] | None
) -> Backoff:
    if callable(first):
        _checks.plain_function(first, "backoff")
    elif first is not None:
        first = seconds(first, "backoff")
    has_limit = max_attempts not in (None, "unlimited", float("inf"))
    attempts = _checks.whole(max_attempts, "max_attempts") if has_limit else 0
    return Backoff(
        Backoff.max_attempts if max_attempts is None else attempts,
        Backoff.first if first is None else first,
        chosen=max_attempts is not None or first is not None,
        chosen_attempts=attempts,
        chosen_wait=first is not None,
    )


def _check_platform(processes: bool) -> None:
    if _green.uses_eventlet():
        raise RuntimeError("a worker cannot run under eventlet, because gRPC would block it")
    if processes and _green.uses_gevent():
        raise RuntimeError("processes=True does not work under gevent: a fork copies all greenlets")
    if processes and not hasattr(os, "fork"):
        raise RuntimeError("processes=True needs fork(), which this system does not have")


class Worker:
    """Runs a handler for each job of some queues.

        worker = Worker(hf, concurrency=8)

        @worker.job("mail", timeout=30)
        def send(job):
            deliver(job.data["to"])

        worker.run()

    A handler written with `def` runs on a thread, and may block it. One written with `async def`
    runs on an event loop, and must not block it. When the handler returns, the job is done, and
    the value is its result. Any exception is a failure, except Snooze, Bury and Skip. Once
    job.cancelled is set, a plain return no longer finishes the job.

    - `concurrency`: how many jobs run at once. A call for many jobs counts as one; see jobs().
    - `queue_concurrency`: gives queues their own slots, such as {"video": 2}. See below.
    - `prefetch`: how many more jobs to hold; useful for jobs that take less than 5 ms.
    - `lease`: how long a job stays with this worker if it dies; default: the job's own lease. The
      worker renews leases while a handler runs.
    - `timeout`: how long a handler may take; 0: no limit. Then job.cancelled is set. The job fails
      when the handler ends, or after 30 s.
    - `processes`: runs handlers in child processes, one job at a time in each. See below.
    - `max_jobs_per_child`, `max_memory_per_child`: with `processes`, replace a child once it has
      run so many jobs, or if more than so many bytes are resident after a job. No job fails for it.
    - `max_attempts`: the failures that end a job. The lower of this and the queue's limit applies,
      so "unlimited" removes only the worker's own limit.
    - `backoff`: the wait after the first failure, which doubles up to a day, 25 % more or less. It
      can also be a function of the number of failures. If the queue has its own retry policy, the
      longer wait applies. With neither option, the cluster's default policy applies; if it has
      none, they are 25 and 2 s.
    - `stop_timeout`: how long close() waits for handlers before it sets job.cancelled.
    - `on_disconnect`: "expire", or "release" to hand jobs out again as soon as the connection
      breaks, although their handlers may still run.
    - `middleware`: functions of (job, run), each around the next. The last run() calls the handler.
      See below.
    - `on_event`: called with an Event for each ended job, stuck handler, blocked queue, lost lease
      and lost node.
    - `name`: identifies the worker in `holdfast workers`, the console and failure records; default:
      HOST:PID.

    **A queue with its own slots** neither takes the slots of `concurrency` nor lends its own. So a
    backlog of slow jobs in it delays no other queue. It has its own stream, which `holdfast
    workers` lists, and `prefetch` and the limit of stuck handlers apply to it separately. A queue
    without a handler raises a ValueError when the worker starts.

    **Middleware** is a `def` that calls run(), or an `async def` that awaits it. Either form can
    surround either form of handler, sees its exception, and passes context variables on. A `def`
    middleware occupies a thread for the whole job. To use asyncio.wait_for, or the result of an
    `async def` handler, write it with `async def`.

    - Returning None keeps the handler's result. Any other value replaces it.
    - Catching the handler's exception makes the job succeed, unless it was an outcome such as
      Retry, or the handler had been cancelled. The follow-ups of the failed run are dropped. It
      causes the warning error_swallowed, unless the middleware runs the handler again or skips.
    - When a workflow is suspended, run() raises Suspended. Catching it changes nothing.
    - Returning before run() has ended fails the job. So does not calling run(), unless the
      middleware returns or raises Skip.
    - Cancelling run(), as asyncio.wait_for and asyncio.timeout do, fails the job unless the handler
      ends with an outcome. For a `def` handler, it sets job.cancelled and waits for the thread. A
      `def` middleware can set job.cancelled itself.
    - If a cancelled handler returns, run() raises an exception, so that a transaction around it
      rolls back. The failure has the type HandlerCancelled.
    - A handler's own timeouts, task groups and anyio cancel scopes are not a cancellation. Before
      Python 3.11, the worker misses a swallowed CancelledError that comes from outside the job, or
      from `loop.call_later(delay, task.cancel)`.

    **Stuck handlers.** A handler that still runs 30 s after its timeout, a cancel or the loss of
    its lease is abandoned. The first 10, or `concurrency` if that is more, give their slots back.
    If the handler blocks the worker's event loop, later jobs get a new loop.

    **Child processes** are forks of the program as it was when the worker started, so handlers need
    not be importable, and their changes to variables stay in the child. They are not available on
    Windows or under gevent.

    - The worker reuses up to one child for each slot, and they end with it.
    - A child is killed, with the programs that it started, 2 s after job.cancelled is set. A crash
      fails only its job, and the failure record has the signal or the exit code.
    - A new child that is not ready within 10 s is replaced. Its start does not count toward the
      job's timeout.
    - Children ignore SIGTERM, but the programs that they start do not. If the signal goes to every
      process, a job whose handler has run a program or handles SIGTERM goes back without a failure.
    - Middleware runs in the child, and on_event in the worker. Handlers can use the client.
    - Children that a handler forks do not inherit the worker's signal handlers.
    - A fork is safe only while gRPC is stopped, so the worker first disconnects all idle clients,
      which reconnect at their next call. Other workers, threads that make calls and your own
      channels keep gRPC running. The start, or a client in a child, may then hang.
    """

    def __init__(
        self,
        client: Client | AsyncClient,
        *,
        concurrency: int = 10,
        prefetch: int = 0,
        lease: Duration | None = None,
        timeout: Duration = "1h",
        max_attempts: int | Literal["unlimited"] | None = None,
        backoff: Duration | Callable[[int], Duration] | None = None,
        stop_timeout: Duration = 25,
        on_disconnect: str = "expire",
        middleware: Iterable[Middleware] = (),
        on_event: Listener | None = None,
        name: str = "",
        processes: bool = False,
        queue_concurrency: Mapping[str, int] | None = None,
        max_jobs_per_child: int | None = None,
        max_memory_per_child: int | None = None,
    ) -> None:
        if isinstance(client, (str, list)):
            raise _checks.wrong_type("client", client, "a Client or an AsyncClient")
        _checks.one_of(on_disconnect, "on_disconnect", ("expire", "release"))
        _checks.plain_function(on_event, "on_event")
        if lease is not None:
            span(lease, "lease")
        self.options = Options(
            concurrency=_checks.whole(concurrency, "concurrency", 1, CONCURRENCY_MAX),
            prefetch=_checks.whole(prefetch, "prefetch", 0, 1000),
            lease=None if lease is None else seconds(lease),
            backoff=_backoff(max_attempts, backoff),
            stop_timeout=seconds(stop_timeout, "stop_timeout"),
            release_on_disconnect=on_disconnect == "release",
            on_event=on_event,
            name=_checks.optional_text(name, "name"),
            processes=_checks.flag(processes, "processes"),
            child_limits=child_limits(
                max_jobs_per_child, max_memory_per_child, processes=processes
            ),
        )
        self.handlers = Handlers(seconds(timeout, "timeout"), middleware, queue_concurrency)
        self._client = client.sync if isinstance(client, AsyncClient) else client
        if max_attempts == 0:
            check_zero(self._client._warnings, "", "The worker's max_attempts", max_attempts)
        if isinstance(self._client, StandIn):
            self._client._adopt(self)
        self._engines: Engines | None = None
        self._group_signal = GroupSignal()
        self._sigterm_s = _SIGTERM_S
        self._after_start: Callable[[], None] | None = None  # may start threads: the fork is over
        self._after_signal: Callable[[], None] | None = None  # before run() waits for the handlers
        self._pid = os.getpid()

    @overload
    def job(
        self, queue: str, *, timeout: Duration | None = ..., concurrency: int | None = ...
    ) -> Callable[[F], F]: ...

    @overload
    def job(
        self,
        queue: TypedQueue[D, R],
        *,
        timeout: Duration | None = ...,
        concurrency: int | None = ...,
    ) -> Callable[
        [Callable[[Job[D]], R | Outcome | Awaitable[R | Outcome]]], Callable[[Job[D]], Any]
    ]: ...

    def job(
        self,
        queue: str | TypedQueue,
        *,
        timeout: Duration | None = None,
        concurrency: int | None = None,
    ) -> Callable[[F], F]:
        """Decorates the handler of a queue's jobs.

        timeout: overrides the worker's. concurrency: gives the queue its own slots, as
        queue_concurrency does.

        Each job has its own context variables. A handler written with `yield` is rejected.

        **Types.** With a TypedQueue, or a parameter annotated as Job[Bill], job.data has that type.
        Data that does not fit fails the attempt with DataMismatch, before the handler runs.

        **Results.** bytes and str arrive unchanged, None is no result, and other values are encoded
        as data is. A codec other than TypedJson gets every value. The value is encoded only if the
        job keeps a record or has a dedup key. If that fails or gives more than 256 KiB, the job is
        still done, and its record says why the result is lost.

        **Exceptions** are logged to the logger `holdfast_queue` and stay with the job, with their
        traceback. sys.exit() is a failure too, and so is an exception that only has an outcome as
        its cause. An exception group that holds only outcomes counts as the strongest: Bury, then
        Retry, Snooze and Skip. With any other exception in it, the job fails, and the record lists
        them.

        **Returned work.** The worker waits for all coroutines, tasks and futures in the return
        value, even after one has failed. It looks inside lists, tuples, sets, deques and dicts.
        Their values take their places in the result, except as keys, and a set that held one
        becomes a list. Their errors count as in an exception group. So do outcomes in these
        containers, and raised exceptions in a list, as from `gather(return_exceptions=True)`. To
        report an error and still succeed, return its text.

        After a cancellation, the worker cancels the returned work. A running future keeps the lease
        until it ends or is abandoned. asyncio hides the threads of to_thread and run_in_executor
        once they are cancelled, so return the future of `executor.submit` instead.

        The job fails if the return value holds work that the worker cannot wait for:

        - an iterator whose code has not run, such as a generator or a `map`, also inside `zip` or
          `chain`. Files, database cursors and plain views such as `iter(rows)` are fine
        - a thread, a process, a greenlet or a call to a multiprocessing pool that has not ended
        - a coroutine or an unfinished future inside a dataclass
        - a function as the whole value

        It also fails if a decorator drops the coroutine of an `async def`.
        """
        _checks.text(queue, "queue")

        def add(function: F) -> F:
            self._check_not_started()
            self.handlers.add(queue, function, timeout, concurrency)
            return function

        return add

    @overload
    def jobs(
        self,
        queue: str,
        *,
        max_jobs: int = ...,
        max_wait: Duration = ...,
        timeout: Duration | None = ...,
        decode: bool = ...,
        middleware: Iterable[ListMiddleware] | None = ...,
        concurrency: int | None = ...,
    ) -> Callable[[L], L]: ...

    @overload
    def jobs(
        self,
        queue: TypedQueue[D, Any],
        *,
        max_jobs: int = ...,
        max_wait: Duration = ...,
        timeout: Duration | None = ...,
        decode: bool = ...,
        middleware: Iterable[ListMiddleware] | None = ...,
        concurrency: int | None = ...,
    ) -> Callable[[Callable[[list[Job[D]]], Any]], Callable[[list[Job[D]]], Any]]: ...

    def jobs(
        self,
        queue: str | TypedQueue,
        *,
        max_jobs: int = 100,
        max_wait: Duration = 1,
        timeout: Duration | None = None,
        decode: bool = True,
        middleware: Iterable[ListMiddleware] | None = None,
        concurrency: int | None = None,
    ) -> Callable[[L], L]:
        """Decorates a handler that gets a list of the queue's jobs, as for one bulk insert.

            @worker.jobs("index", max_jobs=100, max_wait="1s")
            def index(jobs):
                search.add_all([job.data for job in jobs])

        The worker collects jobs until it has `max_jobs`, 1 to 1000, or until the first one has
        waited for `max_wait`. It renews all their leases. A call takes one slot of `concurrency`,
        and `timeout` covers the whole call. The worker holds about `concurrency` times `max_jobs`
        jobs of the queue, and as many again whose ends the server has not confirmed yet.

        - `decode`: a job whose body the codec cannot read fails, and the handler does not get it.
          Pass False if the handler reads job.body.
        - `middleware`: functions of (jobs, run), in place of the worker's. Required if the worker
          has any middleware but trace_jobs, which also takes lists.
        - `concurrency`: gives the queue its own slots, one for each call.

        **Returning** completes all jobs. To give them results, return a list with one for each job
        in the order of `jobs`, or a dict by job or by id. With any other value, the jobs are done,
        and their records say that the result is lost. Progress, follow-ups and logs are per job.

        **Raising** applies to all jobs, and job.fail(error) to one. A job runs alone, in a list of
        one, on its last attempt or after it was lost with its worker. Other jobs that have failed
        share calls with each other. These calls start with one job, and double while they succeed.
        If a call with several jobs raises Bury or Skip, each job fails, and is retried alone at
        once.

        After a failed call, a job runs again alone in the same attempt if its ttl may end before
        the retry, if the policy has just become stricter, or if the token lacks the permission
        inspect. With unlimited attempts, that also follows Bury and Skip.

        **A cancelled job** has job.cancelled set, and the call goes on. The call is cancelled with
        its last job. close() gives back the jobs that are only collected.

        With group_runs, a call has a group's jobs in order. If one is not done, the group's later
        jobs go back without a failure, so the handler should leave them out.

        The worker opens one more stream for each such queue, and `holdfast workers` lists each.
        """
        _checks.text(queue, "queue")
        rules = Collecting(
            max_jobs=_checks.whole(max_jobs, "max_jobs", 1, ITEMS_MAX),
            max_wait=seconds(max_wait, "max_wait"),
            decode=_checks.flag(decode, "decode"),
        )

        def add(function: L) -> L:
            self._check_not_started()
            self.handlers.add_for_lists(
                queue, function, timeout, concurrency, rules=rules, middleware=middleware
            )
            return function

        return add

    def _check_not_started(self) -> None:
        if self._engines is not None:
            raise RuntimeError("add handlers before the worker starts")

    def start(self) -> None:
        """Starts working on background threads, until close(). Call that on SIGTERM.

        If the server rejects the worker, it stops and logs an error, and its status is "failed".

        `async def` handlers get a new event loop. To run them on yours, use `async with worker`.
        """
        self._start_on_own_loop().check_sigterm_after(self._sigterm_s)

    def _start_on_own_loop(self) -> Engines:
        if running_task() and self.handlers.use_loop and not self.options.processes:
            self._client._warnings.warn("worker_on_another_loop", "")
        return self._start(None)

    def _start(self, loop: Any) -> Engines:
        if isinstance(self._client, StandIn):
            self._client._reject_start()
        if not self.handlers.queues:
            raise RuntimeError("the worker has no handlers; add one with @worker.job(QUEUE)")
        if self._engines is not None:
            raise RuntimeError("the worker has already been started")
        _check_platform(self.options.processes)
        self._pid = os.getpid()
        self._engines = Engines(self._client, self.handlers, self.options, loop, self._group_signal)
        self._client._workers.add(self)
        self._engines.start()
        if self._after_start is not None:
            self._after_start()
        return self._engines

    def close(self) -> bool:
        """Takes no more jobs, waits for the running ones, and returns whether all have ended.

        It takes at most stop_timeout plus 10 s. A handler that is still running keeps its lease
        until it returns or the process exits, so no other worker starts the same job.
        """
        if self._engines is None:
            return True
        if self._pid != os.getpid():
            raise RuntimeError(_FORKED)
        ended = self._engines.close()
        self._client._workers.discard(self)
        return ended

    def run(self) -> None:
        """Works until SIGTERM or SIGINT, then closes. A second signal ends the process at once.

        The signal may also reach the programs that handlers have started. If a program ends during
        the stop, a job whose handler then raises an exception goes back without a failure.

        Raises a HoldfastError if the server refuses the worker and a retry cannot help, and a
        RuntimeError if abandoned handlers have taken all slots of a queue.
        """
        with _signals.Watch((signal.SIGTERM, signal.SIGINT)) as signals:
            engines = self._start_on_own_loop()
            if not signals.is_active:
                engines.check_sigterm_after(self._sigterm_s)
            try:
                while not (signals.received or engines.is_over or engines.lacks_slots):
                    self._watch_programs(signals)
                    time.sleep(_CHECK_S)
                stuck = engines.lacks_slots
                if signals.received and self._after_signal is not None:
                    self._after_signal()
            finally:
                self.close()
        if engines.failure is not None:
            raise engines.failure
        if stuck:
            raise RuntimeError(
                f"the worker is stuck: {engines.status().abandoned} handlers never stopped, "
                "and no slot is left. Restart the process, or use processes=True, which is "
                "--processes in Django"
            )

    async def run_async(self) -> None:
        """Works until it is cancelled or closed. `async def` handlers run on the caller's loop.

        It also closes on SIGTERM, unless the program has its own handler for that.

        The loop is yours, so sys.exit() in a task that a handler or middleware creates ends the
        program. Unfinished jobs then stay in their queues. If a stuck handler blocks the loop, the
        worker takes no jobs until the loop runs again.
        """
        loop = asyncio.get_running_loop()
        numbers = [signal.SIGTERM] if _signals.is_unclaimed(signal.SIGTERM) else []
        with _signals.Watch(numbers) as signals:
            engines = self._start(loop)
            if not signals.is_active:
                engines.check_sigterm_after(self._sigterm_s)
            try:
                while not (signals.received or engines.is_over):
                    self._watch_programs(signals)
                    await asyncio.sleep(_CHECK_S)
            finally:
                await self._close_async()
        if engines.failure is not None:
            raise engines.failure

    def _watch_programs(self, signals: _signals.Watch) -> None:
        if not self.options.processes:  # Children notice the signal themselves.
            self._group_signal.look(signals)

    async def _close_async(self) -> None:
        closer = ThreadPoolExecutor(1)  # Handlers may have filled the loop's executor.
        closing = asyncio.get_running_loop().run_in_executor(closer, self.close)
        closer.shutdown(wait=False)
        await asyncio.shield(closing)

    def status(self) -> WorkerStatus:
        """For health checks and metrics."""
        if self._engines is None:
            return WorkerStatus()
        if self._pid != os.getpid():
            error = HoldfastError(_FORKED, reason="CALL_CANCELLED", code="CANCELLED")
            return WorkerStatus("failed", error=error)
        return self._engines.status()

    def __enter__(self) -> Worker:
        self._sigterm_s = _SIGTERM_IN_BLOCK_S
        self.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    async def __aenter__(self) -> Worker:
        """Like start(), but `async def` handlers run on the caller's loop, as with run_async.

        It leaves the signals to the program. The end of the block awaits close().
        """
        self._start(asyncio.get_running_loop()).check_sigterm_after(_SIGTERM_IN_BLOCK_S)
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self._close_async()
