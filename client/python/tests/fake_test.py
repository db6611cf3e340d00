"""FakeHoldfast keeps the server's rules, and shows users' tests what production would do."""

import asyncio
import unittest

from tests.clients.conformance import make_jobs
from tests.clients.verdicts import judge

from holdfast_queue import (
    AsyncClient,
    Bury,
    FakeHoldfast,
    FollowUp,
    Job,
    QueueFull,
    Retry,
    Snooze,
    Unavailable,
    Worker,
)


class FakeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.fake = FakeHoldfast()
        self.ran: list[object] = []

    def worker(self, handler=None, **options) -> Worker:
        worker = Worker(self.fake, **options)

        @worker.job("mail")
        def run(job: Job) -> None:
            self.ran.append(job.data)
            if handler is not None:
                handler(job)

        return worker

    def test_jobs_run_by_priority_and_then_in_order(self) -> None:
        self.fake.enqueue_many("mail", ["a", "b"])
        self.fake.enqueue("mail", "urgent", priority=0)
        self.assertEqual(self.fake.drain(self.worker()), 3)
        self.assertEqual(self.ran, ["urgent", "a", "b"])
        self.assertEqual(self.fake.jobs("mail"), [])

    def test_a_delayed_job_waits_for_the_clock(self) -> None:
        worker = self.worker()
        self.fake.enqueue("mail", 1, delay="1h")
        self.assertEqual(self.fake.drain(worker), 0)
        self.fake.advance("59m")
        self.assertEqual(self.fake.drain(worker), 0)
        self.fake.advance("1m")
        self.assertEqual(self.fake.drain(worker), 1)

    def test_an_exception_fails_the_test_unless_it_asks_for_retries(self) -> None:
        def handler(job: Job) -> None:
            if job.attempt == 1:
                raise KeyError("first")

        worker = self.worker(handler)
        self.fake.enqueue("mail", 1)
        with self.assertRaisesRegex(KeyError, "first"):
            self.fake.drain(worker)
        self.assertEqual([job.failures for job in self.fake.jobs("mail", "delayed")], [1])
        self.fake.advance("2s")
        self.assertEqual(self.fake.drain(worker, retry=True), 1)
        self.assertEqual(self.fake.jobs("mail"), [])

    def test_a_job_is_buried_after_25_attempts(self) -> None:
        def handler(job: Job) -> None:
            raise ValueError("always")

        worker = self.worker(handler)
        self.fake.enqueue("mail", 1)
        for _ in range(30):
            self.fake.drain(worker, retry=True)
            self.fake.advance("1d")
        self.assertEqual(len(self.ran), 25)
        self.assertEqual(len(self.fake.jobs("mail", "buried")), 1)

    def test_the_policy_of_a_queue_comes_first(self) -> None:
        def handler(job: Job) -> None:
            raise ValueError("always")

        policy = {"max_attempts": 2, "backoff_min": {"seconds": 7}}
        self.fake.call("UpdateQueue", queue={"name": "mail", "retry_policy": policy})
        worker = self.worker(handler)
        self.fake.enqueue("mail", 1)
        self.fake.drain(worker, retry=True)
        self.fake.advance(6)
        self.assertEqual(self.fake.drain(worker, retry=True), 0)
        self.fake.advance(1)
        self.assertEqual(self.fake.drain(worker, retry=True), 1)
        self.assertEqual(len(self.fake.jobs("mail", "buried")), 1)

    def test_outcomes(self) -> None:
        outcomes = {
            "retry": (Retry("later", delay=60), "delayed", 1),
            "return": (Snooze(delay=60), "delayed", 0),
            "bury": (Bury("no use"), "buried", 0),
        }

        def handler(job: Job) -> None:
            raise outcomes[job.data][0]

        self.fake.enqueue_many("mail", list(outcomes))
        self.fake.drain(self.worker(handler))
        for job in self.fake.jobs("mail"):
            _, state, failures = outcomes[job.data]
            self.assertIn(job.id, [one.id for one in self.fake.jobs("mail", state)])
            self.assertEqual(job.failures, failures)

    def test_a_lost_lease_cancels_the_handler_and_the_job_runs_again(self) -> None:
        cancelled = []

        def handler(job: Job) -> None:
            if job.attempt == 1:
                self.fake.expire_lease(job)
            cancelled.append(job.cancelled.is_set())

        self.fake.enqueue("mail", 1)
        self.assertEqual(self.fake.drain(self.worker(handler)), 2)
        self.assertEqual(cancelled, [True, False])

    def test_a_deleted_job_does_not_come_back(self) -> None:
        self.fake.enqueue("mail", 1)
        self.assertEqual(self.fake.drain(self.worker(self.fake.cancel)), 1)
        self.assertEqual(self.fake.jobs("mail"), [])

    def test_a_job_outlives_its_worker(self) -> None:
        def handler(job: Job) -> None:
            if job.attempt == 1:
                self.fake.disconnect()

        worker = self.worker(handler)
        self.fake.enqueue("mail", 1, lease=30)
        self.fake.drain(worker)
        with self.assertRaises(Unavailable):
            self.fake.enqueue("mail", 2)
        self.fake.connect()
        self.assertEqual(self.fake.drain(worker), 0)
        self.fake.advance(30)
        self.assertEqual(self.fake.drain(worker), 1)

    def test_dedup_limits_and_data_are_those_of_production(self) -> None:
        first = self.fake.enqueue("mail", 1, dedup_key="a", dedup_window="1m")
        self.assertEqual(self.fake.enqueue("mail", 2, dedup_key="a"), first)
        self.fake.advance("1m")
        self.assertNotEqual(self.fake.enqueue("mail", 2, dedup_key="a"), first)
        self.fake.call("UpdateQueue", queue={"name": "mail", "max_jobs": 2})
        with self.assertRaises(QueueFull) as caught:
            self.fake.enqueue("mail", 3)
        self.assertTrue(caught.exception.outcome_known)
        with self.assertRaises(TypeError):
            self.fake.enqueue("mail", {"a set": {1, 2}})

    def test_a_waiting_job_stops_an_equal_one_after_its_window(self) -> None:
        first = self.fake.enqueue("mail", 1, dedup_key="a", delay="1h")
        self.fake.advance("6m")
        self.assertEqual(self.fake.enqueue("mail", 1, dedup_key="a", delay="1h"), first)
        self.assertNotEqual(self.fake.enqueue("mail", 1, dedup_key="a"), first)

    def test_a_batch_waits_for_a_kicked_job(self) -> None:
        batch = self.fake.batch("mail", "b", on_success=FollowUp("done"))
        batch.add(1)
        self.fake.bury(self.fake.reserve("mail")[0])
        self.fake.kick("mail", 1)
        batch.close()
        self.fake.drain(self.worker())
        self.assertEqual(len(self.fake.jobs("done")), 1)

    def test_runs_wait_and_their_follow_ups_inherit_the_group(self) -> None:
        self.assertEqual(self.fake.update_queue("next", group_runs=True).group_failure, "wait")
        self.fake.enqueue("mail", 1, group="anna")
        self.fake.drain(self.worker(lambda job: job.follow_up("next", 2)))
        self.assertEqual([job.group for job in self.fake.jobs("next")], ["anna"])

    def test_a_guard_or_an_adoption_is_an_error(self) -> None:
        self.fake.enqueue("cancelled", 1, dedup_key="a")
        self.fake.cancel_job(self.fake.reserve("cancelled")[0].id)
        self.fake.enqueue("mail", 1, dedup_key="a", dedup_scope="done")
        self.fake.bury(self.fake.reserve("mail")[0])
        self.fake.enqueue("mail", 1, dedup_key="a", dedup_scope="done")
        for what, call in {
            "delay_beyond_ttl": lambda: self.fake.enqueue("mail", 1, delay="2h", ttl="1h"),
            "duplicate_of_cancelled_job": lambda: self.fake.enqueue("cancelled", 1, dedup_key="a"),
            "kick_doubles_job": lambda: self.fake.kick("mail", 1),
            "duplicate of a job": lambda: self.fake.batch("mail").add(1, dedup_key="a"),
        }.items():
            self.assertRaisesRegex(ValueError, f"does not model .*{what}", call)

    def test_the_middleware_runs_around_the_handler(self) -> None:
        def middleware(job, run):
            self.ran.append("before")
            run()
            self.ran.append("after")

        self.fake.enqueue("mail", 1)
        self.fake.drain(self.worker(middleware=[middleware]))
        self.assertEqual(self.ran, ["before", 1, "after"])

    def test_asyncio(self) -> None:
        worker = Worker(self.fake)

        @worker.job("mail")
        async def run(job: Job) -> None:
            await asyncio.sleep(0)
            self.ran.append(job.data)

        async def test() -> None:
            client = AsyncClient(self.fake)
            await client.enqueue("mail", 1)
            self.assertEqual(await self.fake.drain_async(worker), 1)

        asyncio.run(test())
        self.fake.enqueue("mail", 2)
        self.assertEqual(self.fake.drain(worker), 1)
        self.assertEqual(self.ran, [1, 2])

    def test_a_handler_keeps_its_lease_while_time_passes(self) -> None:
        self.fake.enqueue("mail", 1, lease=2)
        self.assertEqual(self.fake.drain(self.worker(lambda job: self.fake.advance(3))), 1)
        self.assertEqual(self.fake.jobs("mail"), [])

    def test_the_fake_passes_the_conformance_suite(self) -> None:
        """The jobs and the verdict of tests/clients, with leases that end instead of nodes."""
        jobs, events = make_jobs(300), []
        options = {"name": "mail", "retry_policy": {"max_attempts": 8}}
        self.fake.call("UpdateQueue", queue=options)

        def say(event: str, job: Job) -> None:
            events.append({"event": event, "n": job.data["n"], "at": self.fake.now})

        def handler(job: Job) -> None:
            say("start", job)
            kind = job.data["kind"]
            self.fake.advance(3 if kind == "slow" else job.data["ms"] / 1000)
            if kind == "poison" or (kind == "fail_once" and job.attempt == 1):
                say("failed", job)
                raise RuntimeError(kind)
            if job.data["n"] % 90 == 1 and job.attempt == 1:
                self.fake.advance(2)
                self.fake.expire_lease(job)
                say("lost", job)
            else:
                say("done", job)

        added = self.fake.enqueue_many("mail", jobs)
        self.fake.drain(self.worker(handler), retry=True)
        counts = self.fake.call("GetQueue", name="mail").counts
        fields = {field.name: getattr(counts, field.name) for field in counts.DESCRIPTOR.fields}
        acknowledged = [{"event": "added", "n": n, "at": 0} for n in range(len(added))]
        result = judge("fake", jobs, acknowledged, events, fields)
        self.assertTrue(result.passed, result)
        self.assertEqual((result.ran_again, result.lease_ended), (4, 4))


if __name__ == "__main__":
    unittest.main()
