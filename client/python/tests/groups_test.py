"""Groups on a node and in the fake, and the order that a worker keeps: groups_test.py HOLDFAST"""

import asyncio
import random
import threading
import uuid
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import (
    AsyncClient,
    Bury,
    FakeHoldfast,
    HoldfastError,
    Item,
    RateLimit,
    Retry,
    RetryPolicy,
    Snooze,
)


def play(hf, queue, seed):
    """Makes random calls, and returns all that the queue has said. Time plays no part."""
    dice, ids, held, said = random.Random(seed), [], [], []
    hf.update_queue(
        queue,
        group_max_reserved=dice.choice([0, 1, 3]),
        group_failure=("next", "wait", "stop")[seed % 3],
        group_runs=seed % 2 == 0,
        group_max_rate=RateLimit(dice.choice([0, 1]), "1d", 6),
    )

    def number(job_id):
        return job_id and ids.index(job_id)

    for _ in range(80):
        step = dice.random()
        if step < 0.45:
            group, priority = dice.choice(["a", "b", "c", None]), dice.choice([1, 2, 2, 2])
            ids.append(hf.enqueue(queue, 0, group=group, priority=priority, lease="1h"))
        elif step < 0.65 or not held:
            jobs = hf.reserve(queue, max_jobs=dice.randint(1, 4))
            held += jobs
            said.append([(number(job.id), job.group) for job in jobs])
        elif step < 0.92:
            job, end = held.pop(dice.randrange(len(held))), dice.choice([0, 0, 1, 2, 3, 4])
            if end < 2:
                (hf.delete, hf.bury)[end](job)
            else:
                hf.release(job, **({}, {"delay": "1h"}, {"hold_group": "1h"})[end - 2])
        else:
            for state in ("buried", "delayed"):
                for job_id in sorted(job.id for job in hf.list_jobs(queue, state)):
                    hf.kick_jobs([job_id])
        for one in hf.list_groups(queue):
            said.append((one.name, one.ready, one.delayed, one.reserved, one.buried, one.wait))
            holder = bool(one.holding_job_id), bool(one.wait_ends_at)
            said.append((number(one.oldest_job_id), holder))
        counts = hf.get_queue(queue).counts
        said.append((counts.groups, counts.waiting_groups, counts.stopped_groups, counts.bytes))
    return said


class ClientTest(NodeTest):
    def clients(self):
        return self.hf, FakeHoldfast()

    def test_the_fake_and_the_node_agree(self):
        for seed in range(12):
            with self.subTest(seed=seed):
                queue = f"{self.queue}-{seed}"
                self.assertEqual(play(FakeHoldfast(), queue, seed), play(self.hf, queue, seed))

    def test_ids_of_tenants_are_names(self):
        tenant = uuid.uuid4()
        for hf in self.clients():
            hf.enqueue_many(self.queue, [0, Item(0, group=tenant), Item(0, group=0)], group=42)
            hf.enqueue(self.queue, 0, group=None)
            self.assertEqual(
                [job.group for job in hf.list_jobs(self.queue, "ready", group=0)], ["0"]
            )
            groups = [job.group for job in hf.reserve(self.queue, max_jobs=9)]
            self.assertEqual(groups, ["42", str(tenant), "0", None])
        for wrong, error in (("", ValueError), (True, TypeError), (4.2, TypeError)):
            with self.assertRaisesRegex(error, "^group (is empty|must be a string)"):
                self.hf.enqueue(self.queue, 0, group=wrong)

    def test_a_schedule_has_a_group(self):
        for hf in self.clients():
            schedule = hf.put_schedule(self.queue, "s", 0, every="300d", group=7)
            job = hf.get_job(hf.run_schedule(self.queue, "s"))
            self.assertEqual((schedule.group, job.group), ("7", "7"))

    def test_group_ordered_sets_two_options(self):
        def update(hf, **options):
            info = hf.update_queue(self.queue, **options)
            return info.group_max_reserved, info.group_failure

        for hf in self.clients():
            self.assertEqual(update(hf, group_ordered=True), (1, "wait"))
            self.assertEqual(update(hf, group_ordered=True, group_failure="stop"), (1, "stop"))
            self.assertEqual(update(hf, group_ordered=False), (0, "next"))
            update(hf, group_failure="stop")
            self.assertEqual(update(hf, group_ordered=True), (1, "stop"))
            self.assertEqual(update(hf, group_ordered=True, group_failure="wait"), (1, "wait"))
            with self.assertRaisesRegex(ValueError, "group_ordered needs"):
                update(hf, group_ordered=True, group_max_reserved=2)

    def test_a_list_names_the_job_that_holds_a_group(self):
        async def waiting(hf):
            groups = AsyncClient(hf).list_groups(self.queue, only_waiting=True)
            return [(one.name, one.wait, one.holding_job_id) async for one in groups]

        for hf in self.clients():
            hf.update_queue(self.queue, group_ordered=True, group_failure="stop")
            hf.enqueue_many(self.queue, [Item(0, group=name) for name in "abcdabc"])
            a, b, c, _ = hf.reserve(self.queue, max_jobs=9)
            hf.bury(a)
            hf.release(b, delay="1h")
            expected = [("a", "buried", a.id), ("b", "retry", b.id), ("c", "limit", c.id)]
            self.assertEqual(asyncio.run(waiting(hf)), expected)
            self.assertEqual([one.name for one in hf.list_groups(self.queue, name="d")], ["d"])

    def test_the_clock_of_the_fake_ends_holds_and_refills_rates(self):
        hf = FakeHoldfast()
        hf.update_queue("q", group_max_rate=RateLimit(1, "10s"))
        hf.enqueue_many("q", [1, 2], group="a")
        hf.release(hf.reserve("q")[0], hold_group="30s")
        taken = []
        for seconds in (29, 1, 9, 1):
            hf.advance(seconds)
            taken.append([job.data for job in hf.reserve("q", max_jobs=2)])
        self.assertEqual(taken, [[], [1], [], [2]])


class WorkerTest(NodeTest):
    def drain(self, handler, jobs, **options):
        worker = self.work(handler, **options)
        self.addCleanup(worker.close)
        wait_until(lambda: worker.status().counts["done"] == jobs)

    def test_order_holds_across_failures(self):
        for options, padding in (
            ({"group_ordered": True}, ""),
            ({"group_runs": True, "group_failure": "wait"}, ""),
            ({"group_runs": True, "group_failure": "wait"}, "x" * 900_000),  # several messages
        ):
            self.queue += "x"
            policy = RetryPolicy("unlimited", 0.01, 0.01)
            self.hf.update_queue(self.queue, retry_policy=policy, **options)
            ran = {"a": [], "b": []}
            for group in ran:
                self.hf.enqueue_many(self.queue, [[n, padding] for n in range(8)], group=group)

            def handler(job, ran=ran):
                ran[job.group].append((job.data[0], job.failures))
                if job.data[0] % 4 == 0 and job.failures == 0:
                    raise Retry()

            self.drain(handler, 16, concurrency=4, prefetch=12)
            order = sorted([(n, 0) for n in range(8)] + [(0, 1), (4, 1)])
            self.assertEqual(ran, {"a": order, "b": order}, options)

    def test_the_rest_of_a_run_goes_back_unrun(self):
        self.hf.update_queue(self.queue, group_runs=True, group_failure="stop")
        self.hf.enqueue_many(self.queue, range(4), group="a")
        ran = []
        worker = self.work(lambda job: ran.append(job.data) or (job.data == 1 and Bury()))
        self.addCleanup(worker.close)
        wait_until(lambda: worker.status().counts["returned"] == 2)
        rest = [(job.data, job.failures) for job in self.hf.list_jobs(self.queue, "ready")]
        self.assertEqual((ran, rest), ([0, 1], [(2, 0), (3, 0)]))

    def test_a_stop_or_a_lost_lease_gives_the_rest_of_a_run_back(self):
        self.hf.update_queue(self.queue, group_runs=True, cancel_mode="now")
        first, *_ = self.hf.enqueue_many(self.queue, range(3), group="a")
        ran, go = [], threading.Event()
        worker = self.work(lambda job: ran.append(job.data) or go.wait(PATIENCE_S), lease="1h")
        wait_until(lambda: ran)
        self.hf.delete_jobs([first], cancel_reserved=True)
        wait_until(lambda: ran == [0, 1] and worker.status().counts["returned"] >= 2)
        closer = threading.Thread(target=worker.close)
        closer.start()
        wait_until(lambda: worker.status().state == "closing")
        wait_until(lambda: self.hf.get_queue(self.queue).counts.ready == 1)
        go.set()
        closer.join()
        self.assertEqual(ran, [0, 1])

    def test_without_runs_the_jobs_of_a_group_run_in_parallel(self):
        self.hf.enqueue_many(self.queue, range(4), group="a")
        together = threading.Barrier(4)
        self.drain(lambda job: together.wait(PATIENCE_S), 4)

    def test_a_worker_asks_again_whether_the_queue_has_runs(self):
        self.hf.enqueue_many(self.queue, range(2), group="a")
        call, errors = self.hf._calls.call, [HoldfastError("no leader", code="UNAVAILABLE")]

        def fail_once(name, *arguments, **options):
            if name == "GetQueue" and errors:
                raise errors.pop()
            return call(name, *arguments, **options)

        together = threading.Barrier(2)
        with mock.patch.object(self.hf._calls, "call", fail_once):
            self.drain(lambda job: together.wait(PATIENCE_S), 2)
        self.assertEqual(errors, [])

    def test_coroutines_keep_the_order_of_a_run(self):
        self.hf.update_queue(self.queue, group_runs=True)
        self.hf.enqueue_many(self.queue, range(3), group="a")
        steps = []

        async def handler(job):
            steps.append(job.data)
            await asyncio.to_thread(self.hf.get_queue, self.queue)
            steps.append(job.data)

        self.drain(handler, 3)
        self.assertEqual(steps, [0, 0, 1, 1, 2, 2])

    def test_each_group_gets_its_own_hold(self):
        holds = {"a": 600, "b": 1800, "c": 3000}
        for processes in (False, True):
            self.queue += "x"
            self.hf.enqueue_many(self.queue, [Item(0, group=name) for name in holds])
            worker = self.work(lambda job: Snooze(hold_group=holds[job.group]), processes=processes)
            wait_until(lambda worker=worker: worker.status().counts["returned"] == 3)
            worker.close()
            minutes = [
                round((one.wait_ends_at - one.oldest_job_created_at).total_seconds() / 600) * 10
                for one in self.hf.list_groups(self.queue)
            ]
            self.assertEqual(minutes, [10, 30, 50])


if __name__ == "__main__":
    main()
