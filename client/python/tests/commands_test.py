"""The calls for jobs and queues. The fake answers as a real node does: commands_test.py HOLDFAST"""

import os
import sys
import unittest
from typing import Any

from tests.clients.cluster import Cluster

from holdfast_queue import (
    Client,
    FakeHoldfast,
    HoldfastError,
    JobInfo,
    LeaseLost,
    RateLimit,
    RetryPolicy,
)

HOLDFAST = ""


def facts(job: JobInfo) -> dict[str, Any]:
    """What does not depend on the clock."""
    names = ("state", "priority", "attempts", "failures", "dedup_key", "buried_reason", "data")
    times = ("created_at", "ready_at", "lease_expires_at")
    known = {name: getattr(job, name) for name in names}
    return {**known, **{name: getattr(job, name) is not None for name in times}}


def reasons(errors: list[Any]) -> list[Any]:
    return [error and error.reason for error in errors]


def work_on_jobs(hf: Client, said: list[Any]) -> None:
    ids = hf.enqueue_many("jobs", ["a", "b", "c"])
    later = hf.enqueue("jobs", "later", delay="1h", priority=7, dedup_key="k")
    said.append([facts(hf.get_job(job_id)) for job_id in (ids[0], later)])
    first, second = hf.reserve("jobs", "none", max_jobs=2, lease="30s")
    said.append([(job.data, job.attempt, job.token) for job in (first, second)])
    hf.touch(first, "1m")
    hf.release(first, failed=True, delay="2h", priority=3)
    hf.bury(second)
    said.append(
        [facts(job) for state in ("delayed", "buried") for job in hf.list_jobs("jobs", state)]
    )
    for settle in (hf.delete, hf.touch, hf.bury, hf.release):
        try:
            settle(first)
        except LeaseLost as error:
            said.append(error.reason)
    said.append(reasons(hf.kick_jobs([second.id, ids[2], 1 << 50])))
    said.append(hf.kick("jobs", 10))
    (third,) = hf.reserve("jobs")
    said.append(reasons(hf.delete_jobs([third.id, later, later])))
    said.append(reasons(hf.delete_jobs([third.id], cancel_reserved=True)))


class Unprintable(Exception):
    def __str__(self) -> str:
        raise RuntimeError


def fail_a_job(hf: Client, said: list[Any]) -> None:
    job_id = hf.enqueue("records", 1)
    errors: list[Any] = [KeyError("first"), "dropped", "€" * 10**6, "\udcff", Unprintable()]
    for error in errors:
        hf.release(hf.reserve("records")[0], error=error, delay=0)
    hf.bury(hf.reserve("records")[0], error="hopeless")
    job = hf.get_job(job_id)
    said.append(facts(job))
    said.extend({**vars(record), "time": None} for record in job.failure_records)


def work_on_queues(hf: Client, said: list[Any]) -> None:
    policy = RetryPolicy(max_attempts=3, backoff_min="2s", backoff_max=60, multiplier=1.5)
    hf.update_queue("queues/a", retry_policy=policy, default_lease="5s", expiry_action="delete")
    info = hf.update_queue("queues/a", max_jobs=5, default_lease="7s")
    said.append((info.retry_policy, info.expiry_action, info.max_jobs, info.default_lease))
    hf.enqueue_many("queues/a", range(3))
    hf.enqueue("queues/b", 1, delay=5)
    hf.pause_queue("queues/a", "1h")
    said.append((hf.get_queue("queues/a").paused, hf.reserve("queues/a")))
    hf.resume_queue("queues/a")
    (job,) = hf.reserve("queues/a")
    hf.delete(job)
    for queue in hf.list_queues("queues/"):
        counts = queue.counts
        said.append((queue.name, queue.paused, counts.ready, counts.delayed, counts.total_deleted))
    said.append((hf.purge_queue("queues/a", "ready", "buried"), hf.delete_queue("queues/b")))
    try:
        hf.get_queue("queues/b")
    except HoldfastError as error:
        said.append(error.reason)


def limit_jobs(hf: Client, said: list[Any]) -> None:
    for scope in ("window", "waiting", "done"):
        unique: dict[str, Any] = {"dedup_key": "k", "dedup_scope": scope}
        ids = [hf.enqueue(scope, n, **unique) for n in (0, 1)]
        ids.append(hf.enqueue(scope, 2, on_repeat="replace", **unique))
        (job,) = hf.reserve(scope, max_jobs=5)
        ids.append(hf.enqueue(scope, 3, on_repeat="replace", **unique))
        hf.bury(job)
        ids.append(hf.enqueue(scope, 4, **unique))
        said.append((job.data, [ids.index(one) for one in ids]))
    hf.enqueue_many("latest", [1, 2, 3], dedup_key="k", dedup_scope="waiting", on_repeat="replace")
    assert [job.data for job in hf.reserve("latest", max_jobs=3)] == [3]
    said.append(hf.update_queue("rate", max_rate=RateLimit(1, "1h", burst=2)).max_rate)
    hf.enqueue_many("rate", range(5))
    job, _ = hf.reserve("rate", max_jobs=5)
    said.append(hf.update_queue("rate", max_rate=RateLimit(0), max_reserved=4).max_rate)
    hf.release(job, hold_queue="1h")
    assert hf.get_queue("rate").held_until and not hf.reserve("rate")
    hf.resume_queue("rate")
    said.append(len(hf.reserve("rate", max_jobs=5)))


def schedule_jobs(hf: Client, said: list[Any]) -> None:
    hf.put_schedule("ticks", "a", 7, every="300d", no_overlap=True, missed="all")
    hf.pause_schedule("ticks", "a")
    said.extend([hf.get_schedule("ticks", "a"), *hf.list_schedules()])
    assert hf.run_schedule("ticks", "a") == hf.run_schedule("ticks", "a")
    (job,) = hf.reserve("ticks")
    said.extend([job.data, sorted(job.attributes)])
    hf.resume_schedule("ticks", "a")
    assert [hf.get_schedule("ticks", "a").next_at] == hf.preview_schedule(every="300d", count=1)
    hf.delete_schedule("ticks", "a")
    for wrong in (lambda: hf.get_schedule("ticks", "a"), lambda: hf.put_schedule("ticks", "b", 7)):
        try:
            wrong()
        except HoldfastError as error:
            said.append(error.reason)


class CommandsTest(unittest.TestCase):
    def test_the_clock_of_the_fake_drives_schedules_and_rates(self) -> None:
        hf = FakeHoldfast()
        hf.put_schedule("q", "often", 1, every=1.1)
        hf.update_queue("q", max_rate=RateLimit(10))
        for step, jobs in ((12, 1), (0.05, 0), (0.05, 1)):
            hf.advance(step)
            self.assertEqual(len(hf.reserve("q", max_jobs=5)), jobs)
        self.assertEqual(hf.get_schedule("q", "often").run_count, 11)

    def test_the_fake_says_what_the_server_says(self) -> None:
        with Cluster(HOLDFAST, nodes=1) as cluster, Client(cluster.endpoints) as hf:
            for scenario in (work_on_jobs, fail_a_job, work_on_queues, limit_jobs, schedule_jobs):
                served: list[Any] = []
                faked: list[Any] = []
                scenario(hf, served)
                scenario(FakeHoldfast(), faked)
                self.assertEqual(served, faked)
                self.assertGreater(len(served), 5)


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    unittest.main()
