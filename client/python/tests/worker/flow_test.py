"""Blocked queues, cancels that wait, and strict batches: flow_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import signal
import threading
from collections.abc import Iterator
from datetime import timedelta
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until
from tests.clients.cluster import Cluster

from holdfast_queue import (
    AsyncClient,
    Client,
    FollowUp,
    HoldfastError,
    Job,
    QueueFull,
    RetryPolicy,
    Skip,
    Worker,
)
from holdfast_queue._worker._blocked import Blocked
from holdfast_queue._worker._engine import Engine

EXAMPLE = pathlib.Path(__file__).parents[2] / "examples/split.py"
# The program dies in one call of the batch, after the response.
CRASH = """
import os, holdfast_queue._client._batch as module
enqueue = module.Batch._enqueue
def crash(self, specs, timeout, **fields):
    step = "add" if specs else "close" if "close" in fields else "open"
    if "{point}" == "half of " + step:
        enqueue(self, specs[:10], timeout)
    elif "{point}" == "after " + step:
        enqueue(self, specs, timeout, **fields)
    else:
        return enqueue(self, specs, timeout, **fields)
    os.kill(os.getpid(), 9)
module.Batch._enqueue = crash
"""


class BlockedTest(NodeTest):
    """A worker with two slots serves `a` and `b`. Each job of `a` has two follow-ups in `b`."""

    def serve(self) -> Worker:
        self.ran: list[int] = []
        self.shipped: list[int] = []
        both = threading.Barrier(2)
        worker = self.worker(concurrency=2, stop_timeout=0)

        @worker.job("a")
        def first(job: Job) -> None:
            self.ran.append(job.id)
            job.follow_up("b", 1)
            job.follow_up("b", 2)

        @worker.job("b")
        def second(job: Job) -> None:
            if job.data == "pair":
                both.wait(PATIENCE_S)
            self.shipped.append(job.id)

        worker.start()
        self.addCleanup(worker.close)
        return worker

    @contextlib.contextmanager
    def at_quota(self, **job_options: Any) -> Iterator[Client]:
        """`a` has 20 jobs and `b` has 10, which is all that self.hf may store. `b` is paused.

        Yields the client of an admin.
        """
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            allowed = "work:*,enqueue:*,inspect:*"
            token = cluster.create_token("shop", allowed, "--max-stored-jobs", "30")
            admin = Client(cluster.endpoints, token=cluster.environment["HOLDFAST_TOKEN"])
            with admin, Client(cluster.endpoints, token=token) as self.hf:
                self.hf.enqueue_many("b", ["pair"] * 2 + [0] * 8)
                self.hf.enqueue_many("a", range(20), **job_options)
                admin.pause_queue("b")
                yield admin

    def await_skip(self, worker: Worker) -> None:
        def skips() -> bool:
            link = worker._engines.all[0].feed._link
            return link is not None and link.skipped == ["a"]

        wait_until(skips, "the skip")

    def waits(self) -> list[tuple[str, str]]:
        return [(event.kind, event.queue) for event in self.events if event.queue]

    def test_a_worker_drains_the_target_that_has_used_up_the_outbox(self) -> None:
        hf = self.hf
        hf.update_queue("b", max_jobs=2)
        hf.enqueue_many("b", ["pair"] * 2)
        hf.pause_queue("b")
        hf.enqueue_many("a", range(12))
        with self.assertRaisesRegex(QueueFull, "OUTBOX_FULL"):
            for size in (10_000, 10_000, 5_000, 1, 1):
                (job,) = hf.reserve("a")
                hf.complete(job, [FollowUp("b")] * size)
        hf.release(job)
        backlog = hf.get_queue("a").counts.ready
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            worker = self.serve()
            self.await_skip(worker)
            status = worker.status()
            self.assertEqual((status.state, status.blocked), ("blocked", {"a": "OUTBOX_FULL"}))
            self.assertLessEqual(len(self.ran), 7)
            hf.resume_queue("b")
            wait_until(lambda: len(self.shipped) >= 20 and not worker.status().blocked)
            wait_until(lambda: hf.get_queue("a").counts.total_deleted == 12)
        self.assertEqual((len(self.ran), worker.status().state), (backlog, "working"))
        self.assertEqual(self.waits(), [("queue_blocked", "a"), ("queue_unblocked", "a")])
        self.assertRegex("\n".join(logs.output), r"^.*jobs of a .*OUTBOX_FULL\)\n.*no job of a.*$")

    def test_a_pipeline_at_its_quota_drains_after_a_new_connection(self) -> None:
        with self.at_quota() as admin:
            worker = self.serve()
            self.await_skip(worker)
            self.assertEqual(worker.status().blocked, {"a": "IDENTITY_LIMIT"})
            # A job that is on its way when the stream breaks would wait for the end of its lease.
            wait_until(lambda: admin.get_queue("a").counts.reserved == len(self.ran))
            worker._engines.all[0].feed._link.cancel()
            wait_until(lambda: [event.kind for event in self.events].count("connected") == 2)
            self.await_skip(worker)
            self.assertLessEqual(len(self.ran), 7)
            admin.resume_queue("b")
            wait_until(lambda: len(self.shipped) == 50)
        self.assertEqual(len(self.ran), 20)

    def test_the_rest_of_a_blocked_run_takes_no_slot(self) -> None:
        with self.at_quota(group="tenant") as admin:
            admin.update_queue("a", group_runs=True)
            worker = self.serve()
            wait_until(lambda: worker.status().blocked)
            admin.resume_queue("b")
            wait_until(lambda: len(self.shipped) == 50)
        self.assertEqual(self.ran, sorted(set(self.ran)))

    def test_a_cancel_ends_the_wait_of_a_complete(self) -> None:
        with self.at_quota(group="tenant") as admin:
            admin.update_queue("a", cancel_mode="wait", group_ordered=True)
            worker = self.serve()
            wait_until(lambda: worker.status().blocked)
            admin.pause_queue("a")
            admin.cancel_job(self.ran[0])
            wait_until(self.kinds)
            self.assertEqual((self.kinds(), worker.status().blocked), (["cancelled"], {}))

    def test_a_queue_gets_one_warning_a_minute(self) -> None:
        blocked, job = Blocked(self.events.append), Job(1, "a", b"")
        with mock.patch("holdfast_queue._worker._blocked.time") as clock:
            for now, reason in ((0, "OVERLOADED"), (1, "DISK_FULL"), (60, "DISK_FULL")):
                clock.monotonic.return_value = now
                blocked.note(job, HoldfastError("", reason=reason))
                blocked.forget(job)
            self.assertEqual(self.waits(), [("queue_blocked", "a"), ("queue_unblocked", "a")])
            for clock.monotonic.return_value in (61, 120, 121):
                blocked.note(job, HoldfastError("", reason="DISK_FULL"))
        self.assertEqual(self.waits()[2:], [("queue_blocked", "a")] * 2)


class CancelTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.hf.update_queue(self.queue, cancel_mode="wait")
        self.started: list[Job] = []
        self.may_end = threading.Event()
        self.addCleanup(self.may_end.set)

    def handle(self, job: Job) -> Skip:
        self.started.append(job)
        job.follow_up(job.queue, "follow-up")
        self.may_end.wait(PATIENCE_S)
        return Skip()

    def outcome(self, job_id: int) -> str | None:
        return self.hf.get_job(job_id, with_finished=True).outcome

    def test_the_lease_is_renewed_until_the_handler_stops(self) -> None:
        job_id = self.hf.enqueue(self.queue, 0, lease="2s")
        # Without the notice on the stream, only a renewal can show the cancel.
        with mock.patch.object(Engine, "cancel"), contextlib.closing(self.work(self.handle)):
            (job,) = wait_until(lambda: self.started)
            self.hf.cancel_job(job_id)
            self.assertTrue(job.cancelled.wait(PATIENCE_S))
            before = self.hf.get_job(job_id)
            self.assertEqual((before.state, before.cancel_requested), ("reserved", True))
            later = before.lease_expires_at + timedelta(seconds=1)
            wait_until(lambda: self.hf.get_job(job_id).lease_expires_at > later)
            self.may_end.set()
            wait_until(self.kinds)
        self.assertEqual((self.kinds(), self.outcome(job_id)), (["cancelled"], "cancelled"))
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_enqueued, 1)

    def test_a_job_that_has_not_started_ends_at_once(self) -> None:
        self.hf.update_queue(self.queue, group_runs=True)
        first, in_run = self.hf.enqueue_many(self.queue, [0, 0], group="g", lease="1h")
        prefetched = self.hf.enqueue(self.queue, 0, lease="1h", priority=2000)
        with contextlib.closing(self.work(self.handle, concurrency=1, prefetch=2)) as worker:
            wait_until(lambda: len(worker._engines.all[0]._leases._held) == 3 and self.started)
            for job_id in (in_run, prefetched):
                self.hf.cancel_job(job_id)
                wait_until(lambda job_id=job_id: self.outcome(job_id) == "cancelled")
            wait_until(lambda: len(self.kinds()) == 2)
            self.assertEqual([job.id for job in self.started], [first])
            self.assertEqual((self.kinds(), worker.status().counts["lost"]), (["cancelled"] * 2, 2))
            self.hf.pause_queue(self.queue)
            self.may_end.set()

    def test_the_job_of_an_abandoned_handler_ends(self) -> None:
        job_id = self.hf.enqueue(self.queue, 0, lease="1h")
        with contextlib.closing(self.work(self.handle, grace=0.1)) as worker:
            wait_until(lambda: self.started)
            self.hf.cancel_job(job_id)
            wait_until(lambda: sorted(self.kinds()) == ["cancelled", "stuck"])
            self.assertEqual((self.outcome(job_id), worker.status().abandoned), ("cancelled", 1))

    def test_a_touch_shows_the_cancel(self) -> None:
        self.hf.enqueue(self.queue, 0)
        (job,) = self.hf.reserve(self.queue)
        self.hf.touch(job)
        self.assertFalse(job.cancelled.is_set())
        self.hf.cancel_job(job.id)
        self.hf.touch(job)
        self.assertTrue(job.cancelled.is_set())


class BatchTest(NodeTest):
    def test_a_batch_waits_for_a_duplicate(self) -> None:
        for name in ("plain", "strict"):
            earlier = self.hf.enqueue(self.queue, 0, dedup_key=name)
            with self.hf.batch(self.queue, name, strict=name == "strict") as batch:
                self.assertEqual(batch.add(0, dedup_key=name), earlier)
                batch.add(1)
            info = self.hf.get_batch(self.queue, name)
            self.assertEqual((batch.duplicates, info.strict, info.total), (1, True, 2))
            self.assertEqual(len(list(self.hf.list_jobs(self.queue, "ready", batch=name))), 2)
        self.hf.batch(self.queue, "strict", strict=True).close()

        async def adopt() -> None:
            batch = AsyncClient(self.hf).batch(self.queue, "third", strict=True)
            self.assertTrue(await batch.open())
            with self.assertRaisesRegex(HoldfastError, "JOB_IN_OTHER_BATCH"):
                await batch.add(0, dedup_key="plain")
            with self.assertRaisesRegex(HoldfastError, "BATCH_INCOMPLETE"):
                await batch.close()
            self.assertEqual(batch.duplicates, 0)

        asyncio.run(adopt())

    def test_a_killed_handler_adds_its_jobs_and_its_join_once(self) -> None:
        code = EXAMPLE.read_text(encoding="utf-8").replace("127.0.0.1:7400", self.node.endpoint)
        queues = ("albums", "photos", "covers")
        for queue in queues:
            self.hf.update_queue(queue, default_lease="1s", retry_policy=RetryPolicy())
        for point in ("after open", "half of add", "after add", "after close"):
            process = self.python("-c", CRASH.format(point=point) + code)
            self.assertEqual(process.wait(PATIENCE_S), -signal.SIGKILL, self.output())
        self.python("-c", code)
        wait_until(lambda: all(self.hf.get_queue(one).counts.total_deleted for one in queues))
        added = [self.hf.get_queue(one).counts.total_enqueued for one in queues]
        self.assertEqual(added, [1, 20, 1])
        self.assertEqual(
            [(one.state, one.done) for one in self.hf.list_batches("photos")], [("ended", 20)]
        )

    def test_the_generic_call_says_why_a_job_waits(self) -> None:
        job_id = self.hf.enqueue(self.queue, 0, delay="1h")
        self.assertEqual(self.hf.call("Why", job_id=job_id).causes[0].kind, "delay")


if __name__ == "__main__":
    main()
