"""job.proto: jobs and leases."""

from typing import Any

from tests.api.contract.contract import LONG_S, Contract, promise, span
from tests.api.contract.stubs import v1

DAY_S = 86400


class Specs(Contract):
    """What a producer may ask for."""

    def assert_bounds(self, field: str, inside: list[Any], outside: list[Any]) -> None:
        for value in inside:
            self.enqueue(**{field: value})
        for value in outside:
            self.assert_invalid(
                f"jobs[0].{field}", "Enqueue", queue=self.queue, jobs=[v1.JobSpec(**{field: value})]
            )

    @promise("job.proto", "spans given with a finer part are rounded up")
    def test_spans_are_rounded_up_to_microseconds(self) -> None:
        lease = span(5)
        lease.nanos = 1
        self.assertEqual(self.peek(self.enqueue(lease=lease)[0]).lease_duration, span(5.000001))

    @promise("JobSpec.body", "0 bytes to the server's limit (1 MiB unless configured")
    @promise("JobSpec.body", "Empty is a valid body.")
    def test_body(self) -> None:
        largest = self.call("GetNodeInfo").body_bytes_max
        self.assertEqual(largest, 1 << 20)
        for size in (0, largest):
            self.assertEqual(len(self.peek(self.enqueue(bytes(size))[0]).body), size)
        self.assert_bounds("body", [], [bytes(largest + 1)])

    @promise("JobSpec.priority", "0..4294967295. Default when unset: 1024. 0 is the most urgent.")
    def test_priority(self) -> None:
        expected = {
            priority: self.enqueue(priority=priority)[0] for priority in (2**32 - 1, 1025, 0)
        }
        expected[1024] = self.enqueue()[0]
        self.assertEqual(
            [(job.priority, job.id) for job in self.reserve(4)], sorted(expected.items())
        )

    @promise("JobSpec.delay", "0..3650 days. Unset or 0: ready at once.")
    def test_delay(self) -> None:
        self.assert_bounds("delay", [span(3650 * DAY_S)], [span(-1e-6), span(3650 * DAY_S + 1e-6)])
        self.assertEqual(self.counts().delayed, 1)
        job_id = self.enqueue(delay=span(0.01))[0]
        self.assertEqual(self.reserve()[0].id, job_id)
        self.assertEqual(self.peek(self.enqueue(delay=span(0))[0]).state, v1.JOB_STATE_READY)

    @promise(
        "JobSpec.lease",
        "1 ms..30 days. Unset or 0: the queue's default_lease at the time of the enqueue.",
    )
    def test_lease(self) -> None:
        self.assert_bounds(
            "lease",
            [span(0.001), span(30 * DAY_S), span(0)],
            [span(0.000999), span(30 * DAY_S + 1e-6)],
        )
        self.set_queue(default_lease=span(777))
        job_id = self.enqueue()[0]
        self.set_queue(default_lease=span(888))
        self.assertEqual(self.peek(job_id).lease_duration, span(777))

    @promise("JobSpec.ttl", "1 ms..3650 days. Unset or 0: the queue's ttl.")
    @promise(
        "JobSpec.ttl",
        "When it ends while the job is ready or delayed, the queue's expiry_action applies.",
    )
    def test_ttl(self) -> None:
        self.assert_bounds("ttl", [span(3650 * DAY_S)], [span(0.000999), span(3650 * DAY_S + 1e-6)])
        specs = [{"ttl": span(0.001), "delay": span(delay)} for delay in (0, LONG_S)]
        results = self.call("Enqueue", "delay_beyond_ttl", queue=self.queue, jobs=specs).results
        jobs = [result.job_id for result in results]
        self.eventually(lambda: self.listed(v1.JOB_STATE_BURIED) == jobs)
        for job_id in jobs:
            self.assertEqual(self.peek(job_id).buried_reason, v1.BURIED_REASON_EXPIRED)

    @promise("JobSpec.ttl", "the worker can touch it and delete the job")
    @promise("JobSpec.ttl", "the expiry_action applies at once, whatever the delay of the release")
    @promise("JobSpec.ttl", "If it is kicked after its ttl has ended, it has none from then on.")
    def test_a_ttl_that_ends_while_a_worker_has_the_job(self) -> None:
        self.enqueue(b"1", b"2", ttl=span(2))
        done, released = (job.lease for job in self.reserve(2))
        other = self.enqueue(ttl=span(2))[0]
        # The later one has ended, so the earlier ones have too.
        self.eventually(lambda: self.peek(other).state == v1.JOB_STATE_BURIED)
        self.assert_done(self.call("Touch", leases=[done, released]).results, 2)
        self.assert_done(self.call("Delete", leases=[done]).results, 1)
        self.call("Release", leases=[released], delay=span(LONG_S))
        self.eventually(lambda: self.peek(released.job_id).state == v1.JOB_STATE_BURIED)
        self.call("KickJobs", job_ids=[released.job_id])
        job = self.peek(released.job_id)
        self.assertEqual((job.state, job.HasField("expire_time")), (v1.JOB_STATE_READY, False))

    @promise(
        "JobSpec.attributes",
        "At most 32 pairs and 16384 bytes of keys and values together. Keys 1..255 bytes.",
    )
    def test_attributes(self) -> None:
        many = {f"{i:02}": "x" * 510 for i in range(32)}  # 16384 bytes
        job_id = self.enqueue(attributes=many)[0]
        self.assertEqual(dict(self.peek(job_id).attributes), many)
        self.enqueue(attributes={"k" * 255: ""})
        for wrong in (
            {f"{i}": "" for i in range(33)},
            {**many, "00": "x" * 511},
            {"": "x"},
            {"k" * 256: ""},
        ):
            refusal = self.refusal("Enqueue", queue=self.queue, jobs=[v1.JobSpec(attributes=wrong)])
            self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")

    @promise(
        "JobSpec.dedup_key",
        "the later enqueue adds nothing and returns the earlier job's id, with `deduplicated` set. "
        "1..255 bytes.",
    )
    def test_dedup_key(self) -> None:
        self.assert_bounds("dedup_key", ["k" * 255], ["k" * 256])
        jobs = [v1.JobSpec(dedup_key=key) for key in ("a", "b", "a")]
        results = self.call("Enqueue", queue=self.queue, jobs=jobs).results
        self.assertEqual([result.deduplicated for result in results], [False, False, True])
        self.assertEqual(results[2].job_id, results[0].job_id)
        other = self.call("Enqueue", queue=self.queue + "-other", jobs=jobs[:1]).results[0]
        self.assertFalse(other.deduplicated)

    @promise(
        "JobSpec.dedup_key",
        "This holds even if the earlier job is gone: done, deleted by id, or purged.",
    )
    @promise("JobSpec.dedup_key", "DeleteQueue forgets the queue's keys.")
    def test_a_key_with_the_scope_window_outlives_its_job(self) -> None:
        jobs = [v1.JobSpec(dedup_key=key, dedup_scope=v1.DEDUP_SCOPE_WINDOW) for key in "abc"]
        results = self.call("Enqueue", queue=self.queue, jobs=jobs).results
        done, deleted, purged = (result.job_id for result in results)
        self.call("Delete", leases=[self.reserve()[0].lease])
        self.call("DeleteJobs", job_ids=[deleted])
        self.call("PurgeQueue", queue=self.queue)
        results = self.call("Enqueue", queue=self.queue, jobs=jobs).results
        self.assertEqual(
            [(result.job_id, result.deduplicated) for result in results],
            [(done, True), (deleted, True), (purged, True)],
        )
        self.call("DeleteQueue", name=self.queue)
        results = self.call("Enqueue", queue=self.queue, jobs=jobs).results
        self.assertFalse(any(result.deduplicated for result in results))

    @promise("JobSpec.dedup_window", "1 us..30 days. Unset or 0: the queue's dedup_window")
    def test_dedup_window(self) -> None:
        self.assert_bounds(
            "dedup_window", [span(1e-6), span(30 * DAY_S)], [span(30 * DAY_S + 1e-6)]
        )
        spec = v1.JobSpec(dedup_key="a", dedup_window=span(0.01))
        self.enqueue(dedup_key="a", dedup_window=span(0.01))
        self.eventually(
            lambda: not self.call("Enqueue", queue=self.queue, jobs=[spec]).results[0].deduplicated
        )

    @promise(
        "JobSpec.buried",
        "the job starts buried, with BURIED_REASON_BY_WORKER, and becomes ready only when it is "
        "kicked; `delay` is ignored",
    )
    def test_buried(self) -> None:
        job = self.peek(self.bury(1, delay=span(LONG_S))[0])
        self.assertEqual(
            (job.state, job.buried_reason), (v1.JOB_STATE_BURIED, v1.BURIED_REASON_BY_WORKER)
        )
        self.call("KickJobs", job_ids=[job.id])
        self.assertEqual(self.reserve()[0].id, job.id)


class Leases(Contract):
    @promise(
        "Lease.token",
        "the first lease of a job has token 1, and a later lease always has a larger one",
    )
    def test_tokens_rise(self) -> None:
        job_id = self.enqueue()[0]
        tokens = []
        for _ in range(3):
            job = self.reserve()[0]
            self.assertEqual(job.lease.job_id, job_id)
            tokens.append(job.lease.token)
            self.call("Release", leases=[job.lease])
        self.assertEqual(tokens[0], 1)
        self.assertEqual(tokens, sorted(set(tokens)))

    @promise(
        "Job.lease_expire_time",
        "When the current lease expires.",
    )
    @promise("Job.lease", "Set while RESERVED, unset otherwise.")
    @promise("JOB_STATE_RESERVED", "Leased to a worker until its lease_expire_time.")
    def test_a_lease_ends_at_its_time(self) -> None:
        job_id = self.enqueue()[0]
        job = self.reserve(lease=span(0.05))[0]
        self.assertTrue(job.HasField("lease") and job.HasField("lease_expire_time"))
        self.eventually(lambda: self.peek(job_id).state == v1.JOB_STATE_READY)
        job = self.peek(job_id)
        self.assertFalse(job.HasField("lease") or job.HasField("lease_expire_time"))

    @promise(
        "Job.lease_remaining", "How long the current lease still lasts when the server answers."
    )
    def test_a_lease_tells_how_long_it_lasts(self) -> None:
        job_id = self.enqueue()[0]
        remaining = self.reserve(lease=span(LONG_S))[0].lease_remaining.ToMicroseconds()
        self.assertTrue(0 < remaining <= LONG_S * 1e6, remaining)
        later = self.peek(job_id).lease_remaining.ToMicroseconds()
        self.assertTrue(0 < later <= remaining, (later, remaining))


class Jobs(Contract):
    """What the server tells of a job."""

    @promise(
        "Job.id", "> 0, below 2^53, rising in the order of enqueues within a queue, never reused"
    )
    def test_ids_are_never_reused(self) -> None:
        ids = []
        for _ in range(5):
            ids += self.enqueue()
            self.call("DeleteQueue", name=self.queue)
        self.assertEqual(ids, sorted(set(ids)))
        self.assertTrue(0 < ids[0] and ids[-1] < 2**53)

    @promise("Job.body", "The body, exactly as enqueued.")
    @promise("Job.attributes", "The attributes, as enqueued.")
    def test_a_job_is_handed_out_as_enqueued(self) -> None:
        body = bytes(range(256))
        self.enqueue(body, priority=7, attributes={"a": "ü", "b": ""}, dedup_key="k")
        job = self.reserve()[0]
        self.assertEqual(
            (job.queue, job.state, job.priority, job.body, dict(job.attributes), job.dedup_key),
            (self.queue, v1.JOB_STATE_RESERVED, 7, body, {"a": "ü", "b": ""}, "k"),
        )

    @promise("Job.ready_time", "When it becomes ready. Set while DELAYED, unless it is set_aside.")
    @promise("Job.expire_time", "When its ttl ends. Unset: never.")
    @promise("Job.bury_time", "When it was buried. Set while BURIED, unset otherwise.")
    def test_times_belong_to_states(self) -> None:
        delayed = self.peek(self.enqueue(delay=span(100), ttl=span(200))[0])
        created = delayed.create_time.ToMicroseconds()
        self.assertEqual(delayed.ready_time.ToMicroseconds() - created, 100_000_000)
        self.assertEqual(delayed.expire_time.ToMicroseconds() - created, 200_000_000)
        buried, ready = self.peek(self.bury(1)[0]), self.peek(self.enqueue()[0])
        self.assertEqual(
            [
                (job.HasField("ready_time"), job.HasField("expire_time"), job.HasField("bury_time"))
                for job in (delayed, buried, ready)
            ],
            [(True, True, False), (False, False, True), (False, False, False)],
        )

    @promise(
        "Job.attempts",
        "How often it was handed out since it was enqueued or last kicked out of BURIED, including "
        "this hand-out.",
    )
    @promise("Job.failures", "releases with RELEASE_MODE_FAIL, and expired leases")
    def test_attempts_and_failures(self) -> None:
        job_id = self.enqueue()[0]
        self.call("Release", leases=[self.reserve()[0].lease], mode=v1.RELEASE_MODE_FAIL)
        self.call("Release", leases=[self.reserve()[0].lease], mode=v1.RELEASE_MODE_RETURN)
        self.reserve(lease=span(0.001))
        job = self.reserve()[0]
        self.assertEqual((job.attempts, job.failures), (4, 2))
        self.call("Bury", leases=[job.lease])
        self.call("KickJobs", job_ids=[job_id])
        job = self.reserve()[0]
        self.assertEqual((job.attempts, job.failures), (1, 0))

    @promise(
        "JobCounters", "What happened to a job over its whole life. Nothing resets these counts."
    )
    @promise("Job.counters", "Peek and ListJobs only; unset in Reserve and Work.")
    def test_counters(self) -> None:
        job_id = self.enqueue()[0]
        self.reserve(lease=span(0.001))
        self.call("Release", leases=[self.reserve()[0].lease])
        job = self.reserve()[0]
        self.assertFalse(job.HasField("counters"))
        self.call("Bury", leases=[job.lease])
        self.call("KickJobs", job_ids=[job_id])
        counters = self.peek(job_id).counters
        self.assertEqual(
            (
                counters.reserves,
                counters.timeouts,
                counters.releases,
                counters.buries,
                counters.kicks,
            ),
            (3, 1, 1, 1, 1),
        )
