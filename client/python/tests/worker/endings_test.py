"""The endings that only Python has. tests/clients/handler_endings.txt has the common ones."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import contextvars
import dataclasses
import functools
import io
import itertools
import multiprocessing.pool
import sqlite3
import subprocess
import sys
import threading
import unittest
from concurrent.futures import Future
from typing import Any, Callable
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import Bury, FakeHoldfast, Job, Retry, Skip, Snooze, Unavailable, Worker
from holdfast_queue._worker._leases import Leases

Run = Callable[[], Any]
MARK = contextvars.ContextVar("mark", default="clean")
needs_3_11 = unittest.skipIf(sys.version_info < (3, 11), "needs asyncio.timeout and groups")


def ending(handler: Any, *middleware: Any) -> tuple[str, Any]:
    """Runs one job in the fake. Returns its state with its result, or with its failure's type."""
    fake = FakeHoldfast()
    worker = Worker(fake, middleware=middleware, backoff="1h")
    worker.job("q")(handler)
    job_id = fake.enqueue("q", 0, keep_finished="1h")
    with contextlib.suppress(asyncio.CancelledError):
        fake.drain(worker, retry=True)
    job = fake.get_job(job_id, with_finished=True)
    if job.outcome == "done":
        return "done", job.result_lost or job.result
    return job.state, job.failure_records[-1].type if job.failure_records else None


def drain(handler: Any) -> None:
    """Runs one job in the fake, and raises its error."""
    fake = FakeHoldfast()
    worker = Worker(fake)
    worker.job("q")(handler)
    fake.enqueue("q", 0)
    fake.drain(worker)


@dataclasses.dataclass
class Box:
    held: Any


async def give(value: Any) -> Any:
    await asyncio.sleep(0)
    if isinstance(value, BaseException):
        raise value
    return value


def completed(value: Any) -> Future[Any]:
    future: Future[Any] = Future()
    future.set_result(value)
    return future


def swallows(then: Any = None) -> Any:
    async def handler(job: Job) -> Any:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(PATIENCE_S)
        return await give(then)

    return handler


async def rescue(job: Job, run: Run) -> None:
    with contextlib.suppress(BaseException):
        await run()


async def wait_for(job: Job, run: Run) -> Any:
    return await asyncio.wait_for(run(), 0.01)


async def wait_for_wrapper(job: Job, run: Run) -> Any:
    async def wrapper() -> Any:
        return await run()

    return await asyncio.wait_for(wrapper(), 0.01)


async def timeout(job: Job, run: Run) -> Any:
    async with asyncio.timeout(0.01):
        return await run()


async def timer(job: Job, run: Run) -> Any:
    task = asyncio.ensure_future(run())
    asyncio.get_running_loop().call_later(0.01, task.cancel)
    return await task


async def own_scopes() -> None:
    """Cancels the current task in the ways of common libraries, and survives."""
    task: Any = asyncio.current_task()

    async def interrupted(context: contextvars.Context) -> None:
        asyncio.get_running_loop().call_soon(task.cancel, context=context)
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(PATIENCE_S)

    if sys.version_info >= (3, 11):
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0):
                await asyncio.sleep(PATIENCE_S)
        # Before Python 3.13, this leaves Task.cancelling() raised.
        with contextlib.suppress(Exception):
            async with asyncio.TaskGroup() as group:
                group.create_task(give(KeyError()))
        await interrupted(contextvars.Context())  # An unrelated task ends an anyio scope.
        task.uncancel()
    await interrupted(contextvars.copy_context())  # async_timeout 4.0.2 never calls uncancel.


LIMITS = [wait_for, wait_for_wrapper, *([timeout, timer] if sys.version_info >= (3, 11) else [])]


class MiddlewareLimitTest(unittest.TestCase):
    def test_a_handler_that_swallows_the_cancellation_has_not_succeeded(self) -> None:
        for limit, outer in itertools.product(LIMITS, ([], [rescue])):
            for then, expected in (
                ("half", ("delayed", "HandlerCancelled")),
                (KeyError(), ("delayed", "KeyError")),
                (Bury(), ("buried", "Bury")),
                (Skip(), ("done", None)),
                (Skip, ("done", None)),
            ):
                with self.subTest(limit=limit.__name__, rescued=bool(outer), then=then):
                    self.assertEqual(ending(swallows(then), *outer, limit), expected)

    def test_inner_middleware_sees_a_failure_after_a_cancellation(self) -> None:
        commits = []

        async def transaction(job: Job, run: Run) -> None:
            commits.append(await run())

        for limit in LIMITS:
            result = ending(swallows(), limit, transaction)
            self.assertEqual((result, commits), (("delayed", "HandlerCancelled"), []), limit)

    @needs_3_11
    def test_a_handler_cannot_withdraw_the_cancellation_of_its_middleware(self) -> None:
        async def handler(job: Job) -> None:
            await swallows()(job)
            asyncio.current_task().uncancel()

        for limit in (wait_for, wait_for_wrapper, timeout):
            self.assertEqual(ending(handler, limit), ("delayed", "HandlerCancelled"), limit)

    def test_the_cancellations_inside_a_handler_do_not_hide_one_from_outside(self) -> None:
        async def handler(job: Job) -> None:
            await own_scopes()
            cancel.pop()()
            await swallows()(job)

        async def middleware(job: Job, run: Run) -> None:
            task, context = asyncio.current_task(), contextvars.copy_context()
            cancel.append(lambda: context.run(task.cancel))
            await run()

        cancel: list[Run] = []
        self.assertEqual(ending(handler, middleware), ("delayed", "HandlerCancelled"))

    def test_a_second_run_that_is_not_cancelled_succeeds(self) -> None:
        for limit in LIMITS:

            async def twice(job: Job, run: Run, limit: Any = limit) -> Any:
                with contextlib.suppress(Exception):
                    await limit(job, run)
                return await run()

            runs = [lambda job: give("whole"), swallows()]

            async def handler(job: Job, runs: Any = runs) -> Any:
                return await runs.pop()(job)

            with self.subTest(limit.__name__):
                self.assertEqual(ending(handler, twice), ("done", "whole"))

    def test_the_cancellations_inside_a_handler_do_not_count(self) -> None:
        async def handler(job: Job) -> str:
            await own_scopes()
            return "whole"

        async def patient(job: Job, run: Run) -> Any:
            return await asyncio.wait_for(run(), PATIENCE_S)

        async def patient_block(job: Job, run: Run) -> Any:
            async with asyncio.timeout(PATIENCE_S):
                return await run()

        async def in_new_task(job: Job, run: Run) -> Any:
            async def wrapper() -> Any:
                return await run()

            return await asyncio.create_task(wrapper())

        chains = [[], [patient], [in_new_task], [rescue, in_new_task, patient]]
        if sys.version_info >= (3, 11):
            chains += [[patient_block], [rescue, patient_block, patient]]
        for middleware in chains:
            self.assertEqual(ending(handler, *middleware), ("done", "whole"), middleware)

    def test_a_handler_shares_the_task_and_the_context_of_its_middleware(self) -> None:
        async def outer(job: Job, run: Run) -> bool:
            await run()
            return MARK.get() is asyncio.current_task()

        async def handler(job: Job) -> None:
            MARK.set(asyncio.current_task())

        self.assertEqual(ending(handler, outer), ("done", True))


@needs_3_11
class ExceptionGroupTest(unittest.TestCase):
    def test_a_real_error_wins_and_then_the_strongest_outcome(self) -> None:
        def group(*parts: Exception) -> Exception:
            return ExceptionGroup("", parts)  # noqa: F821

        caused = KeyError()
        caused.__cause__ = Skip()
        for error, expected in (
            (group(Skip(), group(Retry(), Snooze())), ("delayed", "Retry")),
            (group(Retry(), group(group(Bury()))), ("buried", "Bury")),
            (group(Skip(), group(Bury(), KeyError())), ("delayed", "ExceptionGroup")),
            (caused, ("delayed", "KeyError")),
        ):
            self.assertEqual(ending(lambda job, error=error: give(error)), expected)

    def test_a_skip_that_ends_a_task_group_fails_the_job(self) -> None:
        async def handler(job: Job, outcome: Exception) -> None:
            async with asyncio.TaskGroup() as group:
                group.create_task(asyncio.sleep(PATIENCE_S))
                group.create_task(give(outcome))

        self.assertEqual(ending(lambda job: handler(job, Bury())), ("buried", "Bury"))
        self.assertEqual(ending(lambda job: [handler(job, Skip())]), ("delayed", "RuntimeError"))
        nursery = ExceptionGroup("Exceptions from Trio nursery", [Skip()])  # noqa: F821
        nested = ExceptionGroup("", [Skip(), nursery])  # noqa: F821
        for run in (lambda job: handler(job, Skip()), lambda job: give(nested)):
            with self.assertRaisesRegex(RuntimeError, "Skip .* cancels its other tasks"):
                drain(run)

    def test_middleware_cannot_forgive_a_group_with_an_outcome(self) -> None:
        for parts, expected in (([KeyError(), Bury()], "delayed"), ([KeyError()], "done")):
            error = ExceptionGroup("", parts)  # noqa: F821
            self.assertEqual(ending(lambda job, error=error: give(error), rescue)[0], expected)


class ContainerTest(unittest.TestCase):
    def test_values_take_the_places_of_their_futures(self) -> None:
        pair = collections.namedtuple("pair", "left right")

        async def handler(job: Job) -> Any:
            shared = give(1)
            return {
                "list": [shared, shared, asyncio.create_task(give([give(2)])), "plain"],
                "tuple": pair(completed(3), collections.deque([give(4)])),
                "set": {completed(5)},
                "view": {"key": give(6)}.values(),
            }

        expected = {"list": [1, 1, [2], "plain"], "tuple": [3, [4]], "set": [5], "view": [6]}
        self.assertEqual(ending(handler), ("done", expected))

    def test_a_def_middleware_gets_the_values(self) -> None:
        result = ending(lambda job: [give(1), completed(2)], lambda job, run: sum(run()))
        self.assertEqual(result, ("done", 3))

    def test_the_keys_of_a_dict_count(self) -> None:
        self.assertEqual(ending(lambda job: {give(KeyError()): "url"}), ("delayed", "KeyError"))

    def test_all_work_ends_before_the_strongest_ending_counts(self) -> None:
        for values, expected in (
            ([Skip(), KeyError(), Bury()], ("delayed", "KeyError")),
            ([Retry(), Bury, Skip()], ("buried", "Bury")),
            ([Skip(), 1], ("done", None)),
        ):
            ended: list[None] = []

            async def slow(ended: list[None] = ended) -> None:
                ended.append(await asyncio.sleep(0.01))

            result = ending(lambda job, values=values: [*map(give, values), slow()])
            self.assertEqual((result, ended), (expected, [None]))

    def test_lazy_work_fails_the_job_wherever_it_is(self) -> None:
        for make in (
            lambda: {"rows": (n for n in "ab")},
            lambda: [[map(print, "ab")]],
            lambda: [give([map(print, "ab")]), give(Skip())],
            lambda: completed(lambda: None),
        ):
            self.assertEqual(
                ending(lambda job, make=make: make(), rescue), ("delayed", "TypeError")
            )

    def test_a_function_inside_a_container_is_data(self) -> None:
        result = ending(lambda job: {"then": lambda: 7}, lambda job, run: run()["then"]())
        self.assertEqual(result, ("done", 7))

    def test_cycles_and_depth_do_no_harm(self) -> None:
        for inner, state in ((1, "done"), (KeyError(), "delayed")):
            cycle: list[Any] = [give(inner)]
            cycle.append(cycle)
            deep: list[Any] = [give(inner)]
            for _ in range(5000):
                deep = [deep]
            for value in (cycle, deep):
                self.assertEqual(ending(lambda job, value=value: value)[0], state)

    def test_an_awaitable_that_returns_itself_is_awaited_once(self) -> None:
        class Model(dict):
            def __await__(self) -> Any:
                return give(self).__await__()

        class Row:
            __await__ = Model.__await__

        self.assertEqual(ending(lambda job: [Model(a=1)]), ("done", [{"a": 1}]))
        self.assertIn("has the type Row", ending(lambda job: [Row()])[1])


class UnfinishedTest(unittest.TestCase):
    def test_outcomes_and_raised_errors_in_a_list_count_as_in_a_group(self) -> None:
        for values, expected in (
            ([1, Retry()], ("delayed", "Retry")),
            ([Retry(), Bury()], ("buried", "Bury")),
            ([Skip(), KeyError(), Bury()], ("delayed", "KeyError")),
            ([1, Skip()], ("done", None)),
        ):

            async def handler(job: Job, values: Any = values) -> Any:
                return await asyncio.gather(*map(give, values), return_exceptions=True)

            self.assertEqual(ending(handler), expected)
        self.assertEqual(ending(lambda job: [None, Retry()]), ("delayed", "Retry"))
        self.assertEqual(ending(lambda job: {"a": (int, Bury)}), ("buried", "Bury"))
        self.assertEqual(ending(lambda job: [KeyError("never raised")])[0], "done")

    def test_a_falsy_exception_fails_its_future(self) -> None:
        class Empty(Exception):
            def __len__(self) -> int:
                return 0

        future: Future[None] = Future()
        future.set_exception(Empty())
        self.assertEqual(ending(lambda job: future), ("delayed", "Empty"))

    def test_work_that_has_not_begun_fails_the_job(self) -> None:
        class Pages:
            __iter__ = __next__ = __call__ = print

        coroutine = give(1)
        self.addCleanup(coroutine.close)
        for value in (
            itertools.starmap(print, [()]),
            itertools.chain([1], map(print, "a")),
            [zip("a", "b"), zip("a", enumerate(n for n in "a"))],
            filter(print, "a"),
            Pages(),
            functools.lru_cache(give),
            [Box(1), Box({"a": Box(coroutine)})],
        ):
            with self.subTest(value), self.assertRaisesRegex(TypeError, "has not run"):
                drain(lambda job, value=value: value)

    def test_views_files_and_cursors_are_data(self) -> None:
        database = sqlite3.connect(":memory:")
        self.addCleanup(database.close)
        used, cycle = (n for n in "a"), Box(None)
        cycle.held = [cycle, list(used), used, completed(1), print]
        for value in (
            iter([1]),
            reversed(collections.deque([1])),
            zip({"a": print}.items(), range(2), itertools.count()),
            itertools.chain("a", [1]),
            io.StringIO("a"),
            database.execute("CREATE TABLE done (n)"),
            mock.MagicMock(),
            cycle,
        ):
            self.assertEqual(ending(lambda job, value=value: value)[0], "done", value)

    def test_work_that_still_runs_fails_the_job(self) -> None:
        end = threading.Event()
        thread = threading.Thread(target=end.wait, args=[PATIENCE_S])
        thread.start()
        pool = multiprocessing.pool.ThreadPool(2)
        self.addCleanup(pool.terminate)
        self.addCleanup(end.set)
        call, calls = pool.apply_async(end.wait), pool.imap(end.wait, [PATIENCE_S])
        future: Future[None] = Future()
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
            values = (thread, call, calls, [process], Box(future))
            for value in values:
                with self.subTest(value), self.assertRaisesRegex(TypeError, "wait for it"):
                    drain(lambda job, value=value: value)
        end.set()
        future.set_result(None)
        thread.join()
        self.assertEqual((call.get(), list(calls)), (True, [True]))
        self.assertEqual(ending(lambda job: values)[0], "done")

    def test_an_asyncio_subprocess_must_have_ended(self) -> None:
        async def handler(job: Job) -> Any:
            started.append(await asyncio.create_subprocess_exec("cat", stdin=subprocess.PIPE))
            return started[0]

        async def middleware(job: Job, run: Run) -> Any:
            with self.assertRaisesRegex(TypeError, "wait for it"):
                await run()
            started[0].stdin.close()
            await started[0].wait()

        started: list[Any] = []
        self.assertEqual(ending(handler, middleware), ("delayed", "TypeError"))
        self.assertEqual(ending(lambda job: started)[0], "done")


class FakeTest(unittest.TestCase):
    def test_no_context_variable_passes_to_the_next_job(self) -> None:
        fake, seen = FakeHoldfast(), []
        worker = Worker(fake)
        worker.job("q")(lambda job: (seen.append(MARK.get()), MARK.set("dirty")))
        fake.enqueue_many("q", [0, 1])
        fake.drain(worker)
        fake.enqueue_many("q", [2, 3])
        asyncio.run(fake.drain_async(worker))
        self.assertEqual(seen, ["clean"] * 4)


class WorkerTest(NodeTest):
    def test_a_limit_sets_cancelled_for_a_def_handler(self) -> None:
        for limit in LIMITS:
            self.queue += "x"
            job_id = self.hf.enqueue(self.queue, 0)
            self.work(lambda job: job.cancelled.wait(), middleware=[limit], backoff="1h")
            self.assertEqual(self.failure(job_id).type, "HandlerCancelled")

    def test_a_running_future_keeps_the_lease_until_the_grace_is_over(self) -> None:
        running: Future[None] = Future()
        running.set_running_or_notify_cancel()
        unstarted: Future[None] = Future()

        def handler(job: Job) -> Any:
            job.cancelled.wait(PATIENCE_S)  # So the wait for the futures begins cancelled.
            return [running, unstarted]

        job_id = self.hf.enqueue(self.queue, 0)
        worker = self.work(handler, timeout=0.05, grace=1, backoff="1h")
        self.assertEqual(self.failure(job_id).type, "JobTimeout")
        self.assertEqual((worker.status().abandoned, unstarted.cancelled()), (1, True))
        running.set_result(None)
        wait_until(lambda: worker.status().abandoned == 0)

    def test_a_thread_passes_no_context_variable_to_a_coroutine(self) -> None:
        seen = []

        def plain(job: Job) -> None:
            seen.append(MARK.get())
            MARK.set("dirty")

        async def coroutine(job: Job) -> None:
            plain(job)

        worker = self.worker(concurrency=1, prefetch=10)
        for queue, handler in ((self.queue, plain), (f"{self.queue}.async", coroutine)):
            worker.job(queue)(handler)
            self.hf.enqueue_many(queue, range(3))
        with worker:
            wait_until(lambda: len(seen) == 6)
        self.assertEqual(seen, ["clean"] * 6)

    def run_with_overdue_renewals(self, first: Run, jobs: int) -> list[tuple[int, int]]:
        """Calls `first` once the worker's leases seem over, although the server holds them.

        Returns the attempt and the failures that each run of the handler saw.
        """
        call, runs = self.hf._calls.call, []

        def unreliable(name: str, *arguments: Any, **options: Any) -> Any:
            if name == "Touch":
                wait_until(lambda: runs)
                raise Unavailable("no node answers", retryable=True)
            return call(name, *arguments, **options)

        def handler(job: Job) -> None:
            runs.append((job.attempt, job.failures))
            if len(runs) == 1:
                wait_until(lambda: sum(one.cancelled.is_set() for one in held) == jobs)
                first()

        def add(leases: Leases, job: Job, message: Any, add: Any = Leases.add) -> None:
            if job.attempt == 1:
                message.lease_remaining.FromMilliseconds(1)
                held.append(job)
            add(leases, job, message)

        held: list[Job] = []
        self.hf.enqueue_many(self.queue, range(jobs), lease="1h")
        short_leases = mock.patch.object(Leases, "add", add)
        with short_leases, mock.patch.object(self.hf._calls, "call", unreliable):
            self.work(handler, concurrency=1, prefetch=1, backoff=0.001)
            wait_until(lambda: self.kinds().count("done") == jobs)
        return runs

    def test_a_return_after_an_overdue_renewal_counts_no_failure(self) -> None:
        self.assertEqual(self.run_with_overdue_renewals(lambda: None, 1), [(1, 0), (2, 0)])

    def test_an_error_after_an_overdue_renewal_is_a_failure(self) -> None:
        self.assertEqual(self.run_with_overdue_renewals(lambda: 1 / 0, 1), [(1, 0), (2, 1)])

    def test_a_waiting_job_with_an_overdue_renewal_goes_back_unstarted(self) -> None:
        self.assertEqual(self.run_with_overdue_renewals(lambda: None, 2), [(1, 0), (2, 0), (2, 0)])

    @needs_3_11
    def test_the_end_of_asyncio_run_does_not_finish_a_job(self) -> None:
        async def program() -> None:
            worker = self.worker(backoff="1h")
            started = asyncio.Event()

            @worker.job(self.queue)
            async def handler(job: Job) -> None:
                started.set()
                await swallows()(job)

            self.background = asyncio.create_task(worker.run_async())
            await started.wait()

        self.hf.enqueue(self.queue, 0)
        asyncio.run(program())
        self.assertEqual(self.kinds(), ["failed"])

    def test_a_handler_with_its_own_scopes_finishes_while_run_async_is_cancelled(self) -> None:
        async def program() -> None:
            worker = self.worker(backoff="1h")

            @worker.job(self.queue)
            async def handler(job: Job) -> None:
                running.cancel()
                await own_scopes()

            running = asyncio.create_task(worker.run_async())
            await asyncio.wait([running])

        self.hf.enqueue(self.queue, 0)
        asyncio.run(program())
        self.assertEqual(self.kinds(), ["done"])


if __name__ == "__main__":
    main()
