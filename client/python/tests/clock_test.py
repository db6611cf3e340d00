"""The test clock of a temporary node, and drain: clock_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import os
import pathlib
import subprocess
import tempfile
import threading
import time
import unittest
from datetime import timedelta
from typing import Any, Callable
from unittest import mock

from node_case import PATIENCE_S, main, wait_until

from holdfast_queue import (
    Bury,
    DrainError,
    DrainResult,
    HoldfastError,
    Job,
    RateLimit,
    RetryPolicy,
    TemporaryNode,
    Worker,
)


def fail(job: Job) -> None:
    raise ValueError("the gateway is down")


class ClockCase(unittest.TestCase):
    def setUp(self) -> None:
        self.node = TemporaryNode(test_clock=True, flags=["--shards=4"]).__enter__()
        self.addCleanup(self.node.__exit__)
        self.hf = self.node.client(timeout=PATIENCE_S)

    def worker(self, handler: Callable[[Job], Any], *queues: str, **options: Any) -> Worker:
        worker = Worker(self.hf, **options)
        for queue in queues or ("q",):
            worker.job(queue)(handler)
        return worker

    def drain(self, worker: Worker, **options: Any) -> DrainResult:
        return self.node.drain(worker, **{"timeout": PATIENCE_S, **options})

    def ready(self, queue: str) -> int:
        return self.hf.get_queue(queue).counts.ready


class AdvanceTest(ClockCase):
    def test_the_times_of_jobs_follow(self) -> None:
        self.node.advance("400d")
        start = self.node.now()
        self.assertGreater(start.timestamp(), time.time() + 399 * 86400)
        self.hf.enqueue("delay", 0, delay="2h")
        self.hf.enqueue("run_at", 0, run_at=start + timedelta(hours=2))
        self.hf.enqueue("ttl", 0, ttl="2h")
        self.hf.enqueue("lease", 0, lease="2h")
        self.hf.reserve("lease")
        first = self.hf.enqueue("dedup", 0, dedup_key="k", dedup_window="2h")

        def facts() -> list[int]:
            self.hf.enqueue("dedup", 0, dedup_key="k", dedup_window="2h")
            ready = [self.ready(queue) for queue in ("delay", "run_at", "ttl", "dedup")]
            return [*ready, self.hf.get_queue("lease").counts.reserved]

        self.node.advance("1h")
        self.assertEqual(facts(), [0, 0, 1, 1, 1])
        self.node.advance("1h")
        self.assertEqual(facts(), [1, 1, 0, 2, 0])
        created = self.hf.get_job(first).created_at
        self.assertLess(abs(created - start), timedelta(minutes=30))

    def test_each_tick_of_a_schedule_runs(self) -> None:
        self.hf.put_schedule("every", "s", 0, every="1d", start=self.node.now() + timedelta(0.5))
        self.hf.put_schedule("cron", "s", 0, cron="0 * * * *")
        self.node.advance("3d")
        self.assertEqual(self.ready("every"), 3)
        self.assertIn(self.ready("cron"), (72, 73))  # A real hour may end during the test.
        before = self.node.now()
        self.assertGreater(self.hf.preview_schedule(cron="@daily")[0], before)

    def test_a_running_job_loses_its_lease_and_the_worker_goes_on(self) -> None:
        started, cancelled = threading.Event(), []

        def handler(job: Job) -> None:
            if job.attempt == 1:
                started.set()
                cancelled.append(job.cancelled.wait(PATIENCE_S))

        worker = self.worker(handler)
        worker.start()
        self.hf.enqueue("q", 0)
        self.assertTrue(started.wait(PATIENCE_S))
        self.node.advance("1d")
        wait_until(lambda: cancelled)
        self.assertEqual((self.drain(worker).done, cancelled), (1, [True]))

    def test_the_clock_has_a_limit(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "100 years"):
            self.node.advance("40000d")
        self.assertLess(self.node.now().timestamp(), time.time() + 1)

    def test_the_node_takes_no_other_member(self) -> None:
        with self.assertRaisesRegex(HoldfastError, "--test-clock"):
            self.hf.call("AddMember", node_id=2, address="127.0.0.1:1")


class DrainTest(ClockCase):
    def test_a_delay_of_a_day_and_three_retries(self) -> None:
        times = []

        def handler(job: Job) -> None:
            times.append(self.node.now())
            if job.attempt <= 3:
                fail(job)

        began, start = time.monotonic(), self.node.now()
        self.hf.enqueue("q", 0, delay="1d")
        result = self.drain(self.worker(handler, backoff=lambda failures: "1h"))
        print(f"a day and three retries took {time.monotonic() - began:.2f} s")
        self.assertEqual(result, DrainResult(done=1, failed=3))
        self.assertEqual([(at - start) // timedelta(hours=1) for at in times], [24, 25, 26, 27])

    def test_follow_ups_dead_letters_and_buried_jobs(self) -> None:
        def handler(job: Job) -> None:
            if job.queue == "first":
                job.follow_up("second", 0, delay="3d")
            elif job.queue == "second":
                fail(job)
            else:
                raise Bury("a person must look")

        policy = RetryPolicy(max_attempts=2)
        self.hf.update_queue("second", retry_policy=policy, dead_letter_queue="dead")
        self.hf.enqueue("first", 0)
        result = self.drain(self.worker(handler, "first", "second", "dead"))
        self.assertEqual(result, DrainResult(done=1, failed=3, buried=1))

    def test_a_rate_is_skipped_but_a_paused_queue_is_left(self) -> None:
        self.hf.update_queue("q", max_rate=RateLimit(1, "1h"))
        self.hf.enqueue_many("q", range(3))
        self.hf.enqueue("paused", 0, delay="9d")
        self.hf.pause_queue("paused")
        start = self.node.now()
        result = self.drain(self.worker(lambda job: None, "q", "paused"))
        self.assertEqual(result, DrainResult(done=3, left=1))
        self.assertEqual(round((self.node.now() - start) / timedelta(hours=1)), 2)

    def test_without_advance_only_ready_jobs_run(self) -> None:
        self.hf.enqueue("q", 0)
        self.hf.enqueue("q", 0, delay="1h")
        worker = self.worker(lambda job: None)
        self.assertEqual(self.drain(worker, advance=False), DrainResult(done=1, left=1))
        self.assertEqual(self.drain(worker), DrainResult(done=1))

    def test_future_ticks_are_no_work(self) -> None:
        self.hf.put_schedule("q", "s", 0, every="1d", start=self.node.now() + timedelta(0.5))
        self.hf.enqueue("q", 0, delay="2d")
        self.assertEqual(self.drain(self.worker(lambda job: None)), DrainResult(done=3))

    def test_endless_work_ends_at_a_limit(self) -> None:
        self.hf.enqueue("q", 0)
        with self.assertRaisesRegex(DrainError, "more than 5 attempts") as raised:
            self.drain(self.worker(fail, max_attempts="unlimited"), max_failures=5)
        self.assertEqual(raised.exception.result.left, 1)
        with self.assertRaisesRegex(DrainError, "still have work after 0.1 s"):
            self.drain(self.worker(lambda job: job.follow_up("q", 0, delay="1d")), timeout=0.1)

    def test_a_hung_handler_is_named_and_cancelled(self) -> None:
        started, cancelled = threading.Event(), []

        def handler(job: Job) -> None:
            started.set()
            cancelled.append(job.cancelled.wait(PATIENCE_S))

        worker = self.worker(handler, stop_timeout="1h")
        worker.start()
        self.hf.enqueue("q", 0)
        self.assertTrue(started.wait(PATIENCE_S))
        with self.assertRaisesRegex(DrainError, "a handler is still running"):
            self.drain(worker, timeout=0.01)
        wait_until(lambda: cancelled)
        self.assertEqual(cancelled, [True])

    def test_a_process_clock_in_the_past_does_no_harm(self) -> None:
        with mock.patch("time.time", return_value=1.5e9):
            self.hf.enqueue("q", 0)
            self.assertEqual(self.drain(self.worker(lambda job: None)), DrainResult(done=1))

    def test_the_clusters_max_attempts_outranks_a_worker_without_a_limit(self) -> None:
        self.hf.enqueue("q", 0)
        result = self.drain(self.worker(fail, max_attempts="unlimited"))
        self.assertEqual(result, DrainResult(failed=25, buried=1))

    def test_async_handlers_run_on_the_callers_loop(self) -> None:
        loops = []

        async def handler(job: Job) -> None:
            loops.append(asyncio.get_running_loop())

        async def drain() -> None:
            await self.node.drain_async(self.worker(handler), timeout=PATIENCE_S)
            self.assertEqual(loops, [asyncio.get_running_loop()])

        self.hf.enqueue("q", 0, delay="1d")
        asyncio.run(drain())

    def test_a_cancelled_drain_stops_its_worker(self) -> None:
        async def cancel() -> None:
            started = asyncio.Event()

            async def handler(job: Job) -> None:
                job.follow_up("q", 0, delay="1h")
                started.set()

            self.hf.enqueue("q", 0)
            worker = self.worker(handler)
            worker._start(asyncio.get_running_loop())
            task = asyncio.create_task(self.node.drain_async(worker, timeout=2 * PATIENCE_S))
            await asyncio.wait_for(started.wait(), PATIENCE_S)
            task.cancel()
            await asyncio.wait([task], timeout=PATIENCE_S)
            self.assertEqual((task.cancelled(), worker.status().state), (True, "closed"))

        asyncio.run(cancel())

    def test_an_invalid_queue_name_is_rejected(self) -> None:
        with self.assertRaisesRegex(ValueError, "'a b' is not"):
            self.drain(self.worker(fail, "q", "a b"))


class GuardTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def expect_no_start(self, why: str, node: TemporaryNode) -> None:
        with self.assertRaisesRegex(RuntimeError, why), node:
            pass

    def test_a_cluster_is_rejected(self) -> None:
        for flag in ("--join=127.0.0.1:1", "--initial-cluster=1=127.0.0.1:1"):
            command = [os.environ["HOLDFAST_BIN"], "serve", "--check", "--test-clock", flag]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn("--test-clock is for a single node", done.stderr)

    def test_a_data_directory_is_never_shared_with_a_normal_node(self) -> None:
        flags = [f"--data-dir={self.folder}/normal"]
        with TemporaryNode(flags=flags) as node, self.assertRaisesRegex(RuntimeError, "no test"):
            node.advance(1)
        self.expect_no_start("needs an empty", TemporaryNode(flags=flags, test_clock=True))
        flags = [f"--data-dir={self.folder}/test"]
        with TemporaryNode(flags=flags, test_clock=True) as node:
            pass
        self.assertRaisesRegex(RuntimeError, "has stopped", node.advance, 1)
        self.expect_no_start("was used with --test-clock", TemporaryNode(flags=flags))


if __name__ == "__main__":
    main()
