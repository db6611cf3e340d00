"""Follow-ups, batches and dead letters, on a node and in the fake: workflows_test.py HOLDFAST"""

import asyncio
import contextlib
import dataclasses
import itertools
import os
import random
import time
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, settling_by_calls, wait_until
from tests.clients.cluster import Cluster

from holdfast_queue import (
    AsyncClient,
    Bury,
    Client,
    FakeHoldfast,
    FollowUp,
    HoldfastError,
    Item,
    QueueFull,
    Retry,
    RetryPolicy,
    Skip,
    Snooze,
    Unavailable,
    Worker,
)

TOO_LARGE = bytes((1 << 20) + 1)  # Only the server knows this limit.


def jobs_of(hf, queue, states=("ready", "delayed", "reserved", "buried")):
    try:
        return [job for state in states for job in hf.list_jobs(queue, state)]
    except HoldfastError as error:
        if error.reason != "QUEUE_NOT_FOUND":
            raise
        return []


def await_jobs(hf, queue, count):
    wait_until(lambda: len(jobs_of(hf, queue, ["ready"])) >= count, f"{count} jobs in {queue}")
    return jobs_of(hf, queue, ["ready"])


def counts(batch):
    return batch and dataclasses.astuple(batch)[:-3]


def describe(job):
    origin = job.origin and dataclasses.astuple(job.origin)
    facts = job.batch, origin and (origin[0], *origin[2:5]), counts(job.ended_batch)
    records = [record.message for record in job.failure_records]
    return job.data, job.queue, job.state, job.priority, job.attributes, job.group, records, facts


class Player:
    """Makes random calls. Each job has a priority of its own, so arrival times play no part."""

    def __init__(self, hf, queue, seed):
        self.hf, self.dice, self.held = hf, random.Random(seed), []
        self.queues, self.numbers = [queue, f"{queue}.dead"], itertools.count(1)
        for own, other in (self.queues, self.queues[::-1]):
            hf.update_queue(own, dead_letter_queue=other, retry_policy=RetryPolicy(1))

    def new(self, kind, *queue, **options):
        n = next(self.numbers)
        return kind(*queue, n, priority=n, attributes={"n": str(n)}, group=f"g{n}", **options)

    def jobs(self):
        found = [jobs_of(self.hf, one, ("ready", "reserved", "buried")) for one in self.queues]
        return sorted(itertools.chain(*found), key=lambda job: job.data)

    def state(self):
        return [*map(describe, self.jobs()), *map(counts, self.hf.list_batches(self.queues[0]))]

    def step(self, number):
        hf, dice, queue = self.hf, self.dice, self.queues[0]
        roll, name = dice.random(), f"b{number // 8}"
        if roll < 0.25:
            ends = {end: self.new(FollowUp, self.queues[1]) for end in ("on_success", "on_end")}
            batch = hf.batch(queue, name, **ends)
            batch.add_many([self.new(Item) for _ in range(dice.randrange(3))])
            return batch.close() if dice.random() < 0.7 else None
        if roll < 0.3:
            return hf.cancel_batch(queue, name).cancel_requested
        if roll < 0.35:
            return hf.kick(queue, 100)
        if roll < 0.4:
            return [hf.delete_jobs([job.id], cancel_reserved=True) for job in self.jobs()[-1:]]
        self.held += hf.reserve(dice.choice([queue, *self.queues]), lease="1h")
        if roll < 0.5 or not self.held:
            return None
        job = self.held.pop(0)
        targets = [dice.choice(self.queues) for _ in range(dice.randrange(3))]
        follow_ups = [self.new(FollowUp, one, join_batch=one == job.queue) for one in targets]
        mode = dice.choice(["delete", "delete", "delete", "fail", "fail", "bury"])
        return hf.complete(job, follow_ups, mode=mode, error=None if mode == "delete" else mode)


def answer(call, *arguments):
    try:
        return call(*arguments)
    except HoldfastError as error:
        return error.reason


class RulesTest(NodeTest):
    """What a node and the fake must both do."""

    def test_the_fake_and_the_node_agree(self):
        for seed in range(int(os.getenv("SEEDS", "3"))):
            fake, node = (
                Player(hf, f"{self.queue}-{seed}", seed) for hf in (FakeHoldfast(), self.hf)
            )
            for number in range(50):
                place = f"seed {seed}, step {number}"
                self.assertEqual(answer(node.step, number), answer(fake.step, number), place)
                expected, deadline = fake.state(), time.monotonic() + PATIENCE_S
                while (state := node.state()) != expected and time.monotonic() < deadline:
                    time.sleep(0.01)
                self.assertEqual(state, expected, place)

    def test_a_batch_with_a_failed_add_stays_open(self):
        for hf in (self.hf, FakeHoldfast()):
            hf.update_queue(self.queue, max_jobs=2)
            with self.assertRaises(KeyError), hf.batch(self.queue, "escapes") as batch:
                batch.add(1)
                raise KeyError
            for name, items in (("refused", [2, 3]), ("unencoded", [{4}])):
                incomplete = self.assertRaisesRegex(HoldfastError, "BATCH_INCOMPLETE")
                with incomplete, hf.batch(self.queue, name) as batch:  # noqa: SIM117
                    with contextlib.suppress(QueueFull, TypeError):
                        batch.add_many(items)
            found = [(one.name, one.state, one.total) for one in hf.list_batches(self.queue)]
            self.assertEqual(found, [("escapes", "open", 1), ("refused", "open", 1)])
            hf.batch(self.queue, "refused").close()
            self.assertEqual(hf.get_batch(self.queue, "refused").state, "closed")

    def test_an_empty_batch_ends_when_it_is_closed(self):
        for hf in (self.hf, FakeHoldfast()):
            with hf.batch(self.queue, 17, on_success=FollowUp(f"{self.queue}.next", "x")):
                pass
            (job,) = await_jobs(hf, f"{self.queue}.next", 1)
            self.assertEqual(
                (job.data, job.ended_batch.name, job.ended_batch.total), ("x", "17", 0)
            )
            self.assertEqual(list(hf.list_batches(self.queue, only_running=True)), [])

    def test_a_full_target_gets_its_jobs_later_and_in_order(self):
        target = f"{self.queue}.next"
        for hf in (self.hf, FakeHoldfast()):
            hf.update_queue(target, max_jobs=1)
            hf.enqueue(self.queue, 0)
            (job,) = hf.reserve(self.queue)
            for n in range(3):
                job.follow_up(target, n)
            hf.delete(job)
            self.assertEqual(len(await_jobs(hf, target, 1)), 1)
            hf.update_queue(target, max_jobs=0)
            self.assertEqual([job.data for job in await_jobs(hf, target, 3)], [0, 1, 2])

    def test_an_expired_job_becomes_a_dead_letter(self):
        fake = FakeHoldfast()
        for hf in (self.hf, fake):
            hf.update_queue(self.queue, dead_letter_queue=f"{self.queue}.dead")
            with hf.batch(self.queue, "b", keep="1h") as batch:
                job_id = batch.add(1, ttl="1ms")
            fake.advance(1)
            (letter,) = await_jobs(hf, f"{self.queue}.dead", 1)
            self.assertEqual((letter.origin.job_id, letter.origin.reason), (job_id, "expired"))
            self.assertEqual(hf.get_batch(self.queue, "b").failed, 1)
        fake.advance("1h")
        self.assertEqual(answer(fake.get_batch, self.queue, "b"), "BATCH_NOT_FOUND")

    def test_only_a_handler_that_succeeds_adds_its_follow_ups(self):
        endings = [None, Skip(), KeyError(), Retry(), Snooze(delay="1h"), Bury(), "refused"]
        endings += ["forgiven", "repeated"]

        def handle(job):
            ending = endings[job.data]
            job.follow_up(f"{job.queue}.next", TOO_LARGE if ending == "refused" else job.data)
            if ending == "repeated" and not hasattr(job, "again"):
                job.again = True
                raise TimeoutError
            if isinstance(ending, Exception) or ending == "forgiven":
                raise OSError if ending == "forgiven" else ending

        def forgive(job, run):
            with contextlib.suppress(TimeoutError):
                return run()
            return run()

        def ignore(job, run):
            with contextlib.suppress(OSError):
                run()

        for place in ("fake", "processes", "threads"):
            hf, queue = FakeHoldfast() if place == "fake" else self.hf, f"{self.queue}-{place}"
            options = {"backoff": "1h", "processes": place == "processes", "concurrency": 2}
            worker = Worker(hf, middleware=[ignore, forgive], **options)
            worker.job(queue)(handle)
            ids = hf.enqueue_many(queue, range(len(endings)))
            if place == "fake":
                hf.drain(worker, retry=True)
            else:
                with worker:
                    wait_until(lambda w=worker: sum(w.status().counts.values()) == len(endings))
            added = sorted(job.data for job in await_jobs(hf, f"{queue}.next", 3))
            self.assertEqual(added, [0, 1, 8], place)
            self.assertEqual(sorted(job.data for job in jobs_of(hf, queue)), [2, 3, 4, 5, 6])
            (record,) = hf.get_job(ids[6]).failure_records
            self.assertRegex(record.message, r"refused the job's follow-ups.*follow_ups\[0\].*body")

    def test_a_failure_leaves_out_the_noted_follow_ups(self):
        hf = FakeHoldfast()
        for ending in ({"error": "why"}, {"mode": "bury"}, {}):
            hf.enqueue("q", 0)
            (job,) = hf.reserve("q")
            job.follow_up("next", "noted")
            hf.complete(job, [FollowUp("next", "given")], **ending)
        self.assertEqual(
            [job.data for job in jobs_of(hf, "next")], [*["given"] * 2, "noted", "given"]
        )


class WorkerTest(NodeTest):
    def test_a_middleware_that_fails_loses_the_follow_ups_of_its_run(self):
        def again(job, run):
            job.follow_up("next", "outer")
            with contextlib.suppress(OSError):
                return run()
            return run()

        def commit(job, run):
            run()
            if next(runs) == 0:
                raise OSError

        async def commit_async(job, run):
            await run()
            commit(job, lambda: None)

        async def again_async(job, run):
            job.follow_up("next", "outer")
            with contextlib.suppress(OSError):
                return await run()
            return await run()

        for middleware in ([again, commit], [again_async, commit_async]):
            hf, runs = FakeHoldfast(), itertools.count()
            worker = Worker(hf, middleware=middleware)
            worker.job("q")(lambda job: job.follow_up("next", "inner"))
            hf.enqueue("q", 0)
            hf.drain(worker)
            self.assertEqual([job.data for job in jobs_of(hf, "next")], ["outer", "inner"])

    def test_a_storage_quota_makes_the_worker_wait(self):
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            token = cluster.create_token(
                "worker", "work:in,enqueue:in,inspect:in", "--max-stored-jobs", "2"
            )
            self.hf, self.queue = Client(cluster.endpoints, token=token), "in"
            patience = mock.patch("holdfast_queue._worker._settler._PATIENCE_S", 0)
            with self.hf, self.watching() as seen, patience:
                job_id = self.hf.enqueue("in", 0)
                worker = self.work(
                    lambda job: [job.follow_up("in", n) for n in range(5)], stop_timeout=0
                )
                wait_until(lambda: len(seen) >= 3)
                worker.close()
                wait_until(self.kinds)
                self.assertEqual({reason for _, reason in seen}, {"IDENTITY_LIMIT"})
                self.assertEqual(
                    (self.kinds(), self.hf.get_job(job_id).failures), (["returned"], 0)
                )

    def test_follow_up_refuses_what_complete_would_refuse(self):
        make = FakeHoldfast().make_job
        many, large = make(0), make(0)
        for _ in range(10_000):
            many.follow_up("q", 0)
        self.assertRaisesRegex(ValueError, "at most 10000", many.follow_up, "q", 0)
        large.follow_up("q", bytes(20 << 20))
        self.assertRaisesRegex(ValueError, "15 MiB", large.follow_up, "q", 0)
        with self.assertRaisesRegex(ValueError, "the batch is in test"):
            make(0, batch="b").follow_up("q", 0, join_batch=True)
        self.assertRaisesRegex(TypeError, "did you mean 'delay'", make(0).follow_up, "q", 0, dely=1)

    def test_members_add_members_under_asyncio(self):
        async def run():
            hf, ended = AsyncClient(self.hf), asyncio.Queue()
            async with hf.batch(self.queue, on_success=FollowUp(f"{self.queue}.end")) as batch:
                await asyncio.gather(batch.add(2), batch.add_many([0] * 2))
            worker = self.worker()
            worker.job(f"{self.queue}.end")(ended.put)

            @worker.job(self.queue)
            async def split(job):
                for _ in range(2 * bool(job.data)):
                    job.follow_up(job.queue, job.data - 1, join_batch=job.batch == batch.name)

            running = asyncio.create_task(worker.run_async())
            job = await asyncio.wait_for(ended.get(), PATIENCE_S)
            await asyncio.to_thread(worker.close)
            await running
            self.assertEqual((job.ended_batch.total, job.ended_batch.done), (9, 9))
            listed = dataclasses.replace(job.ended_batch, strict=True)
            self.assertEqual([one async for one in hf.list_batches(self.queue)], [listed])
            self.assertRaisesRegex(RuntimeError, "too late", job.follow_up, "q", 0)

        asyncio.run(run())

    def test_a_large_add_takes_several_messages(self):
        with self.hf.batch(self.queue) as batch:
            ids = batch.add_many([*range(1001), *[bytes(1 << 20)] * 17])
        self.assertEqual(ids, sorted(set(ids)))
        self.assertEqual(self.hf.get_batch(self.queue, batch.name).pending, 1018)

    def test_a_run_stops_at_refused_follow_ups(self):
        self.hf.update_queue(self.queue, group_runs=True, group_failure="wait")
        self.hf.enqueue_many(self.queue, ["ok", "ok", "large", "late"], group="g")
        ran = []

        def handle(job):
            ran.append(job.data)
            job.follow_up(job.data, TOO_LARGE if job.data == "large" else 0)

        with contextlib.closing(self.work(handle, backoff="1h")):
            wait_until(lambda: len(self.kinds()) == 4)
        self.assertEqual(self.kinds(), ["done", "done", "failed", "returned"])
        self.assertEqual(ran, ["ok", "ok", "large"])

    @contextlib.contextmanager
    def watching(self, trouble=lambda answer: answer):
        """Yields the request id and the reason of each Complete. trouble: changes the answer."""
        seen, attempt = [], self.hf._calls.attempt

        def watch(node, method, request, *rest):
            result = attempt(node, method, request, *rest)
            if method.name != "Complete":
                return result
            seen.append((request.request_id, getattr(result, "reason", "")))
            return trouble(result)

        with mock.patch.object(self.hf._calls, "attempt", watch), settling_by_calls():
            yield seen

    def test_a_lost_answer_is_asked_for_again(self):
        lost = [Unavailable("reset", retryable=True)]
        self.hf.enqueue(self.queue, 0)
        with self.watching(lambda result: lost.pop() if lost else result) as seen:
            worker = self.work(lambda job: job.follow_up(f"{self.queue}.next", 0))
            wait_until(self.kinds)
            worker.close()
        self.assertEqual((self.kinds(), len(set(seen))), (["done"], 1))
        self.assertEqual(len(await_jobs(self.hf, f"{self.queue}.next", 1)), 1)

    def test_a_full_outbox_makes_the_worker_wait(self):
        hf, target = self.hf, f"{self.queue}.next"
        hf.update_queue(target, max_jobs=1)
        hf.enqueue(target, 0)
        hf.enqueue_many(self.queue, [0] * 300)
        with self.assertRaisesRegex(QueueFull, "OUTBOX_FULL"):
            for job in hf.reserve(self.queue, max_jobs=300):
                hf.complete(job, [FollowUp(target)] * 100)
        hf.purge_queue(self.queue, "reserved")
        job_id = hf.enqueue(self.queue, 0)

        def handle(job):
            job.follow_up(target, 0)

        with self.watching() as seen:
            worker = self.work(handle, stop_timeout=0)
            wait_until(lambda: seen)
            worker.close()
            self.assertEqual((self.kinds(), hf.get_job(job_id).failures), (["returned"], 0))
            worker, before = self.work(handle), len(seen)
            wait_until(lambda: len(seen) > before)
            hf.update_queue(target, max_jobs=0)
            wait_until(lambda: len(self.kinds()) == 2)
            worker.close()
        self.assertEqual(self.kinds(), ["returned", "done"])
        self.assertEqual({reason for _, reason in seen[:-1]}, {"OUTBOX_FULL"})

    def test_a_target_without_permission_fails_only_that_job(self):
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            token = cluster.create_token("worker", "work:in,enqueue:in,enqueue:open")
            self.hf = Client(cluster.endpoints, token=token)
            self.queue = "in"
            with self.hf:
                self.hf.enqueue_many("in", ["secret", "open"])
                self.work(lambda job: job.follow_up(job.data, 0), backoff="1h")
                wait_until(lambda: len(self.kinds()) == 2)
        ends = {one.job.data: (one.kind, one.error) for one in self.events if one.job}
        self.assertEqual(ends["open"], ("done", None))
        self.assertEqual((ends["secret"][0], ends["secret"][1].reason), ("failed", "NOT_PERMITTED"))


if __name__ == "__main__":
    main()
