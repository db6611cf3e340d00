"""Client and worker against real nodes: server_test.py HOLDFAST [TEST...]"""

import asyncio
import errno
import os
import subprocess
import sys
import threading
import time
import unittest
from typing import Any, Callable

from node_case import freeze_streams, open_stream
from tests.clients.cluster import Cluster, free_ports

from holdfast_queue import (
    AsyncClient,
    Bury,
    Client,
    Event,
    HoldfastError,
    Job,
    QueueFull,
    Retry,
    Snooze,
    TemporaryNode,
    TooLarge,
    Unavailable,
    Worker,
)

HOLDFAST = ""
PATIENCE_S = 20


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("it did not happen in time")
        threading.Event().wait(0.01)


class ServerTest(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(HOLDFAST, nodes=1)
        cls.cluster.__enter__()

    @classmethod
    def tearDownClass(cls) -> None:
        cls.cluster.__exit__()

    def setUp(self) -> None:
        self.queue = self.id().rpartition(".")[2]
        self.events: list[Event] = []
        self.hf = Client(self.cluster.endpoints)
        self.addCleanup(self.hf.close)

    def work(self, handler: Any, **options: Any) -> Worker:
        worker = Worker(self.hf, on_event=self.events.append, **options)
        worker.job(self.queue)(handler)
        worker.start()
        return worker

    def counts(self) -> Any:
        return self.hf.call("GetQueue", name=self.queue).counts

    def kinds(self) -> list[str]:
        return [event.kind for event in self.events if event.job is not None]


class ClientTest(ServerTest):
    def test_a_job_arrives_as_it_was_enqueued(self) -> None:
        jobs: list[Job] = []
        data = {"to": "Ænna", "n": [1, None]}
        job_id = self.hf.enqueue(self.queue, data, attributes={"a": "b"}, priority=3)
        self.work(jobs.append)
        wait_until(lambda: self.kinds() == ["done"])
        self.assertEqual((jobs[0].id, jobs[0].data, jobs[0].attempt), (job_id, data, 1))
        self.assertEqual((jobs[0].attributes, jobs[0].token), ({"a": "b"}, 1))

    def test_bytes_are_sent_as_they_are(self) -> None:
        bodies: list[bytes] = []
        self.hf.enqueue(self.queue, b"\xff\x00")
        self.work(lambda job: bodies.append(job.body))
        wait_until(lambda: bodies == [b"\xff\x00"])

    def test_a_refused_job_refuses_no_other(self) -> None:
        with self.assertRaises(TooLarge) as caught:
            self.hf.enqueue_many(self.queue, [b"a", b"x" * (2 << 20), b"b"])
        first, refused, last = caught.exception.results
        self.assertIsInstance(refused, TooLarge)
        self.assertLess(first, last)
        self.assertEqual(self.counts().ready, 2)

    def test_a_full_queue_is_an_error_of_its_own(self) -> None:
        self.hf.call("UpdateQueue", queue={"name": self.queue, "max_jobs": 1})
        self.hf.enqueue(self.queue, 1)
        with self.assertRaises(QueueFull) as caught:
            self.hf.enqueue(self.queue, 2)
        self.assertTrue(caught.exception.outcome_known and caught.exception.retryable)

    def test_a_reserve_that_is_given_up_keeps_no_job(self) -> None:
        """Its answer comes after the caller's patience: the jobs must be there for others."""
        self.hf.enqueue(self.queue, 1)
        failed = 0
        for timeout in (0.00001, 0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.003, 0.005):
            with Client(self.cluster.endpoints, timeout=timeout) as hasty:
                try:
                    for job in hasty.reserve(self.queue, lease=3600):
                        self.hf.release(job)
                except HoldfastError:
                    failed += 1
        self.assertGreater(failed, 0)
        # The server gives a job back after the call has ended. The lease would last an hour.
        wait_until(lambda: self.counts().ready == 1)

    def test_errors_have_the_reasons_of_the_documentation(self) -> None:
        with self.assertRaises(HoldfastError) as caught:
            self.hf.call("GetQueue", name="none")
        self.assertEqual(caught.exception.reason, "QUEUE_NOT_FOUND")
        with self.assertRaises(ValueError):
            self.hf.call("Work")

    def test_asyncio(self) -> None:
        async def test() -> list[int]:
            async with AsyncClient(self.cluster.endpoints) as hf:
                ids = await asyncio.gather(*(hf.enqueue(self.queue, n) for n in range(500)))
                ran: list[int] = []
                worker = Worker(hf, concurrency=50, on_event=self.events.append)

                @worker.job(self.queue)
                async def run(job: Job) -> None:
                    await asyncio.sleep(0.01)
                    ran.append(job.id)

                working = asyncio.create_task(worker.run_async())
                while len(ran) < 500:
                    await asyncio.sleep(0.01)
                working.cancel()
                await asyncio.wait([working])
                return sorted(set(ids) ^ set(ran))

        self.assertEqual(asyncio.run(asyncio.wait_for(test(), 2 * PATIENCE_S)), [])
        self.assertEqual(self.counts().total_deleted, 500)

    def test_a_fork_connects_anew(self) -> None:
        code = (
            "import os, sys; from holdfast_queue import Client\n"
            f"hf = Client({self.cluster.endpoints!r})\n"
            "pids = [os.fork() for _ in 'a']\n"
            f"print(hf.enqueue({self.queue!r}, 1))\n"
            "if pids[0]: sys.exit(os.waitpid(pids[0], 0)[1])\n"
        )
        # On a busy machine, the imports alone can use up the usual patience.
        subprocess.run([sys.executable, "-c", code], check=True, timeout=3 * PATIENCE_S)
        self.assertEqual(self.counts().ready, 2)


class StreamTest(ServerTest):
    def setUp(self) -> None:
        super().setUp()
        freeze_streams(self)
        self.hf.timeout = 30 * PATIENCE_S
        self.stream = open_stream(self.hf, self.queue)

    def test_a_job_on_a_stream_has_the_results_and_errors_of_a_call(self) -> None:
        first = self.hf.enqueue(self.queue, 0, dedup_key="k")
        again = self.hf.enqueue_with_result(self.queue, 1, dedup_key="k")
        self.assertEqual((again.id, again.duplicate), (first, True))
        self.hf.update_queue(self.queue, max_jobs=1)
        with self.assertRaises(QueueFull):
            self.hf.enqueue(self.queue, 2)
        with self.assertRaises(HoldfastError) as caught:
            self.hf.enqueue(self.queue, 3, dedup_key="k" * 5000)
        error = caught.exception
        self.assertEqual((error.reason, error.outcome_known), ("INVALID_FIELD", True))
        self.assertEqual((self.stream._sequence, self.stream.is_open), (4, True))

    def test_a_job_is_added_once_if_its_answer_is_lost(self) -> None:
        before, read = self.counts().ready, self.stream._read

        def lose_answer() -> None:
            if read():
                raise ConnectionResetError(errno.ECONNRESET, "reset")

        self.stream._read = lose_answer
        job_id = self.hf.enqueue(self.queue, "once")
        self.assertEqual((self.hf.get_job(job_id).data, self.counts().ready), ("once", before + 1))
        self.assertTrue(self.stream.is_over)

    def test_another_process_does_not_use_the_stream(self) -> None:
        self.stream._pid += 1
        self.hf.enqueue(self.queue, 0)
        self.assertEqual(self.stream._sequence, 0)

    def test_enqueues_go_on_when_the_node_of_the_stream_dies(self) -> None:
        with Cluster(HOLDFAST) as cluster, Client(cluster.endpoints, timeout=self.hf.timeout) as hf:
            stream = open_stream(hf, "mail")
            hf.enqueue("mail", "the next job does not look for the end of the stream")
            cluster.kill(cluster.endpoints.split(",").index(hf._nodes.current.endpoint))
            self.assertEqual(hf.get_job(hf.enqueue("mail", "next")).data, "next")
            self.assertEqual((stream._sequence, stream.is_over), (2, True))


class WorkerTest(ServerTest):
    def test_each_job_keeps_what_its_handler_raised(self) -> None:
        def handler(job: Job) -> None:
            raise (ValueError if job.attempt == 1 else Bury)(f"job {job.id}")

        ids = self.hf.enqueue_many(self.queue, range(8))
        self.work(handler, concurrency=8, backoff=0.01)
        wait_until(lambda: self.counts().buried == 8)
        for job_id in ids:
            records = self.hf.get_job(job_id).failure_records
            self.assertEqual(
                [(record.cause, record.type, record.message) for record in records],
                [("failed", "ValueError", f"job {job_id}"), ("buried", "Bury", f"job {job_id}")],
            )
            self.assertIn("in handler", records[0].stack)
            self.assertTrue(records[0].worker.endswith(f":{os.getpid()}"))

    def test_a_blocked_handler_keeps_its_lease(self) -> None:
        self.hf.enqueue(self.queue, 1, lease=3)
        self.work(lambda job: time.sleep(7))
        wait_until(lambda: self.kinds() == ["done"])
        self.assertEqual(self.counts().total_timeouts, 0)

    def test_a_failure_waits_and_runs_again(self) -> None:
        def handler(job: Job) -> None:
            if job.attempt == 1:
                raise ValueError("first")

        self.hf.enqueue(self.queue, 1)
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.work(handler, backoff=0.1)
            wait_until(lambda: self.kinds() == ["failed", "done"])
        self.assertIn("ValueError: first", logs.output[0])

    def test_the_last_attempt_buries(self) -> None:
        def handler(job: Job) -> None:
            raise ValueError("always")

        self.hf.enqueue(self.queue, 1)
        self.work(handler, backoff=0.1, max_attempts=2)
        wait_until(lambda: self.kinds() == ["failed", "buried"])
        self.assertEqual(self.counts().buried, 1)

    def test_retry_with_a_delay_counts_against_max_attempts(self) -> None:
        def handler(job: Job) -> None:
            raise Retry(delay=0.01)

        self.hf.enqueue(self.queue, 1)
        self.work(handler, max_attempts=2)
        wait_until(lambda: self.kinds() == ["failed", "buried"])

    def test_a_worker_with_release_on_disconnect_gets_jobs(self) -> None:
        # The option used to end the stream's thread with a TypeError.
        self.hf.enqueue(self.queue, 1)
        self.work(lambda job: None, on_disconnect="release")
        wait_until(lambda: self.kinds() == ["done"])

    def test_a_worker_outlives_its_token_if_it_can_get_another(self) -> None:
        def handler(job: Job) -> None:
            raise Snooze(hold_queue="1d")

        def connections() -> int:
            return [event.kind for event in self.events].count("connected")

        with Cluster(HOLDFAST, nodes=1, auth=True) as cluster:
            token = cluster.create_token("old", "work:*")
            with Client(cluster.endpoints, token=lambda: token) as self.hf:
                self.work(handler, name="mailer")
                wait_until(lambda: connections() == 1)
                self.assertIn("mailer", str(cluster.ask("workers")))
                token = cluster.environment["HOLDFAST_TOKEN"]
                cluster.ask("token", "revoke", "old")
                wait_until(lambda: connections() == 2)
                self.hf.enqueue(self.queue, 1)
                wait_until(lambda: self.hf.get_queue(self.queue).held_until is not None)

    def test_a_worker_that_cannot_see_the_policy_leaves_it_in_force(self) -> None:
        with Cluster(HOLDFAST, nodes=1, auth=True) as cluster:
            cluster.ask("queue", "set", self.queue, "--backoff-min", "1h", "--backoff-max", "1h")
            with Client(cluster.endpoints, token=cluster.environment["HOLDFAST_TOKEN"]) as admin:
                job_id = admin.enqueue(self.queue, 0)
                token = cluster.create_token("worker", "work:*")
                with Client(cluster.endpoints, token=token) as self.hf:
                    self.work(lambda job: 1 / job.data)
                    wait_until(lambda: self.kinds() == ["failed"])
                job = admin.get_job(job_id)
                self.assertGreater((job.ready_at - job.created_at).total_seconds(), 600)

    def test_outcomes(self) -> None:
        def handler(job: Job) -> None:
            raise Bury("no use") if job.data else Snooze(delay="1h")

        self.hf.enqueue_many(self.queue, [0, 1])
        self.work(handler)
        wait_until(lambda: sorted(self.kinds()) == ["buried", "returned"])
        self.assertEqual((self.counts().buried, self.counts().delayed), (1, 1))

    def test_a_deleted_job_cancels_its_handler(self) -> None:
        cancelled: list[bool] = []
        job_id = self.hf.enqueue(self.queue, 1)
        worker = self.work(lambda job: cancelled.append(job.cancelled.wait(PATIENCE_S)))
        wait_until(lambda: worker.status().running == 1)
        self.hf.call("DeleteJobs", job_ids=[job_id], cancel_reserved=True)
        wait_until(lambda: cancelled == [True])
        # The event comes after the handler's end.
        wait_until(lambda: self.kinds() == ["lease_lost"])

    def test_an_async_handler_is_cancelled_at_its_timeout(self) -> None:
        async def handler(job: Job) -> None:
            await asyncio.sleep(PATIENCE_S)

        self.hf.enqueue(self.queue, 1)
        worker = Worker(self.hf, timeout=0.2, on_event=self.events.append)
        worker.job(self.queue)(handler)
        worker.start()
        wait_until(lambda: self.kinds() == ["failed"])
        self.assertIn("timed out after 0.2 s", self.events[-1].message)

    def test_close_waits_for_handlers_and_gives_back_the_rest(self) -> None:
        release = threading.Event()
        self.hf.enqueue_many(self.queue, range(5))
        worker = self.work(lambda job: release.wait(PATIENCE_S), concurrency=1, prefetch=2)
        wait_until(lambda: worker.status().running == 1 and self.counts().reserved == 3)
        threading.Timer(0.5, release.set).start()
        self.assertTrue(worker.close())
        self.assertEqual((self.counts().ready, self.counts().total_deleted), (4, 1))

    def test_a_handler_that_does_not_stop_keeps_its_lease(self) -> None:
        release = threading.Event()
        self.hf.enqueue(self.queue, 1, lease=3)
        worker = self.work(lambda job: release.wait(PATIENCE_S), stop_timeout=0.1)
        wait_until(lambda: worker.status().running == 1)
        self.assertFalse(worker.close())
        self.hf.close()
        self.hf = Client(self.cluster.endpoints)
        self.assertEqual(self.counts().reserved, 1)
        release.set()  # It was cancelled, so its return gives the job back.
        wait_until(lambda: self.kinds() == ["returned"])
        self.assertEqual((self.counts().ready, self.counts().total_deleted), (1, 0))

    def test_a_handler_that_blocks_the_event_loop_is_told_of(self) -> None:
        async def handler(job: Job) -> None:
            time.sleep(6.5)

        self.hf.enqueue(self.queue, 1, lease=2)
        self.work(handler)
        wait_until(lambda: self.kinds() == ["done"])
        self.assertIn("blocked", [event.kind for event in self.events])

    def test_outcomes_that_pile_up_do_not_stop_the_worker(self) -> None:
        """It asks for no more jobs while the server is slow, and once did not ask again."""
        self.hf.enqueue_many(self.queue, range(5000))
        worker = self.work(lambda job: None, prefetch=500)
        wait_until(lambda: worker.status().counts.get("done") == 5000)

    def test_run_ends_with_the_reason_if_the_server_refuses(self) -> None:
        worker = Worker(self.hf)
        worker.job("-wrong")(print)
        with self.assertRaises(HoldfastError) as caught:
            worker.run()
        self.assertEqual(caught.exception.reason, "INVALID_FIELD")


class FullDiskTest(unittest.TestCase):
    def test_a_node_that_refuses_jobs_is_left(self) -> None:
        full = TemporaryNode(HOLDFAST, flags=["--min-free-bytes=500TiB"])
        with full, TemporaryNode(HOLDFAST) as other, Client([full.endpoint, other.endpoint]) as hf:
            hf.enqueue("mail", 1)
            self.assertEqual(other.client().get_queue("mail").name, "mail")


class NoServerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.endpoint = f"127.0.0.1:{free_ports(1)[0]}"

    def test_a_call_ends_in_time(self) -> None:
        with Client(self.endpoint, timeout=0.5) as hf:
            begin = time.monotonic()
            with self.assertRaises(Unavailable):
                hf.enqueue("mail", 1)
            self.assertLess(time.monotonic() - begin, 3)

    def test_close_ends_and_so_does_the_process(self) -> None:
        code = (
            "import threading; from holdfast_queue import Client, Worker\n"
            f"hf = Client({self.endpoint!r}, timeout=60); hf.submit('mail', 1)\n"
            "worker = Worker(hf); worker.job('mail')(print); worker.start()\n"
            "threading.Event().wait(0.5); worker.close(); hf.close(timeout=1)\n"
        )
        subprocess.run([sys.executable, "-c", code], check=True, timeout=PATIENCE_S)


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main()
