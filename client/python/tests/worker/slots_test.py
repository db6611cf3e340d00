"""Queues with their own slots, and Snooze: slots_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import os
import pickle
import threading
import unittest
from typing import Any

from node_case import PATIENCE_S, NodeTest, main, wait_until
from tests.clients.cluster import Cluster

from holdfast_queue import Client, HoldfastError, Job, Snooze, TemporaryNode, Worker


class SlotsTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.one, self.three = f"{self.queue}.one", f"{self.queue}.three"
        self.queues = (self.queue, self.one, self.three)

    def wait_at_gate(self, job: Job) -> None:
        wait_until((self.folder / job.queue).exists, "the opening of the gate")

    def trio(self, handler: Any, jobs: int = 8, **options: Any) -> Worker:
        worker = self.worker(concurrency=2, queue_concurrency={self.one: 1}, **options)
        worker.job(self.queue)(handler)
        worker.job(self.one)(handler)
        worker.job(self.three, concurrency=3)(handler)
        for queue in self.queues:
            self.hf.enqueue_many(queue, range(jobs))
        return worker

    def counts(self, state: str) -> list[int]:
        return [getattr(self.hf.get_queue(queue).counts, state) for queue in self.queues]

    def check_backlogs(self, worker: Worker, prefetch: int = 0) -> None:
        """Each queue in turn drains completely, while the later ones keep their slots full."""
        slots = [2, 1, 3]
        for opened, queue in enumerate(self.queues):
            wait_until(lambda: worker.status().running == sum(slots), "the start of the jobs")
            leased = [count and count + prefetch for count in slots]
            wait_until(lambda leased=leased: self.counts("reserved") == leased, f"{leased} leases")
            (self.folder / queue).touch()
            wait_until(lambda n=opened + 1: worker.status().counts["done"] == 8 * n, "the drain")
            slots[opened] = 0
        self.assertEqual(worker.status().state, "working")
        self.assertTrue(worker.close())
        self.assertEqual((self.kinds(), worker.status().state), (["done"] * 24, "closed"))

    def test_threads_have_the_slots_and_the_prefetch_of_each_queue(self) -> None:
        with self.trio(self.wait_at_gate, prefetch=2) as worker:
            self.check_backlogs(worker, prefetch=2)

    def test_coroutines_of_all_queues_share_one_loop(self) -> None:
        async def handle(job: Job) -> None:
            loops.add(asyncio.get_running_loop())
            while not (self.folder / job.queue).exists():
                await asyncio.sleep(0.01)

        loops: set[Any] = set()
        with self.trio(handle, stop_timeout=0) as worker:
            self.check_backlogs(worker)
        self.assertEqual(len(loops), 1)
        wait_until(loops.pop().is_closed, "the end of the loop")

    def test_run_async_serves_all_queues_on_the_callers_loop(self) -> None:
        async def handle(job: Job) -> None:
            loops.append(asyncio.get_running_loop())
            if len(loops) == 3:
                threading.Thread(target=worker.close).start()

        async def run() -> None:
            await asyncio.wait_for(worker.run_async(), PATIENCE_S)
            self.assertEqual(loops, [asyncio.get_running_loop()] * 3)

        loops: list[Any] = []
        worker = self.trio(handle, jobs=1)
        asyncio.run(run())

    def test_child_processes_have_the_slots_of_each_queue(self) -> None:
        with self.trio(self.wait_at_gate, processes=True) as worker:
            self.check_backlogs(worker)

    def test_a_handler_for_many_jobs_has_its_own_slots(self) -> None:
        worker = self.worker(concurrency=1)
        worker.job(self.queue)(self.wait_at_gate)
        worker.jobs(self.one, max_jobs=4, concurrency=2)(lambda jobs: self.wait_at_gate(jobs[0]))
        self.hf.enqueue_many(self.queue, range(2))
        self.hf.enqueue_many(self.one, range(16))
        with worker:
            wait_until(lambda: worker.status().running == 3, "three calls")
            (self.folder / self.one).touch()
            wait_until(lambda: worker.status().counts["done"] == 16, "the lists")
            (self.folder / self.queue).touch()

    def test_a_stop_cancels_the_handlers_of_all_queues_together(self) -> None:
        def handle(job: Job) -> None:
            job.cancelled.wait(PATIENCE_S)
            all_cancelled.wait(PATIENCE_S)

        all_cancelled = threading.Barrier(6)
        with self.trio(handle, stop_timeout=0, prefetch=1) as worker:
            wait_until(lambda: worker.status().running == 6, "six jobs")
            self.assertTrue(worker.close())
        self.assertEqual((self.counts("ready"), set(self.kinds())), ([8, 8, 8], {"returned"}))
        self.assertEqual(self.hf._holders, 0)

    def test_a_stuck_queue_shows_in_the_status_and_the_others_go_on(self) -> None:
        worker = self.worker(grace=0.01, backoff="1h")
        worker.job(self.queue)(lambda job: None)
        worker.job(self.one, concurrency=1, timeout=0.01)(self.wait_at_gate)
        self.hf.enqueue(self.one, 0)
        with worker:
            wait_until(lambda: worker.status().state == "stuck", "the state")
            self.hf.enqueue_and_wait(self.queue, 0, timeout=PATIENCE_S)
            self.assertEqual((worker.status().abandoned, worker.close()), (1, False))
            (self.folder / self.one).touch()

    def test_drain_covers_all_queues(self) -> None:
        with TemporaryNode(test_clock=True) as node, node.client() as hf:
            worker = Worker(hf, queue_concurrency={"a": 1, "b": 2})
            worker.job("a")(lambda job: job.follow_up("b", 0, delay="1h"))
            worker.job("b")(lambda job: None)
            hf.enqueue_many("a", range(3))
            self.assertEqual(node.drain(worker, advance=True).done, 6)

    def test_mistakes_name_the_option(self) -> None:
        for slots in ({"a": 0}, {"a": 1001}, {"a": "2"}, {"a": None}, {1: 1}, ["a"], 2):
            with self.assertRaisesRegex((TypeError, ValueError), "queue_concurrency"):
                Worker(self.hf, queue_concurrency=slots)
        worker = Worker(self.hf, queue_concurrency={"vidoe": 2, "mail": 1})
        with self.assertRaisesRegex(ValueError, "concurrency must be 1 to 1000, not 0"):
            worker.job("video", concurrency=0)(print)
        with self.assertRaisesRegex(ValueError, "concurrency=3, but queue_concurrency has 1"):
            worker.job("mail", concurrency=3)(print)
        worker.job("mail", concurrency=1)(print)
        worker.job("video")(print)
        self.assertRaisesRegex(ValueError, "'vidoe', which has no handler.*video", worker.start)


class RejectionTest(unittest.TestCase):
    def test_the_rejection_of_one_queue_ends_the_whole_worker(self) -> None:
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            token = cluster.create_token("mailer", "work:mail,inspect:a,inspect:b")
            with Client(cluster.endpoints, token=token) as hf:
                events: list[Any] = []
                worker = Worker(hf, queue_concurrency={"a": 1, "b": 1}, on_event=events.append)
                for queue in ("mail", "a", "b"):
                    worker.job(queue)(print)
                with self.assertRaisesRegex(HoldfastError, "NOT_PERMITTED"):
                    asyncio.run(asyncio.wait_for(worker.run_async(), PATIENCE_S))
            refusals = wait_until(lambda: [event for event in events if event.kind == "refused"])
            self.assertEqual((worker.status().state, len(refusals)), ("failed", 1))


class BackgroundTest(NodeTest):
    def test_a_worker_is_not_healthy_in_a_fork(self) -> None:
        worker = self.work(print)
        wait_until(lambda: worker.status().state == "working")
        worker._pid += 1  # A real fork can hang while gRPC runs.
        status = worker.status()
        worker._pid -= 1
        self.assertEqual((status.state, status.node), ("failed", ""))
        self.assertIn("before the fork", str(status.error))

    def test_a_rejected_worker_says_so_even_if_its_logger_is_disabled(self) -> None:
        self.program("""
            import logging.config
            logging.config.dictConfig({"version": 1})
            worker = Worker(hf, on_event=lambda event: print(event.kind, worker.status().state))
            worker.job("no such name")(print)
            worker.start()
            signal.pause()
        """)
        self.expect("refused failed")
        self.assertIn("the worker has stopped", self.output())


class SnoozeTest(NodeTest):
    def test_the_job_waits_without_a_failure_and_holds_its_queue(self) -> None:
        def handle(job: Job) -> None:
            raise Snooze("1h", hold_queue="30m", message="busy")

        for processes in (True, False):
            self.queue, self.events = f"{self.queue}.next", []
            job_id = self.hf.enqueue(self.queue, 0)
            with contextlib.closing(self.work(handle, processes=processes)):
                wait_until(self.kinds)
            (event,) = (event for event in self.events if event.job)
            self.assertEqual((type(event.error), str(event.error)), (Snooze, "busy"))
            job = self.hf.get_job(job_id)
            self.assertEqual((event.kind, job.state, job.failures), ("returned", "delayed", 0))
            self.assertGreaterEqual((job.ready_at - job.created_at).total_seconds(), 3600)
            self.assertIsNotNone(self.hf.get_queue(self.queue).held_until)

    def test_its_first_argument_is_the_delay(self) -> None:
        self.assertEqual((Snooze().delay, Snooze(5).delay, Snooze(delay="1m").delay), (0, 5, 60))
        self.assertEqual(pickle.loads(pickle.dumps(Snooze(hold_group=7))).hold_group, 7)
        self.assertRaisesRegex(ValueError, "delay: 'busy' is not a duration", Snooze, "busy")


if __name__ == "__main__":
    main()
