"""The warnings that a worker finds. Each test first runs correct programs, which must be quiet."""

from __future__ import annotations

import asyncio
import contextlib
import multiprocessing
import os
import runpy
import signal
import socket
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, main, wait_until
from warnings_case import WarningsTest

from holdfast_queue import (
    AsyncClient,
    Bury,
    Job,
    RateLimit,
    Retry,
    RetryPolicy,
    Skip,
    Snooze,
    WaitTimeout,
)
from holdfast_queue._worker._worker_checks import check_connections

POOL = """
import asyncio
tasks = []
async def connect(job):
    tasks.append(asyncio.create_task(asyncio.Event().wait()))
"""


def fail(job: object) -> None:
    raise KeyError("address")


def swallow(job: object, run: Any) -> None:
    with contextlib.suppress(Exception):
        run()


async def forever() -> None:
    await asyncio.Event().wait()


class TasksTest(WarningsTest):
    def on_own_loop(self, handler: Any, factory: Any = None) -> None:
        """Runs one job under asyncio.run, which ends the tasks that are left."""

        async def work() -> None:
            asyncio.get_running_loop().set_task_factory(factory)
            worker = self.worker()
            worker.job(self.queue)(handler)
            running = asyncio.create_task(worker.run_async())
            await AsyncClient(self.hf).enqueue_and_wait(self.queue, 1, timeout=PATIENCE_S)
            await asyncio.to_thread(worker.close)
            await running
            self.assertIs(asyncio.get_running_loop().get_task_factory(), factory)
            self.assertNotIn("create_task", vars(asyncio.get_running_loop()))

        asyncio.run(work())

    def test_a_task_that_nobody_awaits(self) -> None:
        async def correct(job: Job) -> Any:
            heartbeat = asyncio.create_task(forever())
            await asyncio.gather(asyncio.sleep(0), asyncio.sleep(0))
            heartbeat.cancel()

        async def returns_it(job: Job) -> Any:
            return [asyncio.create_task(asyncio.sleep(0))]

        async def forgets(job: Job) -> None:
            self.task = asyncio.create_task(forever())

        self.on_own_loop(correct)
        self.on_own_loop(correct, lambda loop, work, **more: asyncio.Task(work, loop=loop, **more))
        self.attempt(returns_it)
        self.expect_codes()
        self.on_own_loop(forgets)
        self.expect_codes("work_left_running")
        self.assertIn(f"{__file__}:{forgets.__code__.co_firstlineno + 1} ", self.logged.lines[0])
        self.queue += ".in-a-child"
        self.attempt(forgets, processes=True)
        self.expect_codes("work_left_running", "work_left_running")

    def test_a_job_that_is_used_after_it_is_done(self) -> None:
        jobs: list[Job] = []

        def gives_up(job: Job) -> None:
            jobs.append(job)
            raise Bury("no")

        self.attempt(gives_up, "buried")
        jobs.pop().progress(0.5)
        self.attempt(lambda job: job.progress(0.5) or jobs.append(job))
        self.expect_codes()
        jobs.pop().progress(0.5)
        self.expect_codes("work_left_running")
        self.queue += ".follow-up"
        self.attempt(jobs.append)
        self.assertRaises(RuntimeError, jobs.pop().follow_up, "next", 1)
        self.expect_codes("work_left_running", "work_left_running")

    def test_the_program_keeps_control_of_its_loop(self) -> None:
        def plain(loop: Any, work: Any, **options: Any) -> Any:
            return asyncio.Task(work, loop=loop, **options)

        factory = mock.Mock(wraps=getattr(asyncio, "eager_task_factory", plain))
        seen: list[Any] = []

        async def sets_a_factory(job: Job) -> None:
            loop = asyncio.get_running_loop()
            loop.set_debug(True)
            await (named := loop.create_task(asyncio.sleep(0), name="named"))
            seen.extend((loop.get_task_factory(), repr(named)))
            loop.set_task_factory(factory)
            self.task = asyncio.create_task(forever())
            loop.set_task_factory(None)

        self.on_own_loop(sets_a_factory)
        self.assertIsNone(seen[0])
        self.assertRegex(seen[1], "name='named'.* created at .*worker_warnings_test.py")
        factory.assert_called_once()
        self.expect_codes("work_left_running")

    def test_an_installed_package_counts_only_if_it_has_the_handler(self) -> None:
        path = self.folder / "site-packages" / "pool.py"
        path.parent.mkdir()
        path.write_text(POOL)
        connect = runpy.run_path(str(path), run_name="pool")["connect"]

        async def uses_the_pool(job: Job) -> None:
            await connect(job)

        self.on_own_loop(uses_the_pool)
        self.expect_codes()
        self.on_own_loop(connect)
        self.expect_codes("work_left_running")

    def test_a_skip_beside_a_running_branch(self) -> None:
        async def skip() -> None:
            raise Skip

        async def alone(job: Job) -> None:
            await asyncio.gather(skip())

        async def beside(job: Job) -> None:
            await asyncio.gather(forever(), skip())

        self.on_own_loop(alone)
        self.expect_codes()
        self.on_own_loop(beside)
        self.expect_codes("skip_in_branch")


class HandlersTest(WarningsTest):
    def test_middleware_that_swallows_an_error(self) -> None:
        handler = mock.Mock(side_effect=[KeyError(), None])
        self.attempt(lambda _: handler(), middleware=[lambda job, run: swallow(job, run) or run()])
        self.attempt(fail, middleware=[lambda job, run: swallow(job, run) or Skip()])
        self.attempt(lambda job: Bury(), "buried", middleware=[swallow])
        self.expect_codes()
        self.attempt(fail, middleware=[swallow])
        self.expect_codes("error_swallowed")
        self.assertIn(f"queue {self.queue}: The error was KeyError.", self.logged.lines[0])

    def test_an_outcome_without_raise(self) -> None:
        def correct(job: Job) -> Any:
            for outcome in (Retry, Bury("caught")):
                with contextlib.suppress(Retry, Bury):
                    raise outcome
            return {429: Snooze(60), 404: Bury()}.get(200)

        def forgets(job: Job) -> None:
            if job.id:
                Snooze(delay=60)

        self.attempt(correct)
        self.expect_codes()
        self.attempt(forgets)
        self.expect_codes("error_swallowed")
        self.assertIn(f"The Snooze at {__file__}:", self.logged.lines[0])

    def test_middleware_for_lists_may_fail_each_job(self) -> None:
        def fail_each(jobs: list[Job], run: Any) -> None:
            swallow(jobs, run)
            jobs[0].fail(Bury())

        for middleware, codes in ((fail_each, ()), (swallow, ("error_swallowed",))):
            self.events.clear()
            self.hf.enqueue(self.queue, 1)
            worker = self.worker()
            worker.jobs(self.queue, max_jobs=1, middleware=[middleware])(fail)
            with worker:
                wait_until(self.kinds)
            self.expect_codes(*codes)

    def test_child_processes_share_one_warning(self) -> None:
        both = multiprocessing.Barrier(2)
        self.work(lambda job: fail(both.wait(PATIENCE_S)), middleware=[swallow], processes=True)
        self.hf.enqueue_many(self.queue, [1, 2])
        wait_until(lambda: self.kinds() == ["done", "done"])
        self.expect_codes("error_swallowed")

    def test_a_wait_for_the_same_slots(self) -> None:
        inner = f"{self.queue}.inner"
        for slots, codes in ((1, ()), (None, ("wait_for_own_worker",))):
            worker = self.worker()
            worker.job(self.queue)(lambda job: self.hf.enqueue_and_wait(inner, 1))
            worker.job(inner, concurrency=slots)(lambda job: 7)
            with worker:
                self.assertEqual(self.hf.enqueue_and_wait(self.queue, 1), 7)
            self.expect_codes(*codes)
        self.assertIn(f"queue {inner}:", self.logged.lines[0])

    def test_a_wait_by_id_for_the_same_slots(self) -> None:
        inner = self.hf.enqueue(self.queue, "inner", delay="1h")

        def wait(job: Job) -> None:
            with contextlib.suppress(WaitTimeout):
                self.hf.wait_for_job(inner, timeout=job.data)

        self.work(wait)
        self.hf.enqueue_and_wait(self.queue, 0)
        self.expect_codes()
        self.hf.enqueue(self.queue, PATIENCE_S)
        self.assertEqual(wait_until(lambda: self.logged.codes), ["wait_for_own_worker"])
        self.hf.cancel_job(inner)

    def test_a_snooze_after_the_timeout(self) -> None:
        self.attempt(lambda job: Snooze("1h"), "returned")
        self.expect_codes()
        self.attempt(lambda job: job.cancelled.wait() and Snooze("1h"), "returned", timeout=0.1)
        self.expect_codes("snooze_after_timeout")

    def test_a_lost_result_of_a_job_with_a_record(self) -> None:
        self.hf.update_queue(self.queue, keep_finished=0)
        self.hf.enqueue(self.queue, 1, dedup_key="without a record")
        self.attempt(lambda job: object())
        self.hf.update_queue(self.queue, keep_finished="1h")
        self.attempt(lambda job: "small")
        self.expect_codes()
        self.attempt(lambda job: object())
        self.expect_codes("result_lost")


class RetriesTest(WarningsTest):
    def test_the_lower_limit_applies(self) -> None:
        for queues, workers, failures in ((5, 2, 2), (2, 5, 2), ("unlimited", 1, 1)):
            self.hf.update_queue(self.queue, retry_policy=RetryPolicy(queues, 0.001))
            with contextlib.closing(self.work(fail, max_attempts=workers)):
                job_id = self.hf.enqueue(self.queue, 1)
                wait_until(lambda: self.hf.get_queue(self.queue).counts.buried)
            job = self.hf.get_job(job_id)
            self.assertEqual((job.attempts, job.failures), (failures, failures))
            self.hf.purge_queue(self.queue)

    def test_the_longer_backoff_applies(self) -> None:
        for queues, workers in (("1h", 0), (0.001, "1h")):
            self.hf.update_queue(self.queue, retry_policy=RetryPolicy(5, queues))
            with contextlib.closing(self.work(fail, backoff=workers)):
                self.failure(job_id := self.hf.enqueue(self.queue, 1))
            job = self.hf.call("Peek", job_id=job_id).job
            self.assertGreater(job.ready_time.seconds - job.create_time.seconds, 2000)

    def test_the_workers_last_attempt_makes_a_dead_letter(self) -> None:
        dead = f"{self.queue}.dead"
        self.hf.update_queue(self.queue, dead_letter_queue=dead)
        with contextlib.closing(self.work(fail, max_attempts=1)):
            self.hf.enqueue(self.queue, "lost address")
            (letter,) = wait_until(lambda: self.hf.reserve(dead))
        self.assertEqual(letter.data, "lost address")
        self.expect_codes()


class SetupTest(WarningsTest):
    def test_prefetch_in_a_queue_with_a_rate(self) -> None:
        self.hf.update_queue("free", max_reserved=5)
        self.hf.update_queue(self.queue, max_rate=RateLimit(100))
        self.attempt(lambda job: None)
        self.expect_codes()
        worker = self.worker(prefetch=5)
        for queue in ("free", self.queue):  # The worker checks them in this order.
            worker.job(queue)(fail)
        with worker:
            self.assertEqual(wait_until(lambda: self.logged.codes), ["prefetch_with_rate"])
        self.assertIn(f"queue {self.queue}:", self.logged.lines[0])

    @mock.patch("holdfast_queue._worker._worker._SIGTERM_S", 0)
    def test_a_background_worker_without_a_signal_handler(self) -> None:
        for handler, codes in ((lambda *_: None, ()), (signal.SIG_DFL, ("no_signal_handler",))):
            signal.signal(signal.SIGTERM, handler)
            # The timeout runs on the same thread as the check, and after it.
            self.attempt(lambda job: job.cancelled.wait(), "failed", timeout=0.01)
            self.expect_codes(*codes)

    def test_children_that_inherit_a_database_connection(self) -> None:
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder)  # The path of a socket must be short.
        self.addCleanup(socket.setdefaulttimeout, None)
        socket.setdefaulttimeout(PATIENCE_S)
        for name, codes in (("log.sock", ()), (".s.PGSQL.5432", ("fork_shares_connection",))):
            with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
                server.bind(name)
                server.listen()
                client.connect(name)
                client.setblocking(True)
                self.attempt(lambda job: None, processes=True)
                self.assertTrue(os.get_blocking(client.fileno()))
            self.expect_codes(*codes)

    def test_the_search_for_connections_ignores_a_replaced_socket_class(self) -> None:
        with mock.patch("socket.socket", side_effect=RuntimeError("tests may not use sockets")):
            check_connections(self.hf._warnings)
        self.expect_codes()


if __name__ == "__main__":
    main()
