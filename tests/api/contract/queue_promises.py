"""queue.proto: the options of queues and their counts."""

from typing import Any

from tests.api.contract.contract import LONG_S, WAIT_S, Contract, promise, span
from tests.api.contract.stubs import v1

DAY_S = 86400
MAX = 2**63 - 1


class Options(Contract):
    def assert_bounds(self, path: str, inside: list[Any], outside: list[Any]) -> None:
        """That UpdateQueue takes the values of an option, or refuses them for it."""
        for value in inside:
            self.assertEqual(getattr(self.set_queue(**{path: value}), path), value)
        for value in outside:
            self.assert_invalid(
                f"queue.{path}", "UpdateQueue", queue=v1.Queue(name=self.queue, **{path: value})
            )

    @promise("Queue.name", "1..200 bytes of A-Z a-z 0-9 - + / ; . $ _ ( ), not starting with")
    def test_names(self) -> None:
        for name in ("x" * 200, "AZaz09-+/;.$_()" + self.queue):
            self.enqueue(queue=name)
        for name in ("", "-a", "a b", "ä", "a\n", "a*", "x" * 201):
            self.assert_invalid("queue", "Enqueue", queue=name, jobs=[v1.JobSpec()])

    @promise(
        "Queue.default_lease",
        "The lease of jobs that are enqueued without one. 1 ms..30 days. Default unset or 0: 60 s.",
    )
    def test_default_lease(self) -> None:
        self.assertEqual(self.peek(self.enqueue()[0]).lease_duration, span(60))
        self.assert_bounds(
            "default_lease",
            [span(0.001), span(30 * DAY_S)],
            [span(0.000999), span(30 * DAY_S + 1e-6)],
        )
        self.assertEqual(self.peek(self.enqueue()[0]).lease_duration, span(30 * DAY_S))

    @promise("Queue.ttl", "The ttl of jobs that are enqueued without one. 1 ms..3650 days.")
    @promise("EXPIRY_ACTION_DELETE", "It is deleted.")
    def test_ttl(self) -> None:
        self.assert_bounds(
            "ttl", [span(3650 * DAY_S), span(0.001)], [span(0.000999), span(3650 * DAY_S + 1e-6)]
        )
        self.set_queue(expiry_action=v1.EXPIRY_ACTION_DELETE)
        self.enqueue()
        self.eventually(lambda: self.counts().total_deleted == 1)

    @promise("Queue.expiry_action", "What happens to a job when its ttl ends. Default: bury.")
    @promise("EXPIRY_ACTION_BURY", "It is buried with BURIED_REASON_EXPIRED")
    def test_expired_jobs_are_buried(self) -> None:
        self.assertEqual(self.set_queue(ttl=span(0.001)).expiry_action, v1.EXPIRY_ACTION_BURY)
        job_id = self.enqueue()[0]
        self.eventually(lambda: self.peek(job_id).buried_reason == v1.BURIED_REASON_EXPIRED)

    @promise(
        "Queue.max_jobs",
        "in all states together; more are refused with QUEUE_FULL_JOBS. 0..2^63-1.",
    )
    def test_max_jobs(self) -> None:
        self.assert_bounds("max_jobs", [MAX, 3], [MAX + 1])
        self.bury(1)
        self.enqueue(delay=span(LONG_S))
        response = self.call("Enqueue", queue=self.queue, jobs=[{}] * 2, per_job_results=True)
        results = response.results
        self.assert_done(results[:1], 1)
        self.assert_item(results[1], "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.call("DeleteJobs", job_ids=[results[0].job_id])
        self.enqueue()

    @promise(
        "Queue.max_bytes", "a job that would exceed it is refused with QUEUE_FULL_BYTES. 0..2^63-1."
    )
    def test_max_bytes(self) -> None:
        size = self.peek(self.enqueue(bytes(1000))[0]).payload_bytes
        self.assert_bounds("max_bytes", [MAX, 2 * size], [MAX + 1])
        self.enqueue(bytes(1000))
        self.assert_refused(self.refusal("Enqueue", queue=self.queue, jobs=[{}]),
                            "RESOURCE_EXHAUSTED", "QUEUE_FULL_BYTES")

    @promise(
        "Queue.max_reserved",
        "The maximum number of jobs of the queue that are leased at once, by all workers together.",
    )
    @promise("Queue.max_reserved", "Lowering it does not end existing leases.")
    def test_max_reserved(self) -> None:
        self.assert_bounds("max_reserved", [MAX, 2], [MAX + 1])
        self.enqueue(*[b"x"] * 3)
        leases = [job.lease for job in self.reserve(2, max_jobs=3)]
        self.set_queue(max_reserved=1)
        self.assert_done(self.call("Touch", leases=leases).results, 2)
        self.call("Release", leases=leases[:1])
        self.reserve_none()
        self.call("Release", leases=leases[1:])
        self.reserve(1, max_jobs=3)

    @promise(
        "Queue.dedup_window",
        "1 us..30 days. Default unset or 0: 300 s. Applies to jobs enqueued from now on.",
    )
    def test_dedup_window(self) -> None:
        self.assert_bounds(
            "dedup_window", [span(30 * DAY_S), span(0.01)], [span(30 * DAY_S + 1e-6)]
        )
        self.enqueue(dedup_key="a")
        self.set_queue(dedup_window=span(LONG_S))
        spec = v1.JobSpec(dedup_key="a")
        self.eventually(
            lambda: not self.call("Enqueue", queue=self.queue, jobs=[spec]).results[0].deduplicated
        )
        self.assertTrue(self.call("Enqueue", queue=self.queue, jobs=[spec]).results[0].deduplicated)


class Retries(Contract):
    def fail_next(self) -> Any:
        """Fails the next job, and returns what became of it."""
        lease = self.reserve()[0].lease
        return self.call("Release", leases=[lease], mode=v1.RELEASE_MODE_FAIL).results[0]

    @promise(
        "RetryPolicy",
        "After its n-th failure a job waits min(backoff_max, backoff_min * "
        "multiplier^(n-1)) and is then ready again",
    )
    def test_waits_grow_with_each_failure(self) -> None:
        self.set_queue(
            retry_policy=v1.RetryPolicy(
                backoff_min=span(100), backoff_max=span(450), multiplier_percent=300
            )
        )
        job_id = self.enqueue()[0]
        created = self.peek(job_id).create_time.ToMicroseconds()
        for wait in (100, 300, 450):
            result = self.fail_next()
            self.assertEqual(result.state, v1.JOB_STATE_DELAYED)
            ready_after = (result.ready_time.ToMicroseconds() - created) / 1_000_000
            # Each wait is up to a quarter longer. The job fails within a minute of its enqueue.
            self.assertGreaterEqual(ready_after, wait)
            self.assertLess(ready_after, wait * 1.25 + 60)
            self.call("KickJobs", job_ids=[job_id])

    @promise(
        "RetryPolicy",
        "at failure number max_attempts it is buried (BURIED_REASON_ATTEMPTS_EXHAUSTED)",
    )
    @promise(
        "RetryPolicy",
        "What happens when a job fails: a Release with RELEASE_MODE_FAIL, or an expired lease.",
    )
    def test_a_job_is_buried_after_its_last_attempt(self) -> None:
        self.set_queue(retry_policy=v1.RetryPolicy(max_attempts=2, backoff_min=span(0)))
        job_id = self.enqueue()[0]
        self.assertEqual(self.fail_next().state, v1.JOB_STATE_READY)
        self.reserve(lease=span(0.001))
        self.eventually(lambda: self.peek(job_id).state == v1.JOB_STATE_BURIED)
        self.assertEqual(self.peek(job_id).buried_reason, v1.BURIED_REASON_ATTEMPTS_EXHAUSTED)

    @promise("Queue.retry_policy", "Default unset: the cluster's QueueDefaults.retry_policy.")
    @promise("Queue.retry_policy", "Answers have the policy that applies.")
    @promise(
        "QueueDefaults.retry_policy",
        "In a new cluster: max_attempts 25, backoff_min 1 s, backoff_max 1 h, "
        "multiplier_percent 200.",
    )
    def test_queues_without_a_policy_follow_the_default(self) -> None:
        default = v1.RetryPolicy(
            max_attempts=25, backoff_min=span(1), backoff_max=span(3600), multiplier_percent=200
        )
        self.assertEqual(self.call("GetQueueDefaults").retry_policy, default)
        self.enqueue()
        queue = self.call("GetQueue", name=self.queue)
        self.assertEqual((queue.retry_policy, queue.retry_policy_is_default), (default, True))
        self.assertEqual(self.fail_next().state, v1.JOB_STATE_DELAYED)

    @promise(
        "Queue.retry_policy", "A policy that is set counts even if it has no limit and no wait."
    )
    @promise("Queue.retry_policy_is_default", "so that an answer can be sent back")
    def test_a_policy_without_a_limit_and_a_wait_counts(self) -> None:
        self.enqueue()
        self.assertFalse(self.set_queue(retry_policy={"backoff_min": {}}).retry_policy_is_default)
        for _ in range(30):
            self.assertEqual(self.fail_next().state, v1.JOB_STATE_READY)
        mask = {"paths": ["retry_policy"]}
        queue = v1.Queue(name=self.queue)
        queue = self.call("UpdateQueue", queue=queue, update_mask=mask)
        self.assertTrue(queue.retry_policy_is_default)
        self.assertTrue(self.call("UpdateQueue", queue=queue).retry_policy_is_default)

    @promise("RetryPolicy.backoff_max", "0..1 day, not below backoff_min unless 0.")
    @promise("RetryPolicy.multiplier_percent", "100..1000. Default and 0: 200.")
    def test_bounds_of_a_policy(self) -> None:
        day = span(DAY_S)
        for policy in (
            {"max_attempts": 2**32 - 1},
            {"backoff_min": day, "backoff_max": day},
            {"multiplier_percent": 100},
            {"multiplier_percent": 1000},
        ):
            self.set_queue(retry_policy=v1.RetryPolicy(**policy))
        for field, policy in (
            ("backoff_min", {"backoff_min": span(DAY_S + 1e-6)}),
            ("backoff_max", {"backoff_min": day, "backoff_max": span(1)}),
            ("multiplier_percent", {"multiplier_percent": 99}),
            ("multiplier_percent", {"multiplier_percent": 1001}),
        ):
            self.assert_invalid(
                f"queue.retry_policy.{field}",
                "UpdateQueue",
                queue=v1.Queue(name=self.queue, retry_policy=v1.RetryPolicy(**policy)),
            )


class Counts(Contract):
    @promise("QueueCounts", "exact counts, all from the same moment")
    @promise("QueueCounts.urgent", "with a priority number below 1024")
    @promise(
        "QueueCounts.total_deleted",
        "Always: total_enqueued = total_deleted + ready + delayed + reserved + buried.",
    )
    def test_counts_of_all_states(self) -> None:
        self.enqueue(b"1", b"2", b"3", priority=1023)
        self.enqueue()
        self.enqueue(delay=span(LONG_S))
        self.bury(2)
        leases = [job.lease for job in self.reserve(2)]
        self.call("Delete", leases=leases[:1])
        counts = self.counts()
        self.assertEqual(
            (
                counts.ready,
                counts.delayed,
                counts.reserved,
                counts.buried,
                counts.urgent,
                counts.total_enqueued,
                counts.total_deleted,
            ),
            (2, 1, 1, 2, 1, 7, 1),
        )

    @promise("QueueCounts.total_enqueued", "without deduplicated ones")
    def test_deduplicated_jobs_are_not_counted(self) -> None:
        self.call("Enqueue", queue=self.queue, jobs=[v1.JobSpec(dedup_key="a")] * 3)
        self.assertEqual(self.counts().total_enqueued, 1)

    @promise("QueueCounts.total_timeouts", "Leases that expired since the queue was created.")
    def test_expired_leases_are_counted(self) -> None:
        self.enqueue(b"1", b"2")
        self.reserve(2, lease=span(0.001))
        self.eventually(lambda: self.counts().total_timeouts == 2)

    @promise("QueueCounts.bytes", "Bytes of the payloads of all jobs in the queue")
    def test_bytes_are_those_of_the_jobs(self) -> None:
        jobs = [self.peek(job_id) for job_id in self.enqueue(bytes(10), bytes(1000))]
        self.assertEqual(self.counts().bytes, sum(job.payload_bytes for job in jobs))

    @promise("Queue", "After an UpdateQueue, it stays until DeleteQueue")
    @promise("Queue", "Any other queue disappears when it has been empty for 60 seconds")
    @promise("Queue.create_time", "When the queue was created.")
    def test_empty_queues_go_away_unless_update_queue_named_them(self) -> None:
        self.assertTrue(self.set_queue().HasField("create_time"))
        other = self.queue + "-other"
        self.call("DeleteJobs", job_ids=self.enqueue(queue=other))
        self.eventually(
            lambda: not self.call("ListQueues", prefix=other).queues, within_s=60 + WAIT_S
        )
        self.assertEqual(self.call("GetQueue", name=self.queue).name, self.queue)
