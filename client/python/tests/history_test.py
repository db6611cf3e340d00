"""Results, waits, progress and records, on a node and in the fake: history_test.py HOLDFAST"""

import asyncio
import os
import pickle
import threading
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until
from tests.clients.cluster import Cluster

from holdfast_queue import (
    AsyncClient,
    Bury,
    Client,
    FakeHoldfast,
    HoldfastError,
    Item,
    JobFailed,
    ResultLost,
    RetryPolicy,
    TypedJson,
    WaitTimeout,
    Worker,
)
from holdfast_queue._client import _polls
from holdfast_queue._job import _progress

CYCLE = []
CYCLE.append(CYCLE)
KEPT = [None, 0, False, "", "é", b"", b"\xff", {"a": [1.5, None]}, b"x" * (256 << 10)]
LOST = {
    "type set": {1},
    "contains itself": CYCLE,
    r"result\['n'\] is the float nan": {"n": float("nan")},
    "surrogate": "\ud800",
    "type lock": [threading.Lock()],
    "262145 bytes": b"x" * ((256 << 10) + 1),
}
VALUES = [*KEPT, *LOST.values()]


def give(job):
    if job.attributes:
        job.follow_up(f"{job.queue}.next", None)
    return VALUES[job.data]


def in_hours(hours):
    return datetime.now(timezone.utc) + timedelta(hours=hours)


class Everywhere:
    """The tests that a node and the fake both pass."""

    def wait(self, job_id, **options):
        return self.hf.wait_for_job(job_id, timeout=PATIENCE_S, **options)

    def take(self):
        return self.hf.reserve(self.queue, wait=PATIENCE_S)[0]

    def refused(self, reason, call, *arguments, **options):
        with self.assertRaises(HoldfastError) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.reason, reason)
        return caught.exception

    def check_values(self, handler, attributes=None, **options):
        self.queue += "x"
        numbers = range(len(VALUES))
        ids = self.hf.enqueue_many(self.queue, numbers, keep_finished="1h", attributes=attributes)
        self.work(handler, name="anna", **options)
        results = [self.wait(one) for one in ids[: len(KEPT)]]
        self.assertEqual(repr(results), repr(KEPT))
        for one, why in zip(ids[len(KEPT) :], LOST):
            self.assertRaisesRegex(ResultLost, f"job {one} is done, but .*{why}", self.wait, one)
        records = self.hf.list_jobs(self.queue, "finished")
        self.assertEqual([(one.outcome, one.worker) for one in records], [("done", "anna")] * 15)

    def test_what_a_handler_returns_is_the_result_and_never_fails_the_job(self):
        async def give_later(job):
            return give(job)

        def forgetful(job, run):
            run()

        self.check_values(give)
        self.check_values(give_later, middleware=[forgetful])
        self.check_values(give, {"with": "follow-ups"})

    def test_a_result_is_encoded_by_the_codec_and_only_if_it_is_needed(self):
        class Reversed(TypedJson):
            def encode(self, value):
                encoded.append(value)
                return super().encode(value)[::-1]

            def decode(self, body):
                return super().decode(body[::-1])

        encoded = []
        self.hf.codec = Reversed()
        self.hf.enqueue(self.queue, 1)
        self.work(lambda job: [job.data, date(2027, 1, 5)], concurrency=1)
        result = self.hf.enqueue_and_wait(self.queue, 2)
        self.assertEqual((result, encoded), ([2, date(2027, 1, 5)], [1, 2, result]))

    def test_a_wait_raises_the_last_failure(self):
        def fail(job):
            raise Bury("hopeless") if job.data else KeyError(job.attempt)

        policy = RetryPolicy(2, backoff_min="1ms")
        self.hf.update_queue(self.queue, retry_policy=policy, dead_letter_queue="dead")
        self.work(fail)
        error = self.refused("JOB_BURIED", self.hf.enqueue_and_wait, self.queue, True)
        self.assertIn("is buried: Bury: hopeless", str(pickle.loads(pickle.dumps(error))))
        self.refused("JOB_NOT_FINISHED", self.hf.rerun_job, error.job_id)
        error = self.refused("JOB_DEAD_LETTER", self.hf.enqueue_and_wait, self.queue, False)
        facts = error.outcome, error.failure.type, error.failure.message, error.job.target_queue
        self.assertEqual(facts, ("dead_letter", "KeyError", "2", "dead"))

    def test_records_are_read_listed_run_again_and_purged(self):
        hf, queue = self.hf, self.queue
        info = hf.update_queue(queue, keep_finished="1h", keep_finished_max_jobs=0)
        limits = info.keep_finished, info.keep_finished_max_jobs, info.keep_finished_max_bytes
        self.assertEqual(limits, (3600, 10**6, 2**30))
        done, cancelled = hf.enqueue_many(queue, [Item("a", attributes={"k": "v"}), "b"], group="g")
        hf.delete(self.take(), result={"n": 1})
        self.assertEqual([hf.cancel_job(cancelled), hf.cancel_job(done)], [True, False])
        self.refused("JOB_CANCELLED", self.wait, cancelled)
        self.assertIn("pass with_finished", str(self.refused("JOB_NOT_FOUND", hf.get_job, done)))
        record = hf.get_job(done, with_finished=True)
        self.assertEqual((record.state, record.result, record.attempts), ("finished", {"n": 1}, 1))
        self.assertLessEqual(record.started_at, record.finished_at)
        for name, value, found in (
            ("outcome", "cancelled", cancelled),
            ("attributes", {"k": "v"}, done),
            ("body_contains", "b", cancelled),
        ):
            listed = hf.list_jobs(queue, "finished", **{name: value})
            self.assertEqual([one.id for one in listed], [found])
        again, job = hf.rerun_job(done), self.take()
        self.assertEqual((job.id, job.data, job.group), (again, "a", "g"))
        hf.complete(job, result="text")
        self.assertEqual(self.wait(again), "text")
        hf.update_queue(queue, keep_finished_max_jobs=2)
        wait_until(lambda: hf.get_queue(queue).counts.finished == 2)
        self.assertEqual([hf.purge_queue(queue), hf.purge_queue(queue, "finished")], [0, 2])
        for call in (self.wait, hf.rerun_job, lambda one: hf.get_job(one, with_finished=True)):
            error = self.refused("JOB_NOT_FOUND", call, again)
            self.assertRegex(str(error), "no record was kept.*set keep_finished")

    def test_a_wait_sees_progress_and_says_how_a_job_without_a_record_ended(self):
        def purge(job):
            self.hf.purge_queue(job.queue)

        for end, kinds in ((self.hf.delete, ResultLost), (purge, (JobFailed, ResultLost))):
            self.hf.enqueue(self.queue, None)
            job, seen = self.take(), []
            job.progress(0.4, "é" * 600)

            def look(progress, job=job, seen=seen, end=end):
                seen.append(progress)
                end(job)

            with self.assertRaises(kinds) as caught:
                self.wait(job.id, on_progress=look)
            self.assertEqual([(one.fraction, one.text) for one in seen], [(0.4, "é" * 512)])
            self.assertEqual(caught.exception.job_id, job.id)
            self.assertIsNone(self.hf.wait_for_progress(job.id, after=seen[0]))

    def test_progress_keeps_an_extended_lease_and_refuses_bad_values(self):
        self.hf.enqueue(self.queue, None, lease="5m")
        job = self.take()
        job.progress(0)
        self.hf.touch(job, "1d")
        first = self.hf.wait_for_progress(job.id)
        job.progress(text="alone")
        second = self.hf.wait_for_progress(job.id, after=first)
        self.assertEqual((first.fraction, second.fraction, second.text), (0, None, "alone"))
        info = self.hf.get_job(job.id)
        self.assertGreater(info.lease_expires_at - info.created_at, timedelta(hours=23))
        for bad in ((40,), (float("nan"),), (-0.1,), ("0.4",), (True,), (), (0.4, 7)):
            self.assertRaisesRegex((TypeError, ValueError), "progress", job.progress, *bad)

    def test_a_wait_follows_a_replaced_job_whose_delay_has_a_limit(self):
        options = {"dedup_key": "k", "on_repeat": "replace", "delay": "9h", "keep_finished": "1h"}
        first = self.hf.enqueue(self.queue, 1, **options)
        second = self.hf.get_job(self.hf.enqueue(self.queue, 2, max_delay="1h", **options))
        self.assertAlmostEqual((second.ready_at - second.created_at).total_seconds(), 3600, 0)
        self.hf.kick_jobs([second.id])
        self.hf.delete(self.take(), result=2)
        self.assertEqual(self.wait(first), 2)

    def test_times(self):
        hf, queue = self.hf, self.queue
        items = [0, Item(1, delay=0), Item(2, run_at="1960-01-01T00:00Z")]
        jobs = [hf.get_job(one) for one in hf.enqueue_many(queue, items, run_at=in_hours(2))]
        self.assertEqual([job.state for job in jobs], ["delayed", "ready", "ready"])
        self.assertEqual(round((jobs[0].ready_at - jobs[0].created_at) / timedelta(hours=1)), 2)
        for why, options in (
            ("no time zone", {"run_at": datetime(2027, 1, 5)}),
            ("not both", {"run_at": in_hours(1), "delay": 0}),
            ("must be a datetime", {"run_at": 5}),
        ):
            self.assertRaisesRegex((TypeError, ValueError), why, hf.enqueue, queue, 0, **options)
        self.refused("INVALID_FIELD", hf.enqueue, queue, 0, max_delay=5)
        start = in_hours(50).replace(microsecond=0)
        self.assertEqual(hf.put_schedule(queue, "s", 0, every="7h", start=start).start, start)
        ticks = hf.preview_schedule(every="7h", start=start, count=2)
        self.assertEqual(ticks, [start, start + timedelta(hours=7)])

    def test_async_waits_end_with_their_task_or_client(self):
        async def run():
            hf = AsyncClient(self.hf)
            parked = await hf.enqueue(self.queue + ".parked", None)
            idle = [asyncio.create_task(hf.wait_for_job(parked)) for _ in range(100)]
            calls = [hf.enqueue_and_wait(self.queue, n) for n in range(50)]
            self.assertEqual(await asyncio.gather(*calls), list(range(0, 100, 2)))
            idle[0].cancel()
            await asyncio.wait(idle[:1])
            self.assertEqual((await hf.get_job(parked)).state, "ready")
            await hf.close()
            errors = await asyncio.gather(*idle[1:], return_exceptions=True)
            facts = {(error.reason, error.job_id) for error in errors}
            self.assertEqual(facts, {("CALL_CANCELLED", parked)})

        self.work(lambda job: 2 * job.data)
        asyncio.run(asyncio.wait_for(run(), PATIENCE_S))


class FakeTest(Everywhere, unittest.TestCase):
    def setUp(self):
        self.hf, self.queue = FakeHoldfast(), "queue"

    def work(self, handler, **options):
        Worker(self.hf, **options).job(self.queue)(handler)

    def test_a_wait_moves_the_clock_and_never_hangs(self):
        self.assertRaisesRegex(RuntimeError, "never end", self.hf.enqueue_and_wait, "other", 0)
        self.work(lambda job: [job.progress(n / 2) for n in range(3)] and job.data)
        with self.assertRaises(TimeoutError) as caught:
            self.hf.enqueue_and_wait(self.queue, "late", delay="2h", timeout="1h")
        self.assertEqual(self.hf.now, 3600)
        seen = []
        result = self.hf.wait_for_job(caught.exception.job_id, on_progress=seen.append)
        self.assertEqual((result, [one.fraction for one in seen]), ("late", [0, 0.5, 1]))
        self.hf.advance(3599)
        self.assertEqual(len(self.hf.jobs(self.queue, "finished")), 1)
        self.hf.advance(1)
        self.assertEqual(self.hf.jobs(self.queue, "finished"), [])

    def test_numbers_as_keys_of_a_result_cause_no_warning(self):
        self.work(lambda job: {1: 2})
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            self.assertEqual(self.hf.enqueue_and_wait(self.queue, None), {"1": 2})

    def test_a_schedule_ticks_from_its_start(self):
        self.hf.put_schedule(self.queue, "s", 0, every="1h", start=in_hours(5.5))
        self.hf.advance("7h")
        self.assertEqual(len(self.hf.jobs(self.queue)), 2)


class ServerTest(Everywhere, NodeTest):
    def test_results_and_progress_come_from_child_processes(self):
        self.check_values(give, {"with": "follow-ups"}, processes=True, concurrency=1)

        def count(job):
            for n in range(1001):
                job.progress(n / 1000)
            wait_until((self.folder / "seen").exists)
            return os.getpid()

        def look(progress):
            if progress.fraction == 1:
                (self.folder / "seen").touch()

        self.hf.close()
        self.hf = self.node.client()
        self.addCleanup(self.hf.close)
        self.queue += "y"
        self.work(count, processes=True)
        pid = self.hf.enqueue_and_wait(self.queue, None, timeout=PATIENCE_S, on_progress=look)
        self.assertNotIn(pid, (None, os.getpid()))

    def test_progress_is_sent_once_a_second_at_most_and_the_latest_wins(self):
        self.hf.enqueue(self.queue, None)
        job, sent = self.take(), []

        def send(_, progress):
            sent.append((time.monotonic(), progress.text))
            return len(sent) != 2

        job._report = _progress.Pacer(send).report
        job.progress(0, "first")
        wait_until(lambda: sent)
        for n in range(100):
            job.progress(0.5, str(n))
        wait_until(lambda: len(sent) >= 3 and sent[-1][1] == "99")
        self.assertGreaterEqual(min(b[0] - a[0] for a, b in zip(sent, sent[1:])), 1)

    def test_merged_deletes_keep_large_results_apart(self):
        together = threading.Barrier(70, timeout=PATIENCE_S)

        def large(job):
            together.wait()
            return bytes([job.data]) * (256 << 10)

        ids = self.hf.enqueue_many(self.queue, range(70), keep_finished="1h")
        self.work(large, concurrency=70)
        self.assertEqual([self.wait(one)[-1] for one in ids], list(range(70)))

    def test_a_wait_outlasts_its_polls_and_can_be_repeated_after_a_timeout(self):
        job_id = self.hf.enqueue(self.queue, None, keep_finished="1h")
        job = self.take()
        job.progress(0.5)
        seen = self.hf.wait_for_progress(job_id)
        short = mock.patch.multiple(_polls, _FIRST_POLL_S=0.02, _POLL_S=0.02)
        with short, self.assertRaises(WaitTimeout) as caught:
            self.hf.wait_for_progress(job_id, after=seen, timeout=0.2)
        self.hf.delete(job, result=7)
        self.assertEqual(self.wait(caught.exception.job_id), 7)

    def test_a_crowd_of_waits_starts_a_few_polls_in_each_turn_of_the_event_loop(self):
        job_id = self.hf.enqueue(self.queue, None, keep_finished="1h")

        async def crowd():
            async with AsyncClient(self.node.endpoint, timeout=PATIENCE_S) as hf:
                polls = hf.sync._watcher
                with mock.patch.object(polls, "_poll", wraps=polls._poll) as poll:
                    waits = [asyncio.create_task(hf.wait_for_job(job_id)) for _ in range(200)]
                    await asyncio.sleep(0)
                    self.assertIn(poll.call_count, range(1, 50))
                waits.pop(100).cancel()
                self.hf.delete(self.take(), result=5)
                return set(await asyncio.wait_for(asyncio.gather(*waits), PATIENCE_S))

        self.assertEqual(asyncio.run(crowd()), {5})

    def test_a_wait_survives_the_death_of_its_node(self):
        with Cluster(os.environ["HOLDFAST_BIN"]) as cluster, ThreadPoolExecutor() as pool:
            seen = []
            with Client(cluster.endpoints, timeout=PATIENCE_S) as self.hf:
                result = pool.submit(
                    self.hf.enqueue_and_wait, self.queue, 0, lease="1h", on_progress=seen.append
                )
                job = self.take()
                job.progress(0.1)
                wait_until(lambda: seen)
                cluster.kill(cluster.endpoints.split(",").index(self.hf._nodes.current.endpoint))
                job.progress(0.2)
                wait_until(lambda: seen[-1].fraction == 0.2)
                self.hf.delete(job, result="survived")
                self.assertEqual(result.result(PATIENCE_S), "survived")


if __name__ == "__main__":
    main()
